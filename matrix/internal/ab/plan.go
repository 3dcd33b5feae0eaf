package ab

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/matrix/internal/cmd"
	"felix/presets"
)

// Prepare plans the experiment that the flags describe, or restores an earlier experiment for
// --resume. It neither builds binaries nor writes files.
func Prepare(c *cmd.Console, o *Options) (*Experiment, error) {
	if o.Resume != "" {
		return resumeAB(c, o)
	}
	g, err := loadGate(o.gate, time.Now())
	if err != nil {
		return nil, cli.Usagef("see the example presets/gate.yml", "%w", err)
	}
	if o.hasOwnCase() {
		g.Grids, g.CostGrids, g.Only = nil, nil, nil
	} else if len(o.grids) > 0 {
		g.UseGrids(o.grids)
	} else if (o.SlowBy > 0 || o.sweep || len(o.arms) > 0) && o.gate == "" {
		g.CostGrids = nil // a canary costs the server nothing, and only two servers can run abreast
	}
	if !o.Flags.Changed("budget") {
		o.Budget = cmp.Or(o.Budget, g.Budget)
	}
	g.Only = append(slices.Clone(g.Only), o.Only...)
	o.coolAlone = !o.Flags.Changed("cooldown")
	x := &Experiment{
		Console: c,
		opts:    o,
		gate:    g,
		Spec:    g.Spec,
		model:   presets.Model(),
		bench:   benchChoice{open: o.Bench == ""},
	}
	o.Bench = cmp.Or(o.Bench, gate.BenchOwn)
	if err := x.applyRuleFlags(); err != nil {
		return nil, err
	}
	if err := x.setMaxPairs(); err != nil {
		return nil, err
	}
	if err := x.setArms(); err != nil {
		return nil, err
	}
	if x.bench.open {
		if err := chooseBench(x); err != nil {
			return nil, err
		}
	}
	if len(o.Only) > 0 || len(o.grids) > 0 || o.hasOwnCase() {
		x.dropUnusedWaivers()
		x.dropUnusedLimits()
	}
	return x, x.checkPlan()
}

// loadGate reads the gate from a file, or the built-in one of that name. The default gate has none.
func loadGate(name string, now time.Time) (*gate.Gate, error) {
	if name == "" {
		return gate.Parse(presets.GateFileName, presets.Gate(), now)
	}
	return gate.Find(name, presets.GateNamed, now)
}

// applyRuleFlags overrides the gate's rules with the flags, and fills in the defaults.
func (x *Experiment) applyRuleFlags() (err error) {
	if len(x.opts.looks) > 0 {
		x.Spec.Looks, x.Spec.Patient = x.opts.looks, len(x.opts.looks) == 1
	}
	if len(x.opts.looks) > 0 || x.blockPairs() > 1 || len(x.opts.arms) > 0 || x.opts.sweep {
		x.Spec.Early = 0
	}
	if x.opts.noiseFloor != "" {
		if err := x.applyNoiseFloor(); err != nil {
			return err
		}
	}
	if x.Spec, err = x.Spec.Resolve(); err != nil {
		return cli.Usagef("give increasing numbers of pairs, as --looks 12,20,30", "%w", err)
	}
	if len(x.opts.arms) > 0 && len(x.Spec.Waivers) > 0 {
		return cli.Usagef("remove the waivers from the gate's file",
			"%s has waivers, which cannot be used with --arm", x.gate.Name)
	}
	if len(x.opts.arms) > 0 && len(x.Spec.Limits) > 0 {
		return cli.Usagef("remove the limits from the gate's file",
			"%s has limits, which cannot be used with --arm", x.gate.Name)
	}
	if x.opts.aa || x.opts.NoLimits {
		x.Spec.Limits = nil
	}
	if x.opts.sentinel == 0 { // the machine speed checks are turned off, so the gate must not require them
		x.Spec.SentinelOptional = true
	}
	return nil
}

// applyNoiseFloor makes the gate tolerate the noise in the file given by --noise-floor.
func (x *Experiment) applyNoiseFloor() error {
	if len(x.Spec.NoiseFloor) > 0 {
		return cli.Usagef("leave --noise-floor out, or remove noise_floor from the gate's file",
			"--noise-floor: %s already has a noise_floor", x.gate.Name)
	}
	floor, err := gate.LoadNoiseFloor(x.opts.noiseFloor)
	if err != nil {
		return cli.Usagef("give the noise-floor.yml, or the session's directory, of a matrix aa",
			"--noise-floor: %w", err)
	}
	x.Spec.NoiseFloor = floor
	return nil
}

