package ab

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/gatefile"
	"felix/internal/judge/precision"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/matrix/internal/cmd"
	"felix/presets"
)

// Prepare plans the experiment that the flags describe, or restores an earlier experiment for
// --resume. It neither builds binaries nor writes files.
func Prepare(c *cmd.Console, o *Options) (*Gated, error) {
	x := newGated(c, o)
	arms, err := o.flagsOfArms()
	if err != nil {
		return nil, err
	}
	return x, x.prepare(func() error { return x.plan(arms) }, func() error { return x.restoreGate(arms) })
}

// plan plans a new comparison of the given arms.
func (x *Gated) plan(arms []armFlags) error {
	o, several := x.opts, len(arms) > 2
	g, err := loadGate(o.gate, time.Now())
	if err != nil {
		return cli.Usagef("see the example presets/gate.yml", "%w", err)
	}
	if o.hasOwnCase() || o.headSession != nil {
		g.Grids, g.CostGrids, g.Scouts, g.Only = nil, nil, "", nil
	} else if len(o.grids) > 0 {
		g.UseGrids(o.grids)
	} else if (o.SlowBy > 0 || several) && g.DefaultGrids {
		g.CostGrids = nil // a canary costs the server nothing, and only two servers can run abreast
	}
	if g.Pairs > 0 && o.pairs == 0 {
		if err := x.fixPairs(g); err != nil {
			return err
		}
	}
	if g.Spec.Scouting && (o.SlowBy > 0 || several || o.pairs > 0) { // none of these follows a suspicion up
		g.Scouts = ""
	}
	if !o.Flags.Changed("budget") {
		o.Budget = cmp.Or(o.Budget, g.Budget)
	}
	g.Only = append(slices.Clone(g.Only), o.Only...)
	o.coolAlone = !o.Flags.Changed("cooldown")
	x.gate, x.Spec, x.bench.open = g, g.Spec, o.Bench == ""
	x.Spec.ServerCPU = o.FirstCaseFlag() != ""
	o.Bench = cmp.Or(o.Bench, gate.BenchOwn)
	if several && len(x.Spec.Looks) > 0 || len(o.looks) > 0 || o.blockPairs() > 1 {
		x.Spec.Early = 0
	}
	if err := x.applyRuleFlags(); err != nil {
		return err
	}
	if err := x.setArms(arms); err != nil {
		return err
	}
	if err := x.keepNamedCase(); err != nil {
		return err
	}
	if x.bench.open {
		if err := chooseBench(x.Experiment); err != nil {
			return err
		}
	}
	if len(x.Spec.Looks) == 0 && !x.arms.manyArms() && x.arms[0].Grid.Cells[0].Case.System != x.arms.head().Grid.Cells[0].Case.System {
		x.Spec.Early = max(x.Spec.Early, pairsOfTwoSystems)
	}
	if !x.needsWarmUpPair() {
		o.firstPair = warmUpPair + 1
	}
	if len(o.Only) > 0 || len(o.grids) > 0 || o.hasOwnCase() || o.onlyCase != "" {
		x.dropUnusedRules()
	}
	return x.checkPlan()
}

