package ab

import (
	"io"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/claim"
	"felix/internal/judge/gatefile"
	"felix/internal/judge/pairing"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/matrix/internal/cmd"
)

// guided is the mode of a command that decides when to stop, and prints its own plan and progress. It measures the cases as
// they are given: a step of a bisection must keep the case that has regressed.
type guided struct {
	paired
	stopAfter func(pair int) bool
}

// StopAfter replaces the gate by stop, which reports whether the experiment ends after the given pair.
func (x *Experiment) StopAfter(stop func(pair int) bool) {
	x.mode = &guided{paired{Experiment: x, headIsReference: true}, stop}
	x.bench.open = false
}

func (x *guided) join() {
	x.watch(func() time.Duration { return x.timeUpTo(x.Pairs) }, func(string) {}, func(pair int) bool { return !x.stopAfter(pair) })
}

func (x *guided) writePlan(io.Writer) {}

func (x *guided) planArms() error {
	x.equaliseAwake()
	return x.loadAllPlans()
}

func (x *guided) reopen() error { return x.reopenPairs(func() bool { return false }) }

func (x *guided) run() error { return x.Run(x.design) }

// PrepareClaim returns an experiment that measures the two sides of a claim. The caller must call StopAfter.
func PrepareClaim(c *cmd.Console, o *Options, claimed *claim.Claim, base, head builds.Source) (_ *Experiment, err error) {
	o.unequal = true // allow different delivery guarantees: the claim dictates what is compared
	x := newExperiment(c, o)
	x.Pairs, x.arms = claim.MaxPairs, sides{claimArm(pairing.Base, claimed.Base, base), claimArm(pairing.Head, &claimed.Head, head)}
	x.gate = &gatefile.Gate{Name: "claim", Why: "Whether a claim can be reproduced: " + claimed.String()}
	if err := setClaimTargets(o, x.arms); err != nil {
		return nil, err
	}
	// Only the claimed metric matters, so allow any metric to be missing.
	for _, metric := range runrecord.Metrics() {
		x.Spec.AllowMissing = append(x.Spec.AllowMissing, string(metric))
	}
	x.Spec, err = x.Spec.Resolve()
	return x, err
}

// setClaimTargets gives a server to each side that was measured against a running one. A claim does not say where that was.
func setClaimTargets(o *Options, arms []*arm) error {
	if err := o.checkSideTargets(); err != nil {
		return err
	}
	used := false
	for i, side := range []string{o.BaseTarget, o.HeadTarget} {
		a := arms[i]
		c := &a.Grid.Cells[0].Case
		if c.Topology != workload.TopologyExternal {
			continue
		}
		used = true
		if err := a.resolveTarget(o, armFlags{target: side}); err != nil {
			return err
		}
		if !a.Target.Running() {
			return cli.Usagef("name yours with --broker URL or --target FILE, or two with --base-target and --head-target",
				"%s of the claim was measured against a running server of %s", a.Name, c.System)
		}
	}
	if !used && (o.hasSideTargets() || !o.Target.IsZero()) {
		return cli.Usagef("leave out the flags that name a server", "the claim was not measured against a running server")
	}
	return nil
}

// claimArm converts one side of a claim to an arm, the form in which an experiment measures it.
func claimArm(name string, side *claim.Side, source builds.Source) *arm {
	planned := workload.PlannedCase{Name: side.Name, Case: side.Case, Sizes: side.Sizes}
	grid := &grid.Grid{Name: "claim", Cells: []workload.PlannedCase{planned}}
	return &arm{Arm: session.Arm{Name: name, Grid: grid, Env: side.Variables()}, source: source, fullGrid: grid}
}