// setMaxPairs sets x.Pairs to --pairs or, by default, to the gate's last look.
func (x *Experiment) setMaxPairs() error {
	looks := x.Spec.Looks
	if x.opts.pairs <= 0 {
		x.Pairs = looks[len(looks)-1]
		return nil
	}
	if x.opts.pairs < looks[0] {
		return cli.Usagef("give more --pairs, or an earlier first look with --looks",
			"--pairs %d: the gate's first look needs %d", x.opts.pairs, looks[0])
	}
	x.Pairs = x.opts.pairs
	return nil
}

// dropUnusedWaivers removes the waivers of cells that will not be measured, which the gate would
// warn of. A waiver accepts a known regression in one cell.
func (x *Experiment) dropUnusedWaivers() {
	isUnused := func(w verdict.Waiver) bool { return x.arms[0].findCell(w.Cell) < 0 }
	x.Spec.Waivers = slices.DeleteFunc(slices.Clone(x.Spec.Waivers), isUnused)
}

// dropUnusedLimits removes the limits that apply to none of the cells that the flags have chosen.
func (x *Experiment) dropUnusedLimits() {
	x.Spec.Limits = slices.DeleteFunc(slices.Clone(x.Spec.Limits), func(l verdict.Limit) bool {
		used := slices.ContainsFunc(x.cases(), func(c runrecord.Case) bool { return l.AppliesTo(&c) })
		if !used {
			x.Logf("the limit %s applies to none of the chosen cases", l.Text)
		}
		return !used
	})
}

// cases returns the case of each cell of base.
func (x *Experiment) cases() []runrecord.Case {
	var cases []runrecord.Case
	for _, cell := range x.arms[0].Grid.Cells {
		cases = append(cases, runrecord.Case{Key: cell.Key(), Case: cell.Case})
	}
	return cases
}

// checkPlan rejects an experiment that cannot succeed: there are too few pairs ever to detect a
// regression, the budget ends before any verdict, or the directory already holds a session.
func (x *Experiment) checkPlan() error {
	err := x.checkPairs()
	cells := x.arms[0].Grid.Cells
	endsInCostCells := !cells[0].Cost && cells[len(cells)-1].Cost
	if err != nil && endsInCostCells && x.hasDefaultGrids() { // --looks may have been chosen for fewer cells
		err = cmp.Or(x.dropCostCells("for which --looks has too few pairs"), x.checkPairs())
	}
	if err != nil {
		return err
	}
	return x.checkBudgetAndDir()
}

func (x *Experiment) checkPairs() error {
	if err := x.countTests(); err != nil {
		return cli.Usagef("choose other cases with --grid or --only, or other metrics in the gate's file", "%w", err)
	}
	if err := x.fitPlanToBlocks(); err != nil {
		return err
	}
	if err := x.Spec.CheckFeasible(x.tests); err != nil {
		return cli.Usagef("give the last look more pairs, or use fewer looks or fewer cases", "%w", err)
	}
	return nil
}

func (x *Experiment) checkBudgetAndDir() error {
	if firstLook := min(x.Spec.Looks[0], x.Pairs); x.opts.Budget > 0 && x.TimeFor(firstLook) > x.opts.Budget {
		short := fmt.Sprintf("budget %v is too short: the first look takes about %s", x.opts.Budget, cmd.About(x.TimeFor(firstLook)))
		const grossPairs = 4 // in which a head can fail before that
		if x.opts.aa || x.TimeFor(grossPairs*x.blockPairs()) > x.opts.Budget {
			return cli.Usagef("give a larger --budget, or select fewer cases with --only", "%s", short)
		}
		x.Logf("%s, so only a gross effect may be found", short)
	}
	if x.opts.SessionDir != "" && !x.opts.DryRun {
		return session.CheckVacant(x.opts.SessionDir)
	}
	return nil
}

// countTests sets x.tests. The gate makes one test per metric and cell. The more tests, the more pairs it needs.
func (x *Experiment) countTests() (err error) {
	x.Spec.Cost = x.costKeys()
	x.tests, err = x.Spec.Tests(x.cases())
	if x.manyArms() {
		n := len(x.arms)
		x.tests *= n * (n - 1) // each arm is compared with every other one, in both directions
	}
	return err
}

