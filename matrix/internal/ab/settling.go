package ab

import (
	"cmp"
	"context"
	"io"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
	"felix/matrix/internal/settle"
)

// settlingFlags are allowed with two sessions, beside ResumeFlags and those of a server.
var settlingFlags = []string{
	"base", "head", "base-target", "head-target", "repo", "case", "within", "unequal", "noise-floor",
	"session", "label", "seed", "cooldown", "sentinel", "calibrate", "keep-server",
}

// findSessions sets o.baseSession and o.headSession if the two sides are sessions, and takes the defaults of flags from them.
func (o *Options) findSessions() (err error) {
	finder := lookup.Finder{Root: o.Results, Kind: store.SessionKindGrid, Say: func(string, ...any) {}} // the plan names them
	o.baseSession, o.headSession, err = settle.Find(finder, o.Base, o.Head, phrase.Distinct([]string{"", o.Repo, o.Target.Dir()})...)
	if err != nil || o.headSession == nil {
		return err
	}
	o.TakeCommands()
	if name := cmd.FirstDisallowedFlag(o.Flags, slices.Concat(settlingFlags, ResumeFlags, deployment.FlagNames())); name != "" {
		return cli.Usagef("leave --"+name+" out", "--%s cannot be used with two sessions, which keep their cases and settings", name)
	}
	if !o.Flags.Changed("results") {
		o.Results = filepath.Join(o.headSession.Dir, "..") // where analysis compare looks for the pairs
	}
	if !o.Flags.Changed("keep-server") && o.headSession.KeptSystems == nil {
		o.KeepServer = min(o.baseSession.KeepServer, o.headSession.KeepServer)
	}
	return o.checkSideTargets()
}

// settleSessions measures what the two sessions leave unclear, and returns the exit code.
func settleSessions(c *cmd.Console, o *Options) (int, error) {
	q, err := settle.Ask(context.Background(), o.Results, o.baseSession, o.headSession)
	if err != nil {
		return 0, err
	}
	if len(q.Unclear.Keys) == 0 {
		return reportNothingUnclear(c.Stdout, q)
	}
	if dir := o.earlierPairs(q.Unclear.Keys); dir != "" {
		d, err := o.restoreGate(c, dir, nil)
		if err != nil {
			return 0, err
		}
		return o.settle(c, d, nil)
	}
	arms, err := o.armsOfSessions(q.Unclear.Keys)
	if err != nil {
		return 0, err
	}
	d, err := o.plan(c, arms)
	if err != nil {
		return 0, err
	}
	d.Spec.AllowMissing = append(d.Spec.AllowMissing, string(runrecord.P99)) // the sessions' trials may be too short for it
	d.MayFallBack = false                                                    // which would change the cases
	d.Settles, d.Unjudged = new(o.settled()), q.Unclear.AgainstPass()
	return o.settle(c, d, arms)
}

func reportNothingUnclear(w io.Writer, q *settle.Question) (code int, err error) {
	reasons := doc.List{"nothing was measured: no case is left that pairs could settle"}
	if q.Unclear.Worse {
		code = cmd.ExitFailed
	} else if why := q.Unclear.AgainstPass(); why != "" {
		code, reasons = cmd.ExitCannotJudge, append(reasons, why)
	}
	_, err = io.WriteString(w, doc.Document{doc.Headline{Text: q.Conclusion}, reasons}.Text(true))
	return code, err
}

func (o *Options) settled() gate.Settled {
	return gate.Settled{Base: o.baseSession.SessionID, Head: o.headSession.SessionID}
}

// earlierPairs returns the directory of the session that the command continues, or "" if it needs a new one.
func (o *Options) earlierPairs(unclear []string) string {
	if cmd.FirstDisallowedFlag(o.Flags, ResumeFlags) != "" {
		return ""
	}
	for _, s := range gate.Settlements(o.Results, o.baseSession, o.headSession) {
		planned := s.Session.Grid.Keys()
		lacksCase := slices.ContainsFunc(unclear, func(key string) bool { return !slices.Contains(planned, key) })
		lacksProgram := slices.ContainsFunc(s.Experiment.Arms, func(a gate.Arm) bool { return !Exists(filepath.Join(s.Session.Dir, a.Binary)) })
		hasVerdict := Exists(filepath.Join(s.Session.Dir, gate.VerdictFile)) // or else an error has ended it
		if *s.Experiment.Settles == o.settled() && hasVerdict && !lacksCase && !lacksProgram {
			return s.Session.Dir
		}
	}
	return ""
}