// fixPairs gives every case the pairs of the gate, or those of --looks. Such a session is a measurement of its grids, and is
// named after them.
func (x *Gated) fixPairs(g *gatefile.Gate) error {
	o := x.opts
	o.pairs = g.Pairs * o.blockPairs()
	if len(o.looks) > 0 {
		if len(o.looks) > 1 || o.looks[0] < stat.FewestPairs || o.looks[0] > store.MaxTrials {
			return cli.Usagef(fmt.Sprintf("give one number from %d to %d", stat.FewestPairs, store.MaxTrials),
				"--looks %v: %s gives every case the same number of pairs", o.looks, g.Name)
		}
		o.pairs, o.looks = o.looks[0], nil
	}
	o.alike = true // a history begins with its base
	var names []string
	for _, file := range g.Grids {
		names = append(names, strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
	}
	x.gridName = cmp.Or(strings.Join(names, "+"), x.gridName)
	return nil
}

// needsWarmUpPair reports whether the first pair of each case is discarded. Servers that start anew for each trial gain nothing
// from it, and the random order keeps a cold machine from favouring a side. But a canary takes its size from that pair, and with
// a fixed number of pairs, none replaces a first one whose slices prove unfair.
func (x *Gated) needsWarmUpPair() bool {
	outlivesTrials := x.opts.blockPairs() > 1 || slices.ContainsFunc(x.arms, func(a *arm) bool { return a.Target.Running() })
	return outlivesTrials || x.opts.SlowBy > 0 || len(x.Spec.Looks) > 0 || x.opts.pairs > 0
}

// pairsOfTwoSystems is the fewest pairs of every case if base and head are different systems. The question is then where each is
// better, so the first regression must not end the measuring.
const pairsOfTwoSystems = 12

// loadGate reads the gate from a file, or the built-in one of that name. The default gate has none.
func loadGate(name string, now time.Time) (*gatefile.Gate, error) {
	if name == "" {
		return gatefile.Default(now)
	}
	return gatefile.Find(name, presets.GateNamed, now)
}

// applyRuleFlags overrides the gate's rules with the flags, fills in the defaults, and sets x.Pairs.
func (x *Gated) applyRuleFlags() (err error) {
	if len(x.opts.looks) > 0 {
		x.Spec.Looks = x.opts.looks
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
	if x.opts.NoLimits {
		x.Spec.Limits = nil
	}
	if first := x.Spec.FirstStop(); x.opts.pairs > 0 && x.opts.pairs < first {
		return cli.Usagef("give more --pairs, or an earlier first look with --looks",
			"--pairs %d: the gate's first look needs %d", x.opts.pairs, first)
	}
	if x.opts.within > 0 && (len(x.Spec.Looks) > 0 || x.opts.pairs > 0) {
		return cli.Usagef("leave out --looks, and looks or pairs in the gate's file; --budget limits the time", "--within cannot be used with fixed numbers of pairs")
	}
	x.Pairs = x.mostPairs()
	return nil
}

// mostPairs returns the number of pairs after which a case ends at the latest.
func (x *Experiment) mostPairs() int {
	if x.opts.within > 0 {
		return max(precision.MaxPairs, x.Spec.MaxPairs)
	}
	return cmp.Or(x.opts.pairs, x.Spec.MaxPairs)
}

// firstStop returns the number of pairs after which a sound case ends at the earliest.
func (x *Experiment) firstStop() int {
	if x.opts.within > 0 {
		return max(precision.FewestPairs, x.Spec.FirstStop())
	}
	return x.Spec.FirstStop()
}

// applyNoiseFloor makes the gate tolerate the noise in the file given by --noise-floor.
func (x *Gated) applyNoiseFloor() error {
	if len(x.Spec.NoiseFloor) > 0 {
		return cli.Usagef("leave --noise-floor out, or remove noise_floor from the gate's file",
			"--noise-floor: %s already has a noise_floor", x.gate.Name)
	}
	floor, err := gatefile.LoadNoiseFloor(x.opts.noiseFloor)
	if err != nil {
		return cli.Usagef("give the noise-floor.yml, or the session's directory, of a matrix aa",
			"--noise-floor: %w", err)
	}
	x.Spec.NoiseFloor = floor
	return nil
}

// fewestPairs returns the pairs that a case needs at least to pass.
func (x *Gated) fewestPairs() int {
	if len(x.Spec.Looks) > 0 {
		return x.Spec.FirstStop()
	}
	return x.firstStop() * x.opts.blockPairs()
}

// dropUnusedRules removes the waivers and limits for none of the cases that the flags have chosen. The gate would warn of them.
func (x *Gated) dropUnusedRules() {
	x.Spec.Waivers = slices.DeleteFunc(slices.Clone(x.Spec.Waivers), func(w verdict.Waiver) bool {
		return !slices.ContainsFunc(x.arms.reportedNames(), func(name string) bool { return w.Selects(name, x.arms.scouts()) })
	})
	x.Spec.Limits = slices.DeleteFunc(slices.Clone(x.Spec.Limits), func(l absolute.Limit) bool {
		used := slices.ContainsFunc(x.arms[0].cases(), func(c runrecord.Case) bool { return l.AppliesTo(&c) })
		if !used {
			x.Logf("the limit %s applies to none of the chosen cases", l.Text)
		}
		return !used
	})
}

// cases returns the cases of the arm, as its records will have them.
func (a *arm) cases() (cases []runrecord.Case) {
	for _, planned := range a.Grid.Cells {
		cases = append(cases, runrecord.Case{Key: planned.Key(), Case: planned.Case})
	}
	return cases
}

// checkPlan rejects an experiment that cannot succeed: there are too few pairs ever to detect a
// regression, or the directory already holds a session.
func (x *Gated) checkPlan() error {
	err := x.checkPairs()
	const tooFewPairs = "for which --looks has too few pairs" // which may have been chosen for fewer cases
	if err != nil && len(x.opts.looks) > 0 {
		err = cmp.Or(x.arms.dropScouts(tooFewPairs), x.checkPairs())
	}
	cases := x.arms[0].Grid.Cells
	endsInCostCases := !cases[0].Cost && cases[len(cases)-1].Cost
	if err != nil && endsInCostCases && x.hasDefaultGrids() {
		err = cmp.Or(x.arms.dropCostCases(tooFewPairs), x.checkPairs())
	}
	if err != nil {
		return err
	}
	if least := x.Estimate().TimeFor(x.fewestPairs()); x.opts.Budget > 0 && least > x.opts.Budget {
		x.Logf("budget %v may be too short: a pass takes at least %s", x.opts.Budget, cmd.About(least))
	}
	return x.checkDir()
}

func (x *Gated) checkPairs() error {
	if err := x.countTests(); err != nil {
		return cli.Usagef("choose other cases with --grid or --only, or other metrics in the gate's file", "%w", err)
	}
	if err := x.fitPlanToBlocks(); err != nil {
		return err
	}
	if err := x.Spec.CheckFeasible(x.tests); err != nil {
		return cli.Usagef("give the last look more pairs, or use fewer cases", "%w", err)
	}
	return nil
}

func (x *Experiment) checkDir() error {
	if x.opts.SessionDir == "" || x.opts.DryRun {
		return nil
	}
	return session.CheckVacant(x.opts.SessionDir)
}

// countTests sets x.tests. The gate makes one test per metric and case. The more tests, the more pairs it needs.
func (x *Gated) countTests() (err error) {
	x.noteKindsOfCases()
	x.tests, err = x.Spec.Tests(x.arms[0].cases())
	if x.arms.manyArms() {
		n := len(x.arms)
		x.tests *= n * (n - 1) // each arm is compared with every other one, in both directions
	}
	return err
}

// noteKindsOfCases tells the rules which cases are judged on their cost, and which are scouts. Without other cases, scouts are proved.
func (x *Gated) noteKindsOfCases() {
	x.Spec.Cost, x.Spec.Scouts = x.arms.costKeys(), x.arms.scouts()
	x.Spec.Scouting = x.Spec.Scouting && len(x.Spec.Scouts) < len(x.arms[0].Grid.Cells)
}

// onlyScouts reports whether the case gets one pair, unless it looks worse.
func (x *Experiment) onlyScouts(caseIndex int) bool {
	return x.Spec.Scouting && x.arms[0].Grid.Cells[caseIndex].Scout
}

// blockPairs returns the number of pairs for which the servers stay up.
func (o *Options) blockPairs() int { return max(1, o.KeepServer) }

// fitPlanToBlocks rounds the numbers of pairs up to whole blocks. A block counts as one pair in the tests, so a case may have
// more pairs, and the last look of a gate file is put off until there are enough blocks. x.tests must be set.
func (x *Gated) fitPlanToBlocks() (err error) {
	const mostBlocks = 20
	size := x.opts.blockPairs()
	if size == 1 {
		return nil
	}
	whole := func(pairs int) int { return (pairs + size - 1) / size * size }
	looks := slices.Clone(x.Spec.Looks)
	for i := range looks {
		looks[i] = whole(looks[i])
	}
	x.Spec.Looks = slices.Compact(looks)
	x.Spec.MaxPairs = min(max(whole(verdict.DefaultMaxPairs), mostBlocks*size), store.MaxTrials/size*size)
	last, blocks := &x.Spec.MaxPairs, x.Spec.MinPairs(x.tests)
	if n := len(x.Spec.Looks); n > 0 {
		last = &x.Spec.Looks[n-1]
	}
	if *last < blocks*size && len(x.opts.looks) > 0 || blocks*size > store.MaxTrials {
		return cli.Usagef(fmt.Sprintf("give --looks %d, or a smaller --keep-server", blocks*size),
			"too few server processes to find a regression: the last look needs %d of %d pairs each, but has %d",
			blocks, size, *last/size)
	}
	*last = max(*last, blocks*size)
	x.Spec, err = x.Spec.Resolve()
	x.Pairs = whole(x.mostPairs())
	return err
}

// setArms creates the arms from the flags.
func (x *Gated) setArms(flags []armFlags) error {
	for _, f := range flags {
		a, err := x.newArm(f, x.gridOf)
		if err != nil {
			return err
		}
		x.arms = append(x.arms, a)
	}
	if err := x.fitScoutsToRunningServers(); err != nil {
		return err
	}
	if err := x.arms.dropUnlikeCases(); err != nil {
		return err
	}
	if err := x.opts.CheckKeepServer(x.arms[0].Grid, x.arms.head().Grid); err != nil {
		return err
	}
	return x.arms.check(x.opts.alike)
}

func (x *Gated) fitScoutsToRunningServers() error {
	switch {
	case !slices.ContainsFunc(x.arms, func(a *arm) bool { return a.Target.Running() }):
		return nil
	case x.hasDefaultGrids() && x.gate.DefaultScouts:
		return x.arms.dropScouts("which a running server gets only from a gate file that names them")
	}
	return x.arms.changeCases(lengthenScouts)
}

// The default gate measures throughput with saturatingGrid, or with floodGrid if a latencydemo is too old for that.
const (
	saturatingGrid = "ci-saturate"
	floodGrid      = "ci-throughput"
)

// hasDefaultGrids reports whether the grids are those of the default gate, and not the user's choice.
func (x *Gated) hasDefaultGrids() bool {
	return x.gate.DefaultGrids && len(x.opts.grids) == 0 && slices.Contains(x.gate.Grids, saturatingGrid)
}

// useFloods replaces saturatingGrid by floodGrid in all arms.
func (x *Gated) useFloods() (err error) {
	x.gate.Grids[slices.Index(x.gate.Grids, saturatingGrid)] = floodGrid
	x.gate.Scouts = "" // most of them saturate
	for _, a := range x.arms {
		if a.fullGrid, err = x.gridOf(a); err != nil {
			return cmd.GridUsageError(fmt.Errorf("%s: %w", a.Name, err))
		}
		if err := a.setGrid(); err != nil {
			return err
		}
	}
	return x.arms.dropUnlikeCases()
}

// KeepOnlyCase reduces the experiment to the case with the given key. It gets at most so many pairs, or blocks of
// them if servers stay up.
func (x *Gated) KeepOnlyCase(key string, blocks int) error {
	if x.hasDefaultGrids() && casekey.ParseKey(key).Level("load") == workload.LoadFlood.String() {
		if err := x.useFloods(); err != nil { // the key comes from a comparison with an older commit
			return err
		}
	}
	if err := x.arms.fitAs(key); err != nil {
		return err
	}
	x.Pairs = blocks * x.opts.blockPairs()
	x.Spec.Looks, x.Spec.Early, x.Spec.MaxPairs = nil, 0, x.Pairs
	err := x.arms.each(func(a *arm) error { return a.keepOnlyCase(key) })
	if err == nil {
		x.noteKindsOfCases()
	}
	return err
}