// writePlan prints what will be measured, how long it will take, and how many pairs are needed to
// find a regression.
func (x *Experiment) writePlan(w io.Writer) {
	x.writePlannedGate(w)
	x.writePlannedArms(w)
	x.writePlannedCells(w)
	x.writePlannedPairs(w)
	if x.opts.aa { // matrix aa always runs all pairs
		fmt.Fprintf(w, "duration   about %s\n", cmd.About(x.TimeFor(x.Pairs)))
		return
	}
	x.writePlannedTimes(w)
	fmt.Fprintf(w, "at least   %d valid pairs are needed to find a regression\n", x.Spec.MinPairs(x.tests)*x.blockPairs())
}

func (x *Experiment) writePlannedGate(w io.Writer) {
	failPercent := 100 * x.Spec.FailMargin
	passPercent := 100 * x.Spec.PassMargin
	fmt.Fprintf(w, "gate       %s: fails if head is significantly more than %v %% worse,\n", x.gate.Name, failPercent)
	fmt.Fprintf(w, "           passes if significantly less than %v %% (alpha %v, %d tests)\n", passPercent, x.Spec.Alpha, x.tests)
	fmt.Fprintf(w, "           for a rate, these margins are %s and %s\n",
		verdict.MarginText(runrecord.DeliveredBytesPerSec, x.Spec.FailMargin),
		verdict.MarginText(runrecord.DeliveredBytesPerSec, x.Spec.PassMargin))
	if len(x.Spec.Margins) > 0 {
		fmt.Fprintf(w, "margins    %s\n", x.Spec.Margins)
	}
	if len(x.Spec.Cost) > 0 {
		margin := x.Spec.CostMargin()
		fmt.Fprintf(w, "cost       %s the server's CPU time (margins %.3g %% and %.3g %%), its memory and p50\n",
			phrase.Plural(len(x.Spec.Cost)/len(x.arms), "case judges", "cases judge"), 100*margin.Fail, 100*margin.Pass)
	}
	for _, l := range x.Spec.Limits {
		fmt.Fprintf(w, "limit      %s\n", l.Text)
	}
}

func (x *Experiment) writePlannedArms(w io.Writer) {
	for i, a := range x.arms {
		if x.opts.DryRun && (i == 0 || a.Target.File != x.arms[0].Target.File) {
			a.Target.WriteReading(w)
		}
	}
	if x.opts.sweep {
		writePlannedCommits(w, x.opts.swept)
	} else {
		for _, a := range x.arms {
			fmt.Fprintf(w, "%-10s %s\n", a.Name, a.text())
		}
	}
	if x.opts.Bench == gate.BenchHead {
		fmt.Fprintf(w, "bench      %s\n", benchOfBrokers)
	} else if x.arms[0].source.BenchOf != nil || x.resumed && x.Description.BenchInBase {
		fmt.Fprintf(w, "bench      %s\n", benchInBase)
	}
}

func (x *Experiment) writePlannedCells(w io.Writer) {
	cells := x.arms[0].Grid.Cells
	cmd.WriteLeftOut(w, x.arms[0].Grid)
	caseflags.WriteReading(w, x.opts.Flags, x.opts.reading)
	fmt.Fprintf(w, "cases      %d\n", len(cells))
	for i := range cells {
		trialTime := x.trialTime(x.arms[0], i)
		fmt.Fprintf(w, "  %3d  %s  %s per trial\n", i+1, x.cellName(i), cmd.About(trialTime))
	}
}

func (x *Experiment) writePlannedPairs(w io.Writer) {
	if x.resumed {
		pairsPerCell := x.Pairs + 1 // with the warm-up pair
		total := len(x.arms[0].Grid.Cells) * pairsPerCell
		if done := x.design.CompletePairs(x.Done); done > 0 {
			fmt.Fprintf(w, "recorded   %d of %d pairs already\n", done, total)
		}
	}
	fmt.Fprintf(w, "pairs      %d of every case, after one that is discarded, in balanced random order, seed %d\n",
		x.Pairs, x.opts.Seed)
	if size := x.blockPairs(); size > 1 {
		fmt.Fprintf(w, "servers    stay up for stints of %d pairs; a stint counts as one, so n=%d\n", size, x.Pairs/size)
	}
}