func (o *Options) armsOfSessions(unclear []string) ([]ArmFlags, error) {
	base, baseErr := settle.Read(o.baseSession, unclear)
	head, headErr := settle.Read(o.headSession, unclear)
	if err := cmp.Or(baseErr, headErr); err != nil {
		return nil, err
	}
	given := settle.Servers{Base: o.GivenTarget(o.BaseTarget), Head: o.GivenTarget(o.HeadTarget), Replace: o.hasSideTargets(), Repo: o.Repo}
	if err := settle.Restore(base, head, given); err != nil {
		return nil, err
	}
	if err := o.CheckCommands("session "+o.headSession.Dir, slices.Concat(base.Grid.Cells, head.Grid.Cells)); err != nil {
		return nil, err
	}
	for _, g := range []*grid.Grid{base.Grid, head.Grid} {
		for i := range g.Cells {
			shorten(&g.Cells[i], nil)
		}
		g.Digest = grid.Digest(g.Cells)
	}
	return []ArmFlags{{Name: pairing.Base, repeats: base}, {Name: pairing.Head, repeats: head}}, nil
}

// settle runs a comparison of two sessions. The default gate judges, but package settle chooses the cases and their order. arms is
// nil for a restored comparison.
func (o *Options) settle(c *cmd.Console, d *engine.Draft, arms []ArmFlags) (int, error) {
	thorough := d.Resumes != nil || d.Budget > 0 || d.Within > 0
	d.Budget = cmp.Or(d.Budget, settle.DefaultBudget)
	g := newGated(c, o, d)
	return o.Run(g.x, &settling{x: g.x, arms: arms, thorough: thorough}, g.writeSettlingPlan, g.reportSettling)
}

// settling is the policy of a comparison of two sessions.
type settling struct {
	x        *engine.Engine
	arms     []ArmFlags // nil for a restored comparison
	thorough bool
}

func (s *settling) Decide(e *experiment.Experiment) (experiment.Decision, error) {
	for _, trial := range e.Done() {
		if s.arms != nil {
			if err := s.arms[slices.Index(e.Arms, trial.Arm)].repeats.Check(trial.Record); err != nil {
				return experiment.Decision{}, err
			}
		}
	}
	next := 0
	if e.Pairs.Complete(e.Done()) > 0 {
		next = nextCase(s.x, s.thorough)
	}
	d := s.x.NextPairs([]int{next}, store.MaxTrials)
	d.Loads = s.x.Loads(func(int, string) bool { return true })
	return d, nil
}

func (s *settling) Rest(*experiment.Experiment) time.Duration { return 0 }

// nextCase returns the index of the case that gets the next pair, or -1. If thorough, it goes on after a regression.
func nextCase(x *engine.Engine, thorough bool) int {
	planned, block := x.Arms[0].Grid.Cells, x.BlockPairs()
	for i := range planned {
		if justWarmed := x.FirstPair == experiment.WarmUpPair && x.LatestPair(i) == experiment.WarmUpPair; justWarmed {
			return i
		}
	}
	result, wanted, rest := gate.Decide(x.Description, x.Spec, x.Records())
	v, _ := gate.BaseAndHead(result)
	if len(wanted) == 0 && (v.Faults.BlameHead() || v.Outcome == verdict.CannotJudge || len(v.Metrics) == 0) {
		return -1
	}
	if rest != nil {
		wanted = slices.Concat(wanted, rest.Cases)
	}
	var cases []settle.Case
	for i, name := range x.Arms.ReportedNames() {
		isOpen := func(r verdict.MetricResult) bool {
			return r.Case == name && r.Pairs < x.Spec.MaxPairs && r.Outcome == verdict.Inconclusive
		}
		cases = append(cases, settle.Case{
			Pairs:    max(0, x.LatestPair(i)) / block,
			PairTime: x.Experiment.PairTime(i) * time.Duration(block),
			Main:     mainResult(v.Metrics, name, &planned[i]),
			Wanted:   slices.Contains(wanted, name) || slices.ContainsFunc(v.Metrics, isOpen), // a gate that has failed wants nothing
		})
	}
	return settle.Next(cases, settle.Clock{Used: x.Experiment.Used(), Budget: x.Experiment.Budget}, thorough)
}

// mainResult returns the result for the main metric of the named case, or nil.
func mainResult(results []verdict.MetricResult, name string, planned *workload.PlannedCase) *verdict.MetricResult {
	main := (&runrecord.Case{Case: planned.Case}).ComparedMetrics()[0]
	if i := slices.IndexFunc(results, func(r verdict.MetricResult) bool { return r.Case == name && r.Metric == main }); i >= 0 {
		return &results[i]
	}
	return nil
}

func (g *gated) writeSettlingPlan(p watch.Plan) {
	if o := g.opts; o.headSession != nil {
		p.Line("settles", "what is unclear between %s and %s, the most suspect case first", o.baseSession.Dir, o.headSession.Dir)
	}
	g.writePlan(p)
}

func (g *gated) reportSettling() (int, error) {
	code, err := g.report()
	if o := g.opts; err == nil && o.headSession != nil {
		command := []string{"analysis", "compare", o.baseSession.Dir, o.headSession.Dir}
		if dir := filepath.Join(g.x.Dir(), ".."); dir != filepath.Join(o.headSession.Dir, "..") {
			command = append(command, "--results", dir)
		}
		g.x.Log("to see all cases, with these pairs: " + phrase.Shell(command...))
	}
	return code, err
}
