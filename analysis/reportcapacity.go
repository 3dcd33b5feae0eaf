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

// addCapacity sets the verdict of the HTML report from a capacity search, which finds the highest message rate that meets a
// latency limit. For example: "Up to RATE messages/s, the p99 latency is at most 5ms". A nil c means that the search is
// unfinished.
func addCapacity(p *report.Page, c *runrecord.Capacity) {
	if c == nil {
		p.Verdict, p.Trust = "The search has not ended", "Each trial below has a rate of its own."
		return
	}
	limit := limitOf(c)
	if c.MsgsPerSec == nil {
		p.Verdict, p.Tone = "At no rate the "+latencyLimit(c), report.Bad
	} else {
		p.Verdict = fmt.Sprintf("Up to %s messages/s, the %s", limit.Rate, latencyLimit(c))
	}
	p.Trust = fmt.Sprintf("The 95 %% interval of the highest rate is %s messages/s, n=%d trials.", limit.Interval, c.Trials)
	if limit.Beyond != "" {
		p.Trust += " At higher rates, " + limit.Beyond + "."
	}
	if c.Disturbed > 0 {
		p.Trust += fmt.Sprintf(" %d trials had a higher latency while other programs used the machine, and count less.",
			c.Disturbed)
	}
}

// addLimits lists the results of the capacity searches that belong to a comparison of several messaging systems, highest rate
// first. It does nothing if the first session has no such searches.
func (sr *sessionReport) addLimits(p *report.Page) error {
	searches, err := runrecord.ReadCapacities(sr.sessions[0].Session)
	if err != nil || len(searches) == 0 {
		return err
	}
	slices.SortStableFunc(searches, func(a, b *runrecord.Capacity) int {
		return cmp.Compare(optional.OrZero(b.MsgsPerSec), optional.OrZero(a.MsgsPerSec))
	})
	var cases []string
	for _, c := range searches {
		limit := limitOf(c)
		if latencyLimit(c) != latencyLimit(searches[0]) { // LimitsNote states only the limit of the first search
			limit.Name += ", if the " + latencyLimit(c)
		}
		p.Limits = append(p.Limits, limit)
		cases = append(cases, c.Case)
	}
	p.LimitsNote = "Up to these rates, the " + latencyLimit(searches[0]) + "."
	if _, shared := cells.ShortNames(cases); shared != "" {
		p.LimitsNote += " All cases: " + shared + "."
	}
	return nil
}

// latencyLimit describes the latency limit of a search, for example "p99 latency is at most 5ms".
func latencyLimit(c *runrecord.Capacity) string {
	return fmt.Sprintf("%s is at most %v", metricName(c.Metric), time.Duration(c.MostNs))
}

// limitOf formats the result of a capacity search for display.
func limitOf(c *runrecord.Capacity) report.Limit {
	return report.Limit{
		Name:     filepath.Base(c.Dir), // the directory is named after the system
		Rate:     rateText(c.MsgsPerSec, "none"),
		Interval: rateText(c.Low, "?") + " to " + rateText(c.High, "?"),
		Promise:  c.SystemPromise.String(),
		Beyond:   optional.OrZero(c.Beyond),
	}
}

// rateText formats a rate in messages per second, without the unit. It returns ifUnknown if rate is nil.
func rateText(rate *float64, ifUnknown string) string {
	if rate == nil {
		return ifUnknown
	}
	return cells.UnitOf("msg/s", *rate).Number(*rate)
}
