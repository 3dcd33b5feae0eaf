package absolute

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Limits is the value of --limit.
type Limits []Limit

func (l *Limits) Type() string { return "LIMIT" }

func (l *Limits) String() string { return strings.Join(l.Texts(), ", ") }

// Texts returns the limits as the user wrote them, which is how they are stored.
func (l *Limits) Texts() (texts []string) {
	for _, limit := range *l {
		texts = append(texts, limit.Text)
	}
	return texts
}

func (l *Limits) Set(text string) error {
	limit, err := ParseLimit(text)
	*l = append(*l, limit)
	return err
}

// Check refuses a limit that fits none of the resolved cases.
func (l *Limits) Check(cases ...runrecord.Case) error {
	for _, limit := range *l {
		if len(cases) > 0 && !slices.ContainsFunc(cases, func(c runrecord.Case) bool { return limit.misfit(&c) == nil }) {
			selected := slices.IndexFunc(cases, func(c runrecord.Case) bool { return limit.Selects(&c) })
			return limit.misfit(&cases[max(0, selected)])
		}
	}
	return nil
}

// Shortages returns a warning for each limit that cannot be judged, because one of the cases has too few messages. Such a run is
// not refused: its figures and its other limits still count.
func (l *Limits) Shortages(cases ...runrecord.Case) (warnings []string) {
	for _, limit := range *l {
		for i := range cases {
			if s := ShortageOf(limit.Metric, &cases[i]); s.Certain() && limit.misfit(&cases[i]) == nil {
				warnings = append(warnings, fmt.Sprintf("--limit: %s: %s", s, s.hint))
				break
			}
		}
	}
	return warnings
}

// misfit returns a usage error if a run of the case could say nothing of the limit. That excludes less than a gate does, which
// also needs a metric to be fit for comparing builds.
func (l *Limit) misfit(c *runrecord.Case) error {
	info := l.Metric.Info()
	messages, bytes := c.RateMetrics()
	isAck, isEndToEnd := l.Metric == runrecord.AckP50, info.Percentile > 0 && !info.OfAcks
	timed := isAck && c.Acks != workload.AcksNone || isEndToEnd && !c.RunKind().End.Untimed
	refusal := workload.Refuses(&c.Case, workload.UseLatencyLimit)
	switch {
	case !l.Selects(c):
		return cli.Usagef("the case is "+c.Key, "--limit %s: it is meant for another case", l.Text)
	case l.RuledOut(c) != "":
		return cli.Usagef("raise --rate, or use --rate max", "--limit %s does not apply: %s", l.Text, l.RuledOut(c))
	case (isAck || isEndToEnd) && refusal != nil:
		return cli.Usagef(refusal.Hint, "--limit %s: %s", l.Text, refusal.Text)
	case (isAck || isEndToEnd) && c.LatencyKind() != workload.KindLatency:
		throughput := phrase.Either(c.RunKind().OnlyDrain, runrecord.DrainBytesPerSec.Label(), bytes.Label())
		return cli.Usagef(fmt.Sprintf("add --rate, or limit the throughput, as '%s > 100MB/s'", throughput),
			"--limit %s: with load %s the time of a message is queueing delay, not latency", l.Text, c.Load)
	case info.Kind == runrecord.GrowthMetric && !c.ShowsGrowth():
		return cli.Usagef("give --duration 5m or more", "--limit %s: growth shows only in a run of at least %v", l.Text, runrecord.MinGrowthTime)
	case !info.Meaningful(c) && l.Metric != messages && l.Metric != bytes && !timed:
		return cli.Usagef("docs/reference/gate.md lists the metrics", "--limit %s: this case has no %s", l.Text, info.PlainName)
	}
	return nil
}