// writePlannedTimes prints when the gate will try to decide, and what can make the experiment longer
// or shorter.
func (x *Experiment) writePlannedTimes(w io.Writer) {
	if x.Spec.Early > 0 {
		fmt.Fprintf(w, "early look at %d pairs: after about %s, cases that are clearly equal retire\n",
			x.Spec.Early, cmd.About(x.TimeFor(x.Spec.Early)))
	}
	for i, pairs := range x.Spec.Looks {
		fmt.Fprintf(w, "analysis %d at %d pairs: after about %s\n", i+1, pairs, cmd.About(x.TimeFor(pairs)))
	}
	if x.Spec.Retire && len(x.Spec.Looks) > 1 && !x.manyArms() {
		fmt.Fprintln(w, "retires    a case that passes an analysis; one that stays undecided gets its pairs")
	}
	if x.explainsFailures() && x.head().Grid.Cells[0].Case.System != workload.SystemFelix {
		fmt.Fprintln(w, "explains   a failure, from the CPU time and memory of the server (not with --no-explain)")
	} else if x.explainsFailures() {
		fmt.Fprintf(w, "explains   a failure, from CPU profiles that take up to %s more (not with --no-explain)\n",
			cmd.About(x.longestProfilingTime()))
	}
	if x.opts.Budget > 0 {
		fmt.Fprintf(w, "budget     %v: undecided by then is inconclusive; before analysis 1, cannot judge\n", x.opts.Budget)
	}
}

// longestProfilingTime estimates how long it takes, at most, to profile one cell.
func (x *Experiment) longestProfilingTime() time.Duration {
	var longest time.Duration
	for cell := range x.arms[0].Grid.Cells {
		longest = max(longest, x.profilingTime(cell))
	}
	return longest
}

// TimeFor estimates how long the given number of pairs and the warm-up pair take for all cells.
func (x *Experiment) TimeFor(pairs int) time.Duration {
	return time.Duration(pairs+1) * x.pairTime()
}

// pairTime estimates how long one pair takes for all cells that have not retired.
func (x *Experiment) pairTime() time.Duration {
	var total time.Duration
	for _, a := range x.arms {
		for _, i := range x.activeCells() {
			total += x.trialTime(a, i)
			if x.blockPairs() > 1 {
				total += session.ServerWarmUp(&a.Grid.Cells[i]) / time.Duration(x.blockPairs())
			}
		}
	}
	return total
}

// trialTime estimates the part of a pair's time that is due to one arm, with the pauses before it.
func (x *Experiment) trialTime(a *arm, cell int) time.Duration {
	c := &a.Grid.Cells[cell]
	apart := func(other *arm) bool { return !session.TakeTurns(c, &other.Grid.Cells[cell]) }
	cold := c.ColdWarmup()
	if x.blockPairs() > 1 && session.CanKeepServer(&c.Case) {
		cold = 0
	}
	if slices.ContainsFunc(x.arms, apart) || x.Session != nil && session.SliceObstacle(x.Done, cell) != "" {
		return x.opts.Cooldown + 2*x.opts.sentinel + cold + x.model.Trial(c) // with the two speed checks of the machine
	}
	share := x.model.Turn(c, len(x.arms)) + cold/time.Duration(len(x.arms))
	if !x.opts.coolAlone {
		share += x.opts.Cooldown / time.Duration(len(x.arms))
	}
	return share
}

// blockPairs returns the number of pairs for which the servers stay up.
func (x *Experiment) blockPairs() int { return max(1, x.opts.KeepServer) }

// fitPlanToBlocks rounds the numbers of pairs up to whole blocks. A block counts as one pair in the tests, so the last
// analysis of a gate file is put off until there are enough of them. x.tests must be set.
func (x *Experiment) fitPlanToBlocks() error {
	size := x.blockPairs()
	if size == 1 {
		return nil
	}
	whole := func(pairs int) int { return (pairs + size - 1) / size * size }
	looks := slices.Clone(x.Spec.Looks)
	for i := range looks {
		looks[i] = whole(looks[i])
	}
	x.Spec.Looks = slices.Compact(looks)
	last, blocks := &x.Spec.Looks[len(x.Spec.Looks)-1], x.Spec.MinPairs(x.tests)
	if *last < blocks*size && len(x.opts.looks) > 0 || blocks*size > runrecord.MaxTrials {
		return cli.Usagef(fmt.Sprintf("give --looks %d, or a smaller --keep-server", blocks*size),
			"too few stints to find a regression: the last analysis needs %d stints of %d pairs, but has %d",
			blocks, size, *last/size)
	}
	*last = max(*last, blocks*size)
	x.Pairs = max(whole(cmp.Or(x.opts.pairs, *last)), x.Spec.Looks[0])
	return nil
}
