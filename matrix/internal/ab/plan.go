package ab

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
	"felix/presets"
)

// Configure returns the comparison that the flags describe, or the stored one for --resume.
func (o *Options) Configure(c *cmd.Console) (*engine.Draft, error) {
	arms, err := o.flagsOfArms()
	switch {
	case err != nil:
		return nil, err
	case o.Resume != "":
		return o.restoreGate(c, o.Resume, arms)
	}
	return o.plan(c, arms)
}

// NewDraft returns a new comparison without arms and rules.
func (o *Options) NewDraft() *engine.Draft {
	schedule := engine.Schedule{Within: o.Within, KeepServer: o.KeepServer, Seed: o.Seed, Cooldown: o.Cooldown, Sentinel: o.sentinel}
	return &engine.Draft{
		Comparison: engine.Comparison{Kind: o.kind, Canary: o.SlowBy, Schedule: schedule},
		Invocation: o.invocation(), Stored: o.NewSession(store.SessionKindAB, o.kind, o.kind), GridName: "gate", AllowUnequal: o.unequal,
	}
}

func (o *Options) invocation() engine.Invocation {
	return engine.Invocation{Budget: o.Budget, Timeout: o.Timeout, Calibrate: o.Calibrate, NoWait: o.NoWait, Verbose: o.Verbose, AllowUnknown: o.allowUnknown}
}

// planner drafts a comparison from a gate and the flags.
type planner struct {
	*engine.Draft
	*cmd.Console
	opts *Options
	gate *gate.File
	arms []ArmFlags

	saturate bool // the case of the flags; see Options.OwnCase
}

// plan returns a new comparison of the given arms.
func (o *Options) plan(c *cmd.Console, arms []ArmFlags) (*engine.Draft, error) {
	g, err := loadGate(o.gate, time.Now())
	if err != nil {
		return nil, cli.Usagef("see the example presets/gate.yml", "%w", err)
	}
	p := &planner{Draft: o.NewDraft(), Console: c, opts: o, gate: g, arms: arms}
	p.Bench, p.Budget, p.CoolAlone = cmp.Or(o.Bench, gate.BenchOwn), cmp.Or(o.Budget, g.Budget), !o.Flags.Changed("cooldown")
	p.chooseGrids()
	for _, step := range []func() error{p.setRules, p.setArms, p.noteMissingCommits, p.noteUncommitted, p.keepNamedCase, p.checkCanary, p.fitPercentiles} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if o.Bench == "" {
		if err := p.ChooseBench(); err != nil {
			return nil, err
		}
	}
	if len(o.Only) > 0 || len(o.grids) > 0 || o.hasOwnCase() || o.onlyCase != "" {
		p.dropUnusedRules()
	}
	if err := p.FitPairs(); err != nil {
		return nil, err
	}
	return p.Draft, o.CheckDir()
}

// loadGate reads the gate from a file, or the built-in one of that name. The default gate has none.
func loadGate(name string, now time.Time) (*gate.File, error) {
	if name == "" {
		return gate.DefaultFile(now)
	}
	return gate.FindFile(name, presets.GateNamed, now)
}

// measuresGrids reports whether every case gets the pairs of the gate, as in a history. Such a session is named after its grids, and
// its first one measures base against itself.
func (p *planner) measuresGrids() bool { return p.gate.Pairs > 0 && p.opts.Pairs == 0 }

