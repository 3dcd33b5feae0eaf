package main

import (
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/presets"
)

// experiment answers whether a change has made the message broker slower. It holds the state of one invocation of matrix ab or
// matrix aa, for example:
//
//	matrix ab --base main
//
// The compared builds, each with its settings, are the arms: usually base (old) and head (new). They are measured in pairs: one
// trial of each arm on the same cell (benchmark case). The gate, a set of rules from a YAML file, decides whether head is
// worse. It does so only at fixed pair counts, called looks, for example after 12, 20 and 30 pairs.
type experiment struct {
	*session.Session // runs the trials and records them
	*console

	opts   *abOptions
	arms   []*arm          // base and head, or three or more arms from --arm
	gate   *gate.Gate      // the parsed gate file
	spec   verdict.Spec    // the gate's rules, with overrides from the flags
	tests  int             // number of statistical tests that the gate makes
	pairs  int             // maximum number of pairs per cell, not counting the discarded warm-up pair
	model  *workload.Model // estimates how long a trial takes
	design *session.Pairs  // decides which trial comes next

	description *gate.Experiment // saved as ab.json, so that the session can be resumed and judged again
	resumed     bool             // set by --resume
	began       time.Time        // when the clock for --budget started
	budgetSpent bool             // --budget leaves no time for another pair
	pairLine    string           // progress line of the current pair, printed when the pair ends
	result      gate.Result      // nil until there is a verdict

	// enough, if not nil, replaces the gate as the stopping rule. It is called after each pair and reports whether to stop.
	// matrix reproduce and most steps of matrix bisect set it. They print their own progress, so setting enough also suppresses
	// the plan and the per-pair lines.
	enough func(pair int) bool
}

const exitCannotJudge = 2 // the arms cannot be compared; the other exit codes come from the verdict

// With --bisect-exit, these exit codes tell git bisect run what to do.
const (
	exitBisectSkip  = 125 // skip this commit, which cannot be judged
	exitBisectAbort = 128 // abort the bisection; a wrong flag would make every commit look bad
)

// abCommand returns the command matrix ab or matrix aa.
func abCommand(name string) command {
	aa := name == gate.KindAA
	run := func(c *console, args []string) (int, error) {
		o, err := parseAB(args, aa)
		if err != nil && slices.Contains(args, "--bisect-exit") { // o is unusable after a parse error
			return exitBisectAbort, err
		}
		if err != nil {
			return 0, err
		}
		code, err := runExperiment(c, o)
		decided := err == nil && (code == exitOK || code == exitFailed) // pass or fail
		if o.bisectExit && !decided {
			code = exitBisectSkip
		}
		return code, err
	}
	return command{name: name, run: run, help: func(all bool) string { return abHelp(aa, all) }, judges: true}
}

// runExperiment measures the arms and judges them, or only prints the plan if --dry-run is given. It returns the exit code.
func runExperiment(c *console, o *abOptions) (int, error) {
	x, err := prepareAB(c, o)
	if err != nil {
		return 0, err
	}
	if o.dryRun {
		x.prepareSession()
		if x.resumed { // the plan shows how many pairs are already recorded
			if err := x.ReadDone(x.description.Superseded); err != nil {
				return 0, err
			}
		}
		x.writePlan(c.stdout)
		return exitOK, nil
	}
	release := c.watchStops()
	defer release()
	return x.measureAndJudge()
}

// sayAndNote prints text for the user and adds it to the session's notes.
func (x *experiment) sayAndNote(text string) {
	x.say(text)
	x.Notes = append(x.Notes, text)
}

// prepareAB plans the experiment that the flags describe, or restores an earlier experiment for --resume. It neither builds
// binaries nor writes files.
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
	x := &experiment{console: c, opts: o, gate: g, spec: g.Spec, model: presets.Model()}
	if err := x.applyRuleFlags(); err != nil {
		return nil, err
	}
	x.pairs = x.spec.Looks[len(x.spec.Looks)-1]
	if o.pairs > 0 {
		if first := x.spec.Looks[0]; o.pairs < first {
			return nil, cli.Usagef("give more --pairs, or an earlier first look with --looks",
				"--pairs %d: the gate's first look needs %d", o.pairs, first)
		}
		x.pairs = o.pairs
	}
	if err := x.setArms(); err != nil {
		return nil, err
	}
	if len(o.only)+len(o.grids) > 0 {
		// A waiver accepts a known regression in one cell. Drop the waivers of deselected cells, which would be errors.
		x.spec.Waivers = slices.DeleteFunc(slices.Clone(x.spec.Waivers), func(w verdict.Waiver) bool {
			return x.arms[0].findCell(w.Cell) < 0
		})
	}
	return x, x.checkPlan()
}

