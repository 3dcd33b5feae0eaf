package main

import (
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/presets"
)

// This file turns the flags of matrix ab and the gate, a YAML file with the pass/fail rules, into
// an experiment that is ready to run.

// prepareAB plans the experiment that the flags describe, or restores an earlier experiment for
// --resume. It neither builds binaries nor writes files.
func prepareAB(c *console, o *abOptions) (*experiment, error) {
	if o.resume != "" {
		return resumeAB(c, o)
	}
	g, err := loadGate(o.gate, time.Now())
	if err != nil {
		return nil, cli.Usagef("see the example presets/gate.yml", "%w", err)
	}
	if len(o.grids) > 0 {
		g.Grids = o.grids
	}
	g.Only = append(slices.Clone(g.Only), o.only...)
	x := &experiment{
		console: c,
		opts:    o,
		gate:    g,
		spec:    g.Spec,
		model:   presets.Model(),
	}
	if err := x.applyRuleFlags(); err != nil {
		return nil, err
	}
	if err := x.setMaxPairs(); err != nil {
		return nil, err
	}
	if err := x.setArms(); err != nil {
		return nil, err
	}
	if len(o.only) > 0 || len(o.grids) > 0 {
		x.dropUnusedWaivers()
	}
	return x, x.checkPlan()
}

// loadGate reads the gate from a file, or the built-in gate if name is empty.
func loadGate(name string, now time.Time) (*gate.Gate, error) {
	if name == "" {
		return gate.Parse(presets.GateFileName, presets.Gate(), now)
	}
	return gate.Load(name, now)
}

// applyRuleFlags overrides the gate's rules with the flags, and fills in the defaults.
func (x *experiment) applyRuleFlags() (err error) {
	if len(x.opts.looks) > 0 {
		x.spec.Looks = x.opts.looks
	}
	if x.opts.noiseFloor != "" {
		if err := x.applyNoiseFloor(); err != nil {
			return err
		}
	}
	if x.spec, err = x.spec.Resolve(); err != nil {
		return cli.Usagef("give increasing numbers of pairs, as --looks 12,20,30", "%w", err)
	}
	if len(x.opts.arms) > 0 && len(x.spec.Waivers) > 0 {
		return cli.Usagef("remove the waivers from the gate's file",
			"%s has waivers, which cannot be used with --arm", x.gate.Name)
	}
	if x.opts.sentinel == 0 { // the machine speed checks are turned off, so the gate must not require them
		x.spec.SentinelOptional = true
	}
	return nil
}

// applyNoiseFloor makes the gate tolerate the noise in the file given by --noise-floor.
func (x *experiment) applyNoiseFloor() error {
	if len(x.spec.NoiseFloor) > 0 {
		return cli.Usagef("leave --noise-floor out, or remove noise_floor from the gate's file",
			"--noise-floor: %s already has a noise_floor", x.gate.Name)
	}
	floor, err := gate.LoadNoiseFloor(x.opts.noiseFloor)
	if err != nil {
		return cli.Usagef("give the noise-floor.yml, or the session's directory, of a matrix aa",
			"--noise-floor: %w", err)
	}
	x.spec.NoiseFloor = floor
	return nil
}

// setMaxPairs sets x.pairs to --pairs or, by default, to the gate's last look. A look is a number of
// pairs after which the gate tries to decide.
func (x *experiment) setMaxPairs() error {
	looks := x.spec.Looks
	if x.opts.pairs <= 0 {
		x.pairs = looks[len(looks)-1]
		return nil
	}
	if x.opts.pairs < looks[0] {
		return cli.Usagef("give more --pairs, or an earlier first look with --looks",
			"--pairs %d: the gate's first look needs %d", x.opts.pairs, looks[0])
	}
	x.pairs = x.opts.pairs
	return nil
}

// dropUnusedWaivers removes the waivers of cells that will not be measured, which the gate would
// report as errors. A waiver accepts a known regression in one cell.
func (x *experiment) dropUnusedWaivers() {
	isUnused := func(w verdict.Waiver) bool { return x.arms[0].findCell(w.Cell) < 0 }
	x.spec.Waivers = slices.DeleteFunc(slices.Clone(x.spec.Waivers), isUnused)
}

// checkPlan rejects an experiment that cannot succeed: there are too few pairs ever to detect a
// regression, the budget ends before the first look, or the directory already holds a session.
func (x *experiment) checkPlan() error {
	if err := x.countTests(); err != nil {
		return cli.Usagef("choose other cells with --grid or --only, or other metrics in the gate's file", "%w", err)
	}
	if err := x.spec.CheckFeasible(x.tests); err != nil {
		return cli.Usagef("give the last look more pairs, or use fewer looks or fewer cells", "%w", err)
	}
	timeToFirstLook := x.timeFor(min(x.spec.Looks[0], x.pairs))
	if x.opts.budget > 0 && timeToFirstLook > x.opts.budget {
		return cli.Usagef("give a larger --budget, or select fewer cells with --only",
			"budget %v is too short: the first look takes about %s", x.opts.budget, about(timeToFirstLook))
	}
	if x.opts.sessionDir != "" && !x.opts.dryRun {
		return session.CheckVacant(x.opts.sessionDir)
	}
	return nil
}

// countTests sets x.tests. The gate makes one test per metric and cell. The more tests, the more pairs it needs.
func (x *experiment) countTests() (err error) {
	cells := x.arms[0].Grid.Cells
	var cases []runrecord.Case
	for i := range cells {
		cases = append(cases, runrecord.Case{Key: cells[i].Key(), Case: cells[i].Case})
	}
	x.tests, err = x.spec.Tests(cases)
	if x.manyArms() {
		n := len(x.arms)
		x.tests *= n * (n - 1) // each arm is compared with every other one, in both directions
	}
	return err
}
