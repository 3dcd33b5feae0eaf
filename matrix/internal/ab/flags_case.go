package ab

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// The flags of latencydemo that describe a case give the one case of a ranking. In matrix ab and aa, that case takes the place
// of the gate's grids. With --grid, they set their levels in every case.

// hasOwnCase reports whether the flags describe the only case to measure.
func (o *Options) hasOwnCase() bool { return o.FirstCaseFlag() != "" && len(o.grids) == 0 }

// argsToRepeat returns the command line without the flags that belong to this one session, and with its secrets masked.
func (o *Options) argsToRepeat() []string {
	ofOneSession := []string{"session", "session-file", "markdown", "seed", "bisect-exit"}
	args := slices.Clone(o.Flags.Args())
	_ = o.Flags.ParseAll(o.Args, func(flag *pflag.Flag, text string) error { // they have been parsed before
		switch {
		case slices.Contains(ofOneSession, flag.Name):
		case flag.NoOptDefVal == "":
			args = append(args, "--"+flag.Name, text)
		case flag.NoOptDefVal == text:
			args = append(args, "--"+flag.Name)
		default:
			args = append(args, "--"+flag.Name+"="+text)
		}
		return nil
	})
	return secret.Args(args)
}

// OwnCase returns the case of the flags for the arm. With saturate, a saturating load takes the place of a flood that the user has
// not asked for by name. Otherwise it is the very case of latencydemo.
func (o *Options) OwnCase(a *engine.Arm, saturate bool) (*grid.Grid, error) {
	return o.FindCases(cmd.Cases{Target: a.Target, Set: a.Settings, Saturate: saturate})
}

// ShortCase is OwnCase with trials no longer than the limits need.
func (o *Options) ShortCase(a *engine.Arm, saturate bool, limits []absolute.Limit) (*grid.Grid, error) {
	g, err := o.OwnCase(a, saturate)
	if err == nil {
		shortenAll(g, limits)
	}
	return g, err
}

func shortenAll(g *grid.Grid, limits []absolute.Limit) {
	for i := range g.Cells {
		shorten(&g.Cells[i], limits)
	}
	g.Digest = grid.Digest(g.Cells)
}

// The length of a trial of latency, unless the flags set it.
const (
	shortestTrial   = time.Second
	longestTrial    = 10 * time.Second // beyond that, a low rate goes without its p99
	closedLoopTotal = 2500             // messages; with 1,000, p99 varies so much that a pass takes four times the pairs
	closedLoopMost  = 25_000           // deliveries, unless a p99 needs more
)

// HasFreeLength reports whether the case has a steady load, and leaves the length of its trials to the bench.
func HasFreeLength(planned *workload.PlannedCase) bool {
	c, sizes := &planned.Case, &planned.Sizes
	steady := (workload.Has(c, workload.LatencyResult) || c.MeasuresThroughput()) && len(workload.KindsOf(c)) == 1 &&
		c.Burst == 0 && c.Stall == nil && !c.Slow.HasRate() && len(c.Tenants) == 0
	return steady && sizes.Duration == 0 && sizes.Total == 0 && sizes.MaxDeliveries == 0
}

// shorten makes a trial of latency just long enough for its p99, and for the percentiles that have a limit. A comparison gains
// more from further trials than from longer ones. Other kinds of run, and loads with a course of their own, keep their length.
func shorten(planned *workload.PlannedCase, limits []absolute.Limit) {
	c, sizes := &planned.Case, &planned.Sizes
	if !workload.Has(c, workload.LatencyResult) || !HasFreeLength(planned) {
		return
	}
	needed := ratesearch.MessagesFor(runrecord.P50)
	for _, l := range limits {
		if l.Metric.Info().Percentile > 0 {
			needed = max(needed, ratesearch.MessagesFor(l.Metric))
		}
	}
	switch {
	case c.Load == workload.LoadOpen:
		timeFor := func(messages float64) time.Duration {
			return c.Shape().LongestTimeFor(messages).Round(time.Millisecond)
		}
		sizes.Duration = max(shortestTrial, timeFor(needed), min(longestTrial, timeFor(ratesearch.MessagesFor(runrecord.P99))))
	case needed > closedLoopTotal:
		sizes.Total = int64(needed)
	default: // unlike a total, this lets a slow server end earlier
		sizes.MaxDeliveries = min(closedLoopTotal*int64(cmp.Or(c.Fanout, 1)), closedLoopMost)
	}
}
