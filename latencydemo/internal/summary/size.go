package summary

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// PrintSize adds, for throughput trials, how far the smallest went past what its publishers could send ahead, and how many
// deliveries are unaccounted in all.
func PrintSize(p *display.Page, trials ...*runrecord.Record) {
	if len(trials) == 0 || !trials[0].Case.MeasuresThroughput() {
		return
	}
	smallest := slices.MinFunc(trials, func(a, b *runrecord.Record) int { return cmp.Compare(a.Rates.RunBytes, b.Rates.RunBytes) })
	text := phrase.Either(len(trials) > 1, "at least ", "") + workload.MB(smallest.Rates.RunBytes) + " published"
	if name, bytes := aheadLimit(smallest); bytes > 0 {
		times := float64(smallest.Rates.RunBytes) / float64(bytes)
		text += fmt.Sprintf(phrase.Either(times < 10, ", %.1f x the %s", ", %.0f x the %s"), times, name)
	}
	if unaccounted, expected, known := sumOfLedgers(trials); known {
		text += fmt.Sprintf("; %d of %d deliveries unaccounted", unaccounted, expected)
	}
	p.Line("size", "%s", text)
}

// aheadLimit returns what has kept the publishers from running ahead. TCP has no send window that the bench knows.
func aheadLimit(r *runrecord.Record) (name string, bytes int64) {
	switch rates := &r.Rates; {
	case rates.Lead != nil:
		return "lead", rates.Lead.PeakBytes
	case r.Case.SendWindow > 0 && (len(r.Conns) == 0 || r.Conns[0].TCP == nil):
		return "send window of " + levels.ShortSize(r.Case.SendWindow), r.Case.SendWindow
	}
	return "peak backlog", r.Rates.PeakBacklogBytes
}

// sumOfLedgers adds up the trials. known is false unless each has followed all its messages to the end.
func sumOfLedgers(trials []*runrecord.Record) (unaccounted, expected int64, known bool) {
	for _, r := range trials {
		c := &r.Counts
		if !r.Case.RunKind().End.HasLedger() || c.ExpectedUnknown || c.NotAwaited > 0 || optional.OrZero(c.FinalRead).Unknown > 0 {
			return 0, 0, false
		}
		unaccounted, expected = unaccounted+c.Unaccounted, expected+c.Expected
	}
	return unaccounted, expected, true
}
