package ab

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session/design"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/internal/workload/grid"
	"felix/internal/workload/omb"
	"felix/matrix/internal/cmd"
)

// The flags of latencydemo that describe a case give the one case of a ranking. In matrix ab and aa, that case takes the place
// of the gate's grids.

// defineCaseFlags defines those flags. Call it last, because --system, --setup and --seed keep the meaning that they have in matrix.
func (o *Options) defineCaseFlags(f *pflag.FlagSet) {
	o.given.Case = workload.NewCase()
	caseflags.Add(f, o.given.Case.Flags())
	caseflags.AddWorkload(f)
	caseflags.Add(f, o.given.Sizes.Flags())
}

// firstCaseFlag returns the name of a given flag that describes the case, or "".
func (o *Options) firstCaseFlag() string {
	given := cmd.GivenFlags(o.Flags)
	if i := slices.IndexFunc(given, caseflags.Is); i >= 0 {
		return given[i].Name
	}
	return ""
}

// hasOwnCase reports whether the flags describe the case to measure.
func (o *Options) hasOwnCase() bool { return o.ranks || o.firstCaseFlag() != "" }

// readCase completes o.given from the workload file, and rejects the flags that choose cases in another way.
func (o *Options) readCase(search omb.Search) (err error) {
	if !o.hasOwnCase() {
		return nil
	}
	for _, name := range []string{"grid", "only"} {
		if o.Flags.Changed(name) {
			return cli.Usagef("leave --"+name+" out to measure the case of the flags, or write that case into a grid file",
				"--%s cannot be used with --%s: both say what to measure", o.firstCaseFlag(), name)
		}
	}
	if o.reading, err = caseflags.ReadWorkload(o.Flags, search); err != nil {
		return err
	}
	return caseflags.CheckPayload(o.Flags)
}

// states reports whether the flags choose a level of the factor.
func (o *Options) states(factor string) bool {
	if section, key := workload.SettingFactor(factor); section != nil {
		return (*section.SettingsOf(&o.given.Case))[key] != ""
	}
	flag := o.Flags.Lookup(strings.ReplaceAll(factor, "_", "-"))
	return caseflags.Is(flag) && flag.Changed
}

// gridOfCase returns the case of the flags for the arm's server. The error wraps a gate.UnfitError if the server is sound,
// but cannot run the case.
func (x *Experiment) gridOfCase(a *arm) (*grid.Grid, error) {
	server, err := cmd.ServerOf(a.Target)
	if err != nil {
		return nil, err
	}
	server.Saturate = true // on every side, because a flood is valid only with backpressure
	g, err := grid.Single("flags", x.opts.given, x.opts.states, a.settings, server)
	if err != nil {
		if x.opts.reading != nil {
			err = x.opts.reading.Blame(err)
		}
		return nil, cli.Usagef("change the flags of the case; latencydemo --help-all lists them", "%w", gate.UnfitError{Err: err})
	}
	if !x.opts.byCapacity { // a search sizes each trial by its rate
		shorten(&g.Cells[0], x.Spec.Limits)
		g.Digest = grid.Digest(g.Cells)
	}
	return g, nil
}

// The length of a trial of latency, unless the flags set it.
const (
	shortestTrial   = time.Second
	longestTrial    = 10 * time.Second // beyond that, a low rate goes without its p99
	closedLoopTotal = 3000             // messages
)

// shorten makes a trial of latency just long enough for its p99, and for the percentiles that have a limit. A comparison gains
// more from further trials than from longer ones. Other kinds of run, and loads with a course of their own, keep their length.
func shorten(cell *workload.Cell, limits []verdict.Limit) {
	c, sizes := &cell.Case, &cell.Sizes
	plain := slices.Equal(workload.KindsOf(c), []*workload.RunKind{workload.LatencyRun}) &&
		c.Burst == 0 && c.Stall == nil && c.Slow == nil && len(c.Tenants) == 0
	if !plain || sizes.Duration > 0 || sizes.Total > 0 || sizes.MaxDeliveries > 0 {
		return
	}
	needed := design.MessagesFor(runrecord.P50)
	for _, l := range limits {
		if l.Metric.Info().Percentile > 0 {
			needed = max(needed, design.MessagesFor(l.Metric))
		}
	}
	switch {
	case c.Load == workload.LoadOpen:
		timeFor := func(messages float64) time.Duration {
			return time.Duration(messages / c.Rate * float64(time.Second)).Round(time.Millisecond)
		}
		sizes.Duration = max(shortestTrial, timeFor(needed), min(longestTrial, timeFor(design.MessagesFor(runrecord.P99))))
	case needed > closedLoopTotal:
		sizes.Total = int64(needed)
	default: // unlike a total, this lets a slow server end earlier
		sizes.MaxDeliveries = closedLoopTotal * int64(cmp.Or(c.Fanout, 1))
	}
}
