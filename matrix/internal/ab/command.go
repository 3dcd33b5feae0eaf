// Package ab implements matrix ab, aa and sweep. It turns their flags into a comparison, lets package engine measure that, and prints
// the plan and the verdict. Packages bisect, ranking and reproduce borrow its flags.
package ab

import (
	"errors"
	"slices"

	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/judge/gate"
	"felix/internal/session/builds"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// With --bisect-exit, these exit codes tell git bisect run what to do.
const (
	ExitBisectSkip  = 125 // skip this commit, which cannot be judged
	ExitBisectAbort = 128 // abort the bisection; a wrong flag would make every commit look bad
)

// Command runs matrix ab and returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o := &Options{}
	if err := o.parseComparison(NewFlags(o), args, &o.Base, &o.Head); err != nil {
		return codeOfWrongFlags(args), err
	}
	if o.headSession != nil {
		return o.forGitBisect(settleSessions(c, o))
	}
	return o.forGitBisect(compare(c, o, o.argsToRepeat()))
}

// compare runs the comparison that the flags describe. See gate.Experiment.RepeatArgs for repeatArgs.
func compare(c *cmd.Console, o *Options, repeatArgs []string) (int, error) {
	d, err := o.Configure(c)
	if err != nil {
		return 0, err
	}
	if d.Settles != nil {
		return o.settle(c, d, nil)
	}
	d.RepeatArgs = repeatArgs
	g := newGated(c, o, d)
	if d.Kind == gate.KindAA {
		return o.Run(g.x, g.gate, g.writeMeasuring, g.reportAA)
	}
	return o.Run(g.x, g.gate, g.writePlan, g.report)
}

// Judge measures a comparison as matrix ab does, and returns the verdict without printing it.
func (o *Options) Judge(c *cmd.Console, d *engine.Draft) (gate.Result, error) {
	g := newGated(c, o, d)
	if err := g.x.OpenAndMeasure(g.gate); err != nil {
		return nil, err
	}
	return g.gate.Result(), nil
}

// gated prints the plan and the verdict of a comparison that a gate judges.
type gated struct {
	opts  *Options
	draft *engine.Draft
	x     *engine.Engine
	gate  *engine.Gate
}

func newGated(c *cmd.Console, o *Options, d *engine.Draft) *gated {
	x := o.NewEngine(c, d)
	return &gated{opts: o, draft: d, x: x, gate: engine.NewGate(x)}
}

// NewEngine returns the engine for a comparison of builds or settings.
func (o *Options) NewEngine(c *cmd.Console, d *engine.Draft) *engine.Engine {
	return engine.New(c, d, o.secretFlags(d.Arms))
}

// Run takes a comparison from its plan to its report, which returns the exit code. writePlan is for --dry-run.
func (o *Options) Run(x *engine.Engine, p experiment.Policy, writePlan func(watch.Plan), report func() (int, error)) (code int, err error) {
	defer x.WatchStops()()
	if o.DryRun {
		return cmd.ExitOK, x.DryRun(p, writePlan)
	}
	code, err = o.measureAndReport(x, p, report)
	if err == nil && len(x.Experiment.Done()) > 0 { // identical binaries pass without a trial
		x.Report(&o.Options, x.Dir())
	}
	return code, err
}

// measureAndReport holds the session's locks while it measures and prints the result.
func (o *Options) measureAndReport(x *engine.Engine, p experiment.Policy, report func() (int, error)) (code int, err error) {
	release, err := x.Open()
	if err != nil {
		return 0, err
	}
	defer release()
	if err := cmd.WriteSessionFile(o.SessionFile, x.Dir()); err != nil {
		return 0, err
	}
	x.WriteBriefPlan(p)
	if err := x.Experiment.Measure(p); err != nil {
		return 0, err
	}
	if x.Interrupted() {
		x.Log(x.Experiment.ResumeHint())
	}
	return report()
}

// codeOfWrongFlags looks at the arguments, because options are unusable after an error.
func codeOfWrongFlags(args []string) int {
	if slices.Contains(args, "--bisect-exit") {
		return ExitBisectAbort
	}
	return 0
}

// forGitBisect applies --bisect-exit to the end of a command.
func (o *Options) forGitBisect(code int, err error) (int, error) {
	switch {
	case !o.bisectExit, err == nil && (code == cmd.ExitOK || code == cmd.ExitFailed):
		return code, err
	case errors.Is(err, builds.ErrNoSuchCommit): // a mistyped name would skip every commit
		return ExitBisectAbort, err
	}
	return ExitBisectSkip, err
}
