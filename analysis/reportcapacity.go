package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// addCapacity tells the result of a capacity search: the highest message rate at which the latency stays low enough. C is nil
// if the search has not ended.
func addCapacity(p *report.Page, c *runrecord.Capacity) {
	if c == nil {
		p.Verdict, p.Trust = "The search has not ended", "Each trial below has a rate of its own."
		return
	}
	l := limitOf(c)
	if c.MsgsPerSec == nil {
		p.Verdict, p.Tone = "At no rate the "+latencyLimit(c), report.Bad
	} else {
		p.Verdict = fmt.Sprintf("Up to %s messages/s, the %s", l.Rate, latencyLimit(c))
	}
	p.Trust = fmt.Sprintf("The 95 %% interval of the highest rate is %s messages/s, n=%d trials.", l.Interval, c.Trials)
	if l.Beyond != "" {
		p.Trust += " At higher rates, " + l.Beyond + "."
	}
	if c.Disturbed > 0 {
		p.Trust += fmt.Sprintf(" %d trials had a higher latency while other programs used the machine, and count less.", c.Disturbed)
	}
}

// addLimits lists the capacity searches that belong to a comparison of several systems, if it has some. The highest rate comes
// first.
func (x *sessionReport) addLimits(p *report.Page) error {
	all, err := runrecord.ReadCapacities(x.sessions[0].Session)
	if err != nil || len(all) == 0 {
		return err
	}
	slices.SortStableFunc(all, func(a, b *runrecord.Capacity) int {
		return cmp.Compare(optional.OrZero(b.MsgsPerSec), optional.OrZero(a.MsgsPerSec))
	})
	var cases []string
	for _, c := range all {
		l := limitOf(c)
		if latencyLimit(c) != latencyLimit(all[0]) { // the note below would be wrong for this one
			l.Name += ", if the " + latencyLimit(c)
		}
		p.Limits = append(p.Limits, l)
		cases = append(cases, c.Case)
	}
	p.LimitsNote = "Up to these rates, the " + latencyLimit(all[0]) + "."
	if _, shared := cells.ShortNames(cases); shared != "" {
		p.LimitsNote += " All cases: " + shared + "."
	}
	return nil
}

// latencyLimit says when a search took the latency for low enough, as "p99 latency is at most 5ms".
func latencyLimit(c *runrecord.Capacity) string {
	return fmt.Sprintf("%s is at most %v", metricWords(c.Metric), time.Duration(c.MostNs))
}

// limitOf returns the result of a capacity search in words.
func limitOf(c *runrecord.Capacity) report.Limit {
	l := report.Limit{
		Name:     filepath.Base(c.Dir), // the directory is named after the system
		Rate:     rateText(c.MsgsPerSec, "none"),
		Interval: rateText(c.Low, "?") + " to " + rateText(c.High, "?"),
	}
	l.Promise = c.SystemPromise.String()
	l.Beyond = optional.OrZero(c.Beyond)
	return l
}

func rateText(rate *float64, ifUnknown string) string {
	if rate == nil {
		return ifUnknown
	}
	return cells.UnitOf("msg/s", *rate).Number(*rate)
}
