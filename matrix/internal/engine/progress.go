package engine

import (
	"fmt"
	"math"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// A status line shows the running trial, and every pair leaves a permanent line:
//
//	pair 3  payload=64    base p50 41.2 us  head p50 43.0 us

// ShowTrial updates the status line. The session calls it when a trial starts.
func (x *Engine) ShowTrial(t session.Trial, left time.Duration) {
	used := time.Since(x.Began)
	bar := display.Bar(used.Seconds()/max(time.Second, used+left).Seconds(), cmd.ProgressBarWidth)
	x.Live.Show(fmt.Sprintf("%-11s %s  about %s left   pair %d   %s %s",
		x.Kind, bar, phrase.About(left), t.Pair, x.Arms.briefCaseName(t.Case), x.Arms.progressName(t.Arm, t.Case)))
}

// TrialEnded adds a trial's result to the line of its pair, and says the line once the pair is over. The
// session calls it after each trial.
func (x *Engine) TrialEnded(trial session.Done, say func(string)) {
	armOrder := x.Design.Order(trial.Case, trial.Pair)
	if trial.Arm.Name == armOrder[0] {
		x.pairLine = x.pairHeading(trial.Case, trial.Pair)
	}
	if !trial.Arm.Aside || !trial.Record.Valid { // a sweep has too many arms for a line
		summary := TrialSummary(trial.Record)
		planned := &trial.Arm.Grid.Cells[trial.Case]
		byCPU := (planned.Cost || planned.Scout) && planned.Case.Burst == 0
		if ns := runrecord.ServerCPUPerMessage.Value(trial.Record); byCPU && trial.Record.Valid && ns > 0 {
			summary = fmt.Sprintf("CPU %.1f us", ns/1e3)
			if ns < 1e4 {
				summary = fmt.Sprintf("CPU %.0f ns", ns)
			}
		}
		if planned.Long && trial.Record.Valid {
			summary = longSummary(trial.Record)
		}
		x.pairLine += fmt.Sprintf("  %s %s", x.Arms.progressName(trial.Arm, trial.Case), summary)
	}

	// With --canary, the first trial determines how much head is slowed down. An error ends the session.
	x.Session.FailOn(x.slowHead(trial))

	pairIsOver := trial.Arm.Name == armOrder[len(armOrder)-1] || x.Interrupted()
	if pairIsOver {
		say(x.pairLine)
	}
}

// longSummary gives the stalls, and the growth of memory and of p50, each in a minute: "0 ms, +0.20 MB, -1.5 us".
func longSummary(r *runrecord.Record) string {
	figure := func(m runrecord.Metric, format string, divisor float64) string {
		return phrase.Either(math.IsNaN(m.Value(r)), phrase.NotAvailable, fmt.Sprintf(format, m.Value(r)/divisor))
	}
	return figure(runrecord.Stalls, "%.0f ms", 1e6) + ", " + figure(runrecord.RSSGrowth, "%+.2f MB", 1e6) + ", " +
		figure(runrecord.P50Growth, "%+.1f us", 1e3)
}

// pairHeading returns the start of a pair's line: its number and the name of its benchmark case.
func (x *Engine) pairHeading(caseIndex, pair int) string {
	caseName := x.Arms.briefCaseName(caseIndex)
	if pair == WarmUpPair {
		return fmt.Sprintf("pair 0, discarded  %s  ", caseName)
	}
	if len(x.Spec.Looks) == 0 && !x.AllPairs || x.onlyScouts(caseIndex) { // x.Pairs is a limit that is rarely reached
		return fmt.Sprintf("pair %d  %s  ", pair, caseName)
	}
	return fmt.Sprintf("pair %d of %d  %s  ", pair, max(pair, x.Pairs), caseName)
}

// TrialSummary describes the result of a trial in a few words.
func TrialSummary(r *runrecord.Record) string {
	switch {
	case r.Interrupted:
		return "interrupted"
	case r.Error != nil:
		cause, _ := r.Why()
		return "FAILED: " + string(cause)
	case !r.Valid && len(r.Reasons) > 0:
		return "INVALID: " + r.Reasons[0]
	case !r.Valid:
		return "INVALID"
	}
	// A metric that the record lacks is NaN, and so fails its comparison below.
	_, bytes := r.Case.RateMetrics()
	bytesPerSec := bytes.Value(r)
	capacity := runrecord.CapacityMsgsPerSec.Value(r)
	p50Ns := runrecord.P50.Value(r)
	switch {
	case r.Case.MeasuresThroughput() && bytesPerSec > 0:
		return phrase.InMB(bytesPerSec) + " MB/s"
	case runrecord.DrainBytesPerSec.Value(r) > 0:
		return "drain " + phrase.InMB(runrecord.DrainBytesPerSec.Value(r)) + " MB/s"
	case runrecord.DeliveryStop.Value(r) > 0:
		return fmt.Sprintf("stop %.0f ms", runrecord.DeliveryStop.Value(r)/1e6)
	case runrecord.BurstTime.Value(r) > 0:
		return fmt.Sprintf("%d delivered in %.1f ms", r.Counts.Delivered, runrecord.BurstTime.Value(r)/1e6)
	case capacity > 0:
		return "capacity " + phrase.Thousands(capacity) + " messages/s"
	case p50Ns > 0:
		return fmt.Sprintf("p50 %.1f us", p50Ns/1e3)
	}
	return "valid"
}

// Forecast says what --within is likely to take: once the pairs tell something of their noise, and again whenever they have doubled.
// more and left are what the open cases are expected to need together.
func (x *Engine) Forecast(pair, openCases, more int, unit string, left time.Duration) {
	each := float64(more) / float64(max(1, openCases))
	least, most, known := gate.Forecast(pair/x.BlockPairs(), pair, each)
	ranNow := x.Session.Done[len(x.Session.Done)-1].Took > 0
	if !ranNow || !known || pair < 2*x.forecastAt {
		return
	}
	x.forecastAt = pair
	inAll := func(pairs float64) int { return int(math.Round(pairs)) * openCases }
	timeOf := func(pairs float64) time.Duration { return time.Duration(float64(left) * pairs / each) }
	x.Logf("by the noise so far, a result within %s takes %d to %s, or %s to %s",
		x.Within, inAll(least), phrase.Count(inAll(most), "more "+unit), phrase.About(timeOf(least)), phrase.About(timeOf(most)))
	x.warnOfBudget(timeOf(least))
}

func (x *Engine) warnOfBudget(left time.Duration) {
	if x.Budget > 0 && time.Since(x.Began)+left > x.Budget {
		x.Logf("budget %v will not do for that: the verdict will have the figures so far", x.Budget)
	}
}
