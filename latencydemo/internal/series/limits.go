package series

import (
	"fmt"
	"io"
	"math"
	"slices"

	"felix/internal/display"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/summary"
)

// judgeLimits prints a line for each --limit, and returns the exit code of trials that have ended with code. Nothing is
// judged unless all trials have run and are valid.
func judgeLimits(w io.Writer, limits []verdict.Limit, trials []*runrecord.Record, code int) int {
	page, valid := display.NewPage(w), code == exit.Valid
	for _, l := range limits {
		outcome, evidence := exit.Invalid, "the run is not valid"
		if valid {
			outcome, evidence = judgeLimit(&l, trials)
		}
		switch outcome {
		case exit.Valid:
			page.Toned(display.Good, "limit", "%s holds: %s", l.Text, evidence)
		case exit.BeyondLimit:
			page.Toned(display.Bad, "LIMIT", "%s is broken: %s", l.Text, evidence)
		default:
			page.Toned(display.Doubtful, "limit", "%s is not judged: %s", l.Text, evidence)
		}
		code = max(code, outcome)
	}
	if len(limits) > 0 {
		fmt.Fprint(w, page.String())
	}
	return code
}

// judgeLimit holds the median of the trials to the limit, and returns the exit code for that. A latency describes only the
// messages that arrived, so one that did not breaks a limit on latency, as in the search for a capacity.
func judgeLimit(l *verdict.Limit, trials []*runrecord.Record) (code int, evidence string) {
	var values []float64
	var lost, refused, samples int64
	for _, r := range trials {
		values = append(values, l.Metric.Value(r))
		lost, refused, samples = lost+r.Counts.Lost, refused+summary.RefusedOrFailed(&r.Counts), samples+int64(r.Completed())
	}
	switch {
	case l.Metric.Info().Kind == runrecord.LatencyMetric && lost+refused > 0:
		return exit.BeyondLimit, fmt.Sprintf("%d deliveries were lost, and %d messages refused or failed", lost, refused)
	case slices.ContainsFunc(values, math.IsNaN):
		return exit.Invalid, fmt.Sprintf("a run of %d messages has not measured the %s", samples/int64(len(trials)), l.Metric.Info().PlainName)
	}
	median := stat.Quantile(values, 50)
	unit := display.UnitOf(l.Metric.Unit(), median)
	evidence = fmt.Sprintf("%s %s, n=%d messages", unit.Number(median), unit.Name, samples)
	if len(values) > 1 {
		evidence = fmt.Sprintf("median %s %s of n=%d trials, from %s to %s", unit.Number(median), unit.Name, len(values),
			unit.Number(slices.Min(values)), unit.Number(slices.Max(values)))
	}
	if l.Metric.Speed(median) < l.Metric.Speed(l.Bound) {
		return exit.BeyondLimit, evidence
	}
	return exit.Valid, evidence
}
