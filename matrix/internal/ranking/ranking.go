// Package ranking implements matrix rank. Each server, or each level of --set, is an arm, and a pair, here called a round, has one
// trial of each. A server that fails is dropped, and the others go on.
package ranking

import (
	"errors"
	"fmt"
	"slices"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/ranks"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// ranking is the policy of matrix rank.
type ranking struct {
	x        *engine.Engine
	opts     *options
	searches *experiment.Searches // in a ranking by capacity
}

// Command runs matrix rank and returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o, err := parse(args)
	if err != nil {
		return 0, err
	}
	d, err := o.configure(c)
	if err != nil {
		return 0, err
	}
	r := &ranking{x: engine.New(c, d, secretArgs(d)), opts: o}
	r.completePlan()
	if !r.x.Experiment.Resumed {
		if err := r.checkNewRanking(); err != nil {
			return 0, err
		}
	}
	return o.Run(r.x, r, r.writePlan, r.report)
}

// checkNewRanking rejects a limit that does not fit the case, and a directory that holds a session.
func (r *ranking) checkNewRanking() error {
	var cases []runrecord.Case
	for _, a := range r.x.Arms {
		cases = append(cases, a.Cases()...)
	}
	if err := r.opts.limits.Check(cases...); err != nil {
		return err
	}
	for _, warning := range r.opts.limits.Shortages(cases...) {
		r.x.Logf("warning: %s", warning)
	}
	return r.opts.CheckDir()
}

// startsSlowly reports whether a server that the bench starts for the case stays up for the whole session. Otherwise it would be
// cold in every trial, and few trials would fit into the budget.
func startsSlowly(c *workload.Case) bool {
	return c.System.Traits().StartTimeout > 0 && session.CanKeepServer(c)
}

// completePlan adds what sets a ranking apart from other comparisons.
func (r *ranking) completePlan() {
	e := r.x.Experiment
	r.x.Admit, e.RecordGone, e.Continue = r.admit, true, nil
	e.Reload = func() error { return r.remaining().Each(r.planServer) } // a search needs the plan to read its records
	e.Say, r.x.Screen.Say, r.x.Screen.Unit = r.sayWrapped, r.sayWrapped, "round"
	r.x.Screen.Name = func(t session.Trial) string { return phrase.Either(r.x.ByCapacity, t.GridCase().Name, "the case") }
	for _, a := range r.x.Arms {
		if c := &a.Grid.Cells[0].Case; startsSlowly(c) {
			e.OneServer = true
			if !slices.Contains(e.Stored.KeptSystems, c.System) {
				e.Stored.KeptSystems = append(e.Stored.KeptSystems, c.System)
			}
		}
	}
	if r.scheduleRemaining(); r.x.ByCapacity {
		r.prepareSearches()
	}
}

// remaining returns the servers that have been neither dropped nor placed.
func (r *ranking) remaining() engine.Arms {
	return slices.DeleteFunc(slices.Clone(r.x.Arms), func(a *engine.Arm) bool { return r.x.Description != nil && !r.stored(a).GetsTrials() })
}

// scheduleRemaining takes all other servers out of the rounds.
func (r *ranking) scheduleRemaining() {
	if pairs := r.x.Experiment.Pairs; pairs != nil {
		pairs.Arms = r.remaining().OfSession()
	}
}

// report prints the ranking and returns the exit code.
func (r *ranking) report() (int, error) {
	if err := r.storeCapacities(); err != nil {
		return 0, err
	}
	if r.x.Experiment.OutOfTime {
		r.x.Log(r.x.Experiment.ResumeHint())
	}
	result := r.current()
	if err := cmd.WriteJSON(r.x.Dir(), gate.VerdictFile, result); err != nil {
		return 0, err
	}
	if err := r.opts.Print(r.x.Stdout, ranks.Document(result)); err != nil {
		return 0, err
	}
	r.x.Logf("to print the ranking again: analysis gate %s", r.x.Dir())
	return result.ExitCode(), nil
}

// current returns the ranking of the trials so far.
func (r *ranking) current() *rank.Ranking { return rank.Of(r.x.Description, r.x.Records()) }

// admit plans the case of each server and sends a message through it, unless this is a dry run. It drops the servers that fail.
func (r *ranking) admit(d *engine.Draft) error {
	var hint string
	var refusals []string
	for _, a := range d.Arms {
		a.OneProcess = a.Target.Running() || r.x.Experiment.KeepsServer(&a.Grid.Cells[0].Case)
		err := r.planServer(a)
		if err == nil && !r.opts.DryRun {
			err = r.x.Experiment.CheckServer(&a.Arm)
		}
		refusal, isRefusal := errors.AsType[*cli.UsageError](err)
		switch {
		case r.x.Interrupted():
			return r.x.Stops.Soft.Err()
		case isRefusal && !finding.CodeOf(err).IsBadSetup():
			hint = refusal.Hint
			refuse(d, a, reasonOf(refusal))
			refusals = append(refusals, fmt.Sprintf("%s comes last: %s (hint: %s)", a.Name, a.Dropped, hint))
		case err != nil:
			return err
		}
	}
	if err := checkAnyLeft(d, hint); err != nil { // it has the reasons
		return err
	}
	for _, text := range refusals {
		r.sayWrapped(text)
	}
	return nil
}

// planServer loads the plan of the server's case.
func (r *ranking) planServer(a *engine.Arm) error {
	err := r.x.LoadPlans(a)
	a.Flags = nil // they are by case, and a search adds cases
	return err
}

// reasonOf returns what latencydemo has said in refusing a server.
func reasonOf(err error) string {
	if refusal, ok := errors.AsType[session.RefusalError](err); ok {
		return refusal.Error()
	}
	return err.Error()
}

// stored returns the entry of the server in ab.json.
func (r *ranking) stored(a *engine.Arm) *gate.Arm {
	return &r.x.Description.Arms[slices.Index(r.x.Description.ArmNames(), a.Name)]
}
