package ab

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/lookup"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/settle"
)

// settling is the mode of matrix ab SESSION SESSION. The default gate judges, but package settle chooses the cases and their order.
type settling struct {
	*Gated
	thorough bool // go on after a regression
}

// settlingFlags are allowed with two sessions, beside resumeFlags and those of a server.
var settlingFlags = []string{
	"base", "head", "base-target", "head-target", "repo", "case", "within", "unequal", "noise-floor",
	"session", "label", "seed", "cooldown", "sentinel", "calibrate", "keep-server",
}

// findSessions sets o.baseSession and o.headSession if the two sides are sessions.
func (o *Options) findSessions() (err error) {
	finder := lookup.Finder{Root: o.Results, Kind: store.SessionKindGrid, Say: func(string, ...any) {}} // the plan names them
	o.baseSession, o.headSession, err = settle.Find(finder, o.Base, o.Head, phrase.Distinct([]string{"", o.Repo, o.Target.Dir()})...)
	if err != nil || o.headSession == nil {
		return err
	}
	if name := cmd.FirstDisallowedFlag(o.Flags, slices.Concat(settlingFlags, resumeFlags, deployment.FlagNames())); name != "" {
		return cli.Usagef("leave --"+name+" out", "--%s cannot be used with two sessions, which keep their cases and settings", name)
	}
	return o.checkSideTargets()
}

// settleSessions measures what the two sessions leave unclear, and returns the exit code.
func settleSessions(c *cmd.Console, o *Options) (int, error) {
	if !o.Flags.Changed("results") {
		o.Results = filepath.Join(o.headSession.Dir, "..") // where analysis compare looks for the pairs
	}
	q, err := settle.Ask(context.Background(), o.Results, o.baseSession, o.headSession)
	if err != nil {
		return 0, err
	}
	if len(q.Unclear.Keys) == 0 {
		return reportNothingUnclear(c.Stdout, q)
	}
	if o.Resume = o.earlierPairs(q.Unclear.Keys); o.Resume != "" {
		return compare(c, o)
	}
	arms, err := o.armsOfSessions(q.Unclear.Keys)
	if err != nil {
		return 0, err
	}
	x := newGated(c, o)
	o.alike = true
	if err := x.plan(arms); err != nil {
		return 0, err
	}
	x.Spec.AllowMissing = append(x.Spec.AllowMissing, string(runrecord.P99)) // the sessions' trials may be too short for it
	x.bench = benchChoice{unjudged: q.Unclear.AgainstPass()}                 // no --bench head, which would change the cases
	return x.settle()
}

func reportNothingUnclear(w io.Writer, q *settle.Question) (code int, err error) {
	screen := display.Screen{Headline: q.Conclusion, Reasons: []string{"nothing was measured: no case is left that pairs could settle"}}
	if q.Unclear.Worse {
		code = cmd.ExitFailed
	} else if why := q.Unclear.AgainstPass(); why != "" {
		code, screen.Reasons = cmd.ExitCannotJudge, append(screen.Reasons, why)
	}
	_, err = io.WriteString(w, screen.Text(true))
	return code, err
}

func (o *Options) settled() gate.Settled {
	return gate.Settled{Base: o.baseSession.SessionID, Head: o.headSession.SessionID}
}

// earlierPairs returns the directory of the session that the command continues, or "" if it needs a new one.
func (o *Options) earlierPairs(unclear []string) string {
	if cmd.FirstDisallowedFlag(o.Flags, resumeFlags) != "" {
		return ""
	}
	for _, s := range gate.Settlements(o.Results, o.baseSession, o.headSession) {
		planned := s.Session.Grid.Keys()
		lacksCase := slices.ContainsFunc(unclear, func(key string) bool { return !slices.Contains(planned, key) })
		lacksProgram := slices.ContainsFunc(s.Experiment.Arms, func(a gate.Arm) bool { return !exists(filepath.Join(s.Session.Dir, a.Binary)) })
		hasVerdict := exists(filepath.Join(s.Session.Dir, gate.VerdictFile)) // or else an error has ended it
		if *s.Experiment.Settles == o.settled() && hasVerdict && !lacksCase && !lacksProgram {
			return s.Session.Dir
		}
	}
	return ""
}