// loadGate reads the gate from a file, or the built-in gate if name is empty.
func loadGate(name string, now time.Time) (*gate.Gate, error) {
	if name == "" {
		return gate.Parse(presets.GateName, presets.Gate(), now)
	}
	return gate.Load(name, now)
}

// applyRuleFlags overrides the gate's rules with the flags, and fills in the defaults.
func (x *experiment) applyRuleFlags() (err error) {
	if len(x.opts.looks) > 0 {
		x.spec.Looks = x.opts.looks
	}
	if x.opts.noiseFloor != "" {
		if len(x.spec.NoiseFloor) > 0 {
			return cli.Usagef("leave --noise-floor out, or remove noise_floor from the gate's file",
				"--noise-floor: %s already has a noise_floor", x.gate.Name)
		}
		if x.spec.NoiseFloor, err = gate.LoadNoiseFloor(x.opts.noiseFloor); err != nil {
			return cli.Usagef("give the noise-floor.yml, or the session's directory, of a matrix aa",
				"--noise-floor: %w", err)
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

// checkPlan rejects an experiment that cannot succeed: there are too few pairs ever to detect a regression, the budget ends
// before the first look, or the directory already holds a session.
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
	if n := len(x.arms); x.manyArms() {
		x.tests *= n * (n - 1) // each arm is compared with every other one, in both directions
	}
	return err
}

// timeFor estimates how long the given number of pairs takes for all cells, including the discarded pair.
func (x *experiment) timeFor(pairs int) time.Duration { return time.Duration(pairs+1) * x.pairTime() }

// pairTime estimates how long one pair takes for all cells.
func (x *experiment) pairTime() time.Duration {
	var d time.Duration
	for _, a := range x.arms {
		for i := range a.Grid.Cells {
			// Two speed checks of the machine (sentinels) run before each trial.
			d += x.opts.cooldown + 2*x.opts.sentinel + x.model.Trial(&a.Grid.Cells[i])
		}
	}
	return d
}

// writePlan prints what will be measured, how long it will take, and how many pairs are needed to find a regression.
func (x *experiment) writePlan(w io.Writer) {
	s := &x.spec
	fmt.Fprintf(w,
		"gate       %s: fails if head is surely more than %v %% worse, passes if surely less than %v %% (alpha %v, %d tests)\n",
		x.gate.Name, 100*s.FailMargin, 100*s.PassMargin, s.Alpha, x.tests)
	for _, a := range x.arms {
		fmt.Fprintf(w, "%-10s %s\n", a.Name, a.text())
	}
	if x.opts.bench == gate.BenchHead {
		fmt.Fprintf(w, "bench      head: the latencydemo of head measures the brokerd of each arm\n")
	}
	cells := x.arms[0].Grid.Cells
	fmt.Fprintf(w, "cells      %d\n", len(cells))
	for i := range cells {
		fmt.Fprintf(w, "  %3d  %s  %s a trial\n", i+1, cells[i].Name, about(x.model.Trial(&cells[i])))
	}
	if x.resumed {
		if done := x.design.CompletePairs(x.Done); done > 0 {
			fmt.Fprintf(w, "recorded   %d of %d pairs already\n", done, len(cells)*(x.pairs+1))
		}
	}
	fmt.Fprintf(w, "pairs      %d of every cell, after one that is discarded, in balanced random order, seed %d\n",
		x.pairs, x.opts.seed)
	if x.opts.aa {
		fmt.Fprintf(w, "duration   about %s\n", about(x.timeFor(x.pairs)))
		return
	}
	for i, n := range s.Looks {
		fmt.Fprintf(w, "look %-5d %d pairs: after about %s\n", i+1, n, about(x.timeFor(n)))
	}
	if x.explainsFailures() {
		longest := time.Duration(0)
		for i := range cells {
			longest = max(longest, x.profilingTime(i))
		}
		fmt.Fprintf(w, "explains   a failure, from CPU profiles that take up to %s more (not with --no-explain)\n",
			about(longest))
	}
	if x.opts.budget > 0 {
		fmt.Fprintf(w, "budget     %v: the result is inconclusive if the gate cannot decide by then\n", x.opts.budget)
	}
	fmt.Fprintf(w, "at least   %d valid pairs are needed to find a regression\n", s.MinPairs(x.tests))
}