// chooseGrids applies the flags to the grids of the gate.
func (p *planner) chooseGrids() {
	o, g, several := p.opts, p.gate, len(p.arms) > 2
	if o.hasOwnCase() || o.headSession != nil {
		g.Grids, g.CostGrids, g.Scouts, g.Long, g.Only = nil, nil, "", "", nil
	} else if len(o.grids) > 0 {
		g.UseGrids(o.grids)
	} else if (p.Canary > 0 || several) && g.DefaultGrids {
		g.CostGrids = nil // a canary costs the server nothing, and only two servers can run concurrently
	}
	if g.Spec.Scouting && !p.followsSuspicions() {
		g.Scouts = ""
	}
	g.Only = append(slices.Clone(g.Only), o.Only...)
	if p.measuresGrids() {
		var names []string
		for _, file := range g.Grids {
			names = append(names, strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
		}
		p.GridName = cmp.Or(strings.Join(names, "+"), p.GridName)
	}
	p.DefaultGrids = g.DefaultGrids && len(o.grids) == 0 && slices.Contains(g.Grids, saturatingGrid)
}

// followsSuspicions reports whether a case that looks worse gets more pairs than the others.
func (p *planner) followsSuspicions() bool {
	return p.Canary == 0 && len(p.arms) <= 2 && p.opts.Pairs == 0 && p.gate.Pairs == 0
}

// The grids with which the default gate measures throughput and latency.
const (
	saturatingGrid = "ci-saturate"
	latencyGrid    = "ci-latency"
)

// gridOf returns the cases of the arm: that of the flags, or else those of the gate.
func (p *planner) gridOf(g *gate.File, a *engine.Arm) (*grid.Grid, error) {
	if p.opts.hasOwnCase() {
		return p.opts.ShortCase(a, p.saturate, p.Spec.Limits)
	}
	// The cases of --repo keep their keys, by which gate files name them.
	usersServer := a.Commit == "" && (a.Target.Running() || a.Target.Serve != "")
	return g.Grid(func(name string) (*grid.Grid, error) {
		found, err := p.opts.FindCases(cmd.Cases{
			Target: a.Target, Set: a.Settings, Grid: name, Saturate: usersServer && cmd.IsBuiltIn(name),
			KeepFloods: true, // for the same reason, and so that arms of different systems get the same load
		})
		if err == nil && name == latencyGrid {
			shortenAll(found, p.Spec.Limits)
		}
		return found, err
	})
}

// setRules takes the rules of the gate, and overrides them with the flags.
func (p *planner) setRules() error {
	o, g := p.opts, p.gate
	p.Gate, p.Why, p.Omits, p.Spec = g.Name, g.Why, g.Omits, g.Spec
	p.Spec.ServerCPU, p.Spec.Accepted = o.FirstCaseFlag() != "", o.accept
	if o.noiseFloor != "" {
		if err := p.applyNoiseFloor(); err != nil {
			return err
		}
	}
	switch err := p.SetPairs(engine.WantedPairs{Fixed: o.Pairs, GateBlocks: g.Pairs, Looks: o.looks}, len(p.arms)); {
	case err != nil:
		return err
	case len(o.arms) > 2 && len(p.Spec.Waivers) > 0:
		return cli.Usagef("remove the waivers from the gate's file", "%s has waivers, which cannot be used with --arm for three or more variants", g.Name)
	case len(o.arms) > 2 && len(p.Spec.Limits) > 0:
		return cli.Usagef("remove the limits from the gate's file", "%s has limits, which cannot be used with --arm for three or more variants", g.Name)
	case o.NoLimits || p.Kind == gate.KindAA:
		p.Spec.Limits = nil
	}
	return nil
}

// applyNoiseFloor makes the gate tolerate the noise in the file given by --noise-floor.
func (p *planner) applyNoiseFloor() error {
	if len(p.Spec.NoiseFloor) > 0 {
		return cli.Usagef("leave --noise-floor out, or remove noise_floor from the gate's file",
			"--noise-floor: %s already has a noise_floor", p.Gate)
	}
	floor, err := gate.LoadNoiseFloor(p.opts.noiseFloor)
	if err != nil {
		return cli.Usagef("give the noise-floor.yml, or the session's directory, of a matrix aa",
			"--noise-floor: %w", err)
	}
	p.Spec.NoiseFloor = floor
	return nil
}

// setArms creates the arms from the flags.
func (p *planner) setArms() error {
	for _, f := range p.arms {
		a, err := p.opts.NewArm(f, func(a *engine.Arm) (*grid.Grid, error) { return p.gridOf(p.gate, a) })
		if err != nil {
			return err
		}
		p.Arms = append(p.Arms, a)
	}
	p.Arms.LabelVariables()
	if err := p.saturateUnlessAllCanFlood(); err != nil {
		return err
	}
	if err := p.fitScoutsToRunningServers(); err != nil {
		return err
	}
	if err := p.dropLongUnlessFollowed(); err != nil {
		return err
	}
	if err := p.Arms.DropUnlikeCases(); err != nil {
		return err
	}
	if err := p.opts.CheckKeepServer(p.Arms[0].Grid, p.Arms.Head().Grid); err != nil {
		return err
	}
	return p.Arms.Check(p.opts.alike || p.opts.headSession != nil || p.measuresGrids())
}

// saturateUnlessAllCanFlood gives the case of the flags a saturating load in place of a flood, if the arms have different systems or
// one has a server of the user's. Such a server may lack backpressure, and all arms need the same load.
func (p *planner) saturateUnlessAllCanFlood() error {
	mayNotFlood := func(a *engine.Arm) bool {
		return a.Target.Running() || a.Target.Serve != "" || a.Grid.Cells[0].Case.System != p.Arms[0].Grid.Cells[0].Case.System
	}
	if p.saturate = p.opts.hasOwnCase() && slices.ContainsFunc(p.Arms, mayNotFlood); !p.saturate {
		return nil
	}
	return p.Arms.Each(func(a *engine.Arm) (err error) {
		if a.FullGrid, err = p.gridOf(p.gate, a); err != nil {
			return cmd.GridUsageError(err)
		}
		return a.SetGrid()
	})
}

func (p *planner) dropLongUnlessFollowed() error {
	const needs = "two sides, no --canary and no fixed number of pairs"
	switch {
	case p.followsSuspicions():
		return nil
	case p.Arms[0].Grid.Cells[0].Long:
		return cli.Usagef("name other cases with --grid", "the long case needs "+needs)
	}
	return p.Arms.DropLong("which needs " + needs)
}

func (p *planner) fitScoutsToRunningServers() error {
	switch {
	case !slices.ContainsFunc(p.Arms, func(a *engine.Arm) bool { return a.Target.Running() }):
		return nil
	case p.DefaultGrids && p.gate.DefaultScouts:
		return p.Arms.DropScouts("which a running server gets only from a gate file that names them")
	}
	return p.Arms.ChangeCases(engine.LengthenScouts)
}

// keepNamedCase applies --case. Unlike --only, it can tell a case from one that has all its levels and more.
func (p *planner) keepNamedCase() error {
	name := p.opts.onlyCase
	if name == "" {
		return nil
	}
	keys := p.Arms.ReportedNames()
	plain := bycase.PlainNames(keys)
	for i, c := range p.Arms[0].Grid.Cells {
		if slices.Contains([]string{plain[keys[i]], keys[i], c.Name, p.Arms.CaseName(i), strings.TrimPrefix(c.Name, "scout=")}, name) {
			return p.Arms.ChangeCases(func(cases []workload.PlannedCase) []workload.PlannedCase { return cases[i : i+1] })
		}
	}
	return cli.Usagef("--dry-run without --case lists the cases", "--case %q: the gate has no such case", name)
}

// dropUnusedRules removes the waivers and limits for none of the cases that the flags have chosen. The gate would warn of them.
func (p *planner) dropUnusedRules() {
	p.Spec.Waivers = slices.DeleteFunc(slices.Clone(p.Spec.Waivers), func(w verdict.Waiver) bool {
		return !slices.ContainsFunc(p.Arms.ReportedNames(), func(name string) bool { return w.Selects(name, p.Arms.Scouts()) })
	})
	p.Spec.Limits = slices.DeleteFunc(slices.Clone(p.Spec.Limits), func(l absolute.Limit) bool {
		used := slices.ContainsFunc(p.Arms[0].Cases(), func(c runrecord.Case) bool { return l.AppliesTo(&c) })
		if !used {
			p.Logf("the limit %s applies to none of the chosen cases", l.Text)
		}
		return !used
	})
}

// CheckDir rejects a --session that holds a session already.
func (o *Options) CheckDir() error {
	if o.SessionDir == "" || o.DryRun {
		return nil
	}
	return session.CheckVacant(o.SessionDir)
}