func (o *Options) armsOfSessions(unclear []string) ([]armFlags, error) {
	base, baseErr := settle.Read(o.baseSession, unclear)
	head, headErr := settle.Read(o.headSession, unclear)
	if err := cmp.Or(baseErr, headErr); err != nil {
		return nil, err
	}
	given := settle.Servers{Base: o.givenTarget(o.BaseTarget), Head: o.givenTarget(o.HeadTarget), Replace: o.hasSideTargets(), Repo: o.Repo}
	if err := settle.Restore(base, head, given); err != nil {
		return nil, err
	}
	o.Repo = head.Repo
	if !o.Flags.Changed("keep-server") && o.headSession.KeptSystems == nil {
		o.KeepServer = min(o.baseSession.KeepServer, o.headSession.KeepServer)
	}
	for _, g := range []*grid.Grid{base.Grid, head.Grid} {
		for i := range g.Cells {
			shorten(&g.Cells[i], nil)
		}
		g.Digest = grid.Digest(g.Cells)
	}
	return []armFlags{{name: pairing.Base, repeats: base}, {name: pairing.Head, repeats: head}}, nil
}

// settle runs a planned or a restored comparison of two sessions.
func (x *Gated) settle() (int, error) {
	o := x.opts
	mode := &settling{Gated: x, thorough: x.resumed || o.Budget > 0 || o.within > 0}
	x.mode, o.Budget, o.NoExplain = mode, cmp.Or(o.Budget, settle.DefaultBudget), !o.explain
	return x.follow(mode.report)
}

func (x *settling) describe(d *gate.Experiment) { d.Settles = new(x.opts.settled()) }

func (x *settling) reopen() error { return x.reopenPairs(func() bool { return false }) }

func (x *settling) writePlan(w io.Writer) {
	if o := x.opts; o.headSession != nil {
		fmt.Fprintf(w, "settles    what is unclear between %s\n           and %s, the most suspect case first\n", o.baseSession.Dir, o.headSession.Dir)
	}
	x.writePlannedGate(w)
	x.writeArms(w)
	x.writePlannedCases(w)
	x.writePlannedPairs(w)
	x.writeEnding(w)
}

func (x *settling) join() {
	x.Started = func(t session.Trial) { x.showTrial(t, max(0, x.opts.Budget-time.Since(x.began))) }
	x.Ended = func(trial session.Done) {
		x.trialEnded(trial, x.Log)
		if side := x.arms[slices.Index(x.Arms, trial.Arm)].repeats; side != nil {
			x.FailOn(side.Check(trial.Record))
		}
	}
	x.design.Only = []int{0}
	x.design.After = func(int) bool {
		next := x.nextCase()
		x.design.Only, x.design.Pairs = []int{next}, store.MaxTrials
		return next >= 0
	}
}

// nextCase returns the index of the case that gets the next pair, or -1.
func (x *settling) nextCase() int {
	planned, block := x.arms[0].Grid.Cells, x.opts.blockPairs()
	for i := range planned {
		if justWarmed := x.opts.firstPair == warmUpPair && x.design.OpenPair(i) == warmUpPair+1; justWarmed {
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
	for i, name := range x.arms.reportedNames() {
		isOpen := func(r verdict.MetricResult) bool {
			return r.Case == name && r.N < x.Spec.MaxPairs && r.Outcome == verdict.Inconclusive
		}
		cases = append(cases, settle.Case{
			Pairs:    max(0, x.design.OpenPair(i)-1) / block,
			PairTime: x.Estimate().pairTime(i) * time.Duration(block),
			Main:     mainResult(v.Metrics, name, &planned[i]),
			Wanted:   slices.Contains(wanted, name) || slices.ContainsFunc(v.Metrics, isOpen), // a gate that has failed wants nothing
		})
	}
	return settle.Next(cases, settle.Clock{Used: time.Since(x.began), Budget: x.opts.Budget}, x.thorough)
}

// mainResult returns the result for the main metric of the named case, or nil.
func mainResult(results []verdict.MetricResult, name string, planned *workload.PlannedCase) *verdict.MetricResult {
	main := (&runrecord.Case{Case: planned.Case}).ComparedMetrics()[0]
	if i := slices.IndexFunc(results, func(r verdict.MetricResult) bool { return r.Case == name && r.Metric == main }); i >= 0 {
		return &results[i]
	}
	return nil
}

func (x *settling) report() (int, error) {
	code, err := x.Gated.report()
	if o := x.opts; err == nil && o.headSession != nil {
		command := []string{"analysis", "compare", o.baseSession.Dir, o.headSession.Dir}
		if dir := filepath.Join(x.Dir, ".."); dir != filepath.Join(o.headSession.Dir, "..") {
			command = append(command, "--results", dir)
		}
		x.Log("to see all cases, with these pairs: " + phrase.Shell(command...))
	}
	return code, err
}
