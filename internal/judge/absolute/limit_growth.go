package absolute

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// growthNames has further names that people give to the metrics of growth.
var growthNames = map[string]runrecord.Metric{
	"rss-growth": runrecord.RSSGrowth, "memory-growth": runrecord.RSSGrowth, "mem-growth": runrecord.RSSGrowth,
	"p50-growth": runrecord.P50Growth, "latency-growth": runrecord.P50Growth, "median-growth": runrecord.P50Growth,
}

// growthNamed returns the metric of a name such as "rss_growth" or "Memory growth".
func growthNamed(name string) (m runrecord.Metric, ok bool) {
	m, ok = growthNames[strings.NewReplacer("_", "-", " ", "-").Replace(strings.ToLower(name))]
	return m, ok
}

var growthSyntax = regexp.MustCompile(`(?i)^\+?(.+?) ?(?:/| per | an? | in ) ?(.+)$`)

// parseGrowth parses an amount in a time, such as "1MB/min", "10 us per hour" or "5MB/10m", and returns the amount in a minute.
func parseGrowth[N ~int64](text, examples string, parseAmount func(string) (N, error)) (float64, error) {
	want := errors.New("want an amount in a time, as " + examples)
	parts := growthSyntax.FindStringSubmatch(text)
	if parts == nil || !strings.ContainsFunc(parts[1], unicode.IsLetter) && strings.Trim(parts[1], "0.") != "" {
		return 0, want
	}
	amount, err := parseAmount(parts[1])
	if err != nil {
		return 0, err
	}
	per := strings.ToLower(parts[2])
	if per == "d" || per == "day" {
		per = "24h"
	} else if !unicode.IsDigit(rune(per[0])) {
		per = "1" + per
	}
	length, err := quantity.ParseDuration(per)
	if err != nil || length <= 0 {
		return 0, want
	}
	return float64(amount) * float64(time.Minute) / float64(length), nil
}

// holdGrowth is Hold for a metric of growth. The limit is broken only by what the trials have proved, and holds only if they have
// ruled out more.
func (l *Limit) holdGrowth(trials []*runrecord.Record) (answer evidence.Outcome, shown string) {
	doubt, unseen := "", false
	for _, r := range trials {
		t := l.Metric.Trend(r)
		switch {
		case t == nil:
			return evidence.CannotJudge, fmt.Sprintf("it takes a load of at least %v; give --duration 5m", runrecord.MinGrowthTime)
		case t.Slope == nil:
			return evidence.CannotJudge, Doubt(r, l.Metric)
		case t.Doubt != "":
			doubt, unseen = Doubt(r, l.Metric), unseen || t.Doubt == runrecord.DoubtUnseen
		}
	}
	slope := l.MedianSlope(trials)
	unit := phrase.UnitOf(l.Metric.Unit(), max(l.Bound, slope.Most))
	n := fmt.Sprintf("n=%d parts", l.Metric.Trend(trials[0]).Parts)
	if len(trials) > 1 {
		n = fmt.Sprintf("medians of n=%d trials", len(trials))
	}
	shown = fmt.Sprintf("%s, between %s and %s, %s", unit.Text(slope.PerMinute), unit.Number(slope.Least), unit.Number(slope.Most), n)
	switch {
	case slope.Least > l.Bound:
		return evidence.Fail, shown
	case slope.Most <= l.Bound && !unseen:
		return evidence.Pass, shown
	}
	return evidence.CannotJudge, shown + "; " + cmp.Or(doubt, "a longer run narrows that")
}

// MedianSlope returns the median of each figure of the trials' slopes. Every trial must have one.
func (l *Limit) MedianSlope(trials []*runrecord.Record) runrecord.Slope {
	var likely, least, most []float64
	for _, r := range trials {
		s := l.Metric.Trend(r).Slope
		likely, least, most = append(likely, s.PerMinute), append(least, s.Least), append(most, s.Most)
	}
	return runrecord.Slope{PerMinute: stat.Median(likely), Least: stat.Median(least), Most: stat.Median(most)}
}
