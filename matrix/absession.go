package main

import (
	"fmt"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// prepareSession sets up the session, which runs the trials of all arms and records them in its directory. An arm is one of
// the compared builds with its settings, usually base or head. Nothing is written yet.
func (x *experiment) prepareSession() {
	var stored *runrecord.Session
	if x.resumed {
		stored = x.Session.Session
	} else {
		stored = x.opts.newSession(runrecord.SessionKindAB, x.opts.kind(), x.opts.kind())
		if x.opts.bench == gate.BenchHead {
			stored.Bench = &x.opts.bench
		}
	}
	x.Session = &session.Session{
		Session: stored, ResumeCommand: "matrix " + x.opts.kind() + " --resume " + phrase.Shell(stored.Dir),
		Stop: x.stop, Say: x.say, Started: x.showTrial, Ended: x.trialEnded,
		Model: x.model, Timeout: x.opts.timeout, Cooldown: x.opts.cooldown,
		Sentinel: x.opts.sentinel, Calibrate: x.opts.calibrate,
	}
	for _, a := range x.arms {
		x.Arms = append(x.Arms, &a.Arm)
	}
	x.design = &session.Pairs{Arms: x.Arms, Pairs: x.pairs, Seed: x.opts.seed, Before: x.checkBudget, After: x.pairEnded}
	x.design.InTurns = func(cell int) bool {
		// --canary slows head by a share of what the first trial shows. So the second trial cannot run at the same time.
		canaryUnknown := x.opts.slowBy > 0 && x.head().Flags[cell] == nil
		return !canaryUnknown && session.CanTakeTurns(x.stop.Soft, cell, x.Arms...)
	}
}

// openSession locks the session's directory and the machine. Then it creates the session, or reopens the one that --resume
// names.
func (x *experiment) openSession() (release func(), err error) {
	x.prepareSession()
	createOrReopen := x.createSession
	if x.resumed {
		createOrReopen = x.reopenSession
	}
	release, err = x.Open(!x.opts.noWait, createOrReopen)
	x.began = time.Now() // the budget does not include the builds
	return release, err
}

// unfitError says that an arm cannot be measured, for example because its commit does not build.
type unfitError struct{ error }

func (e unfitError) Unwrap() error { return e.error }

// createSession makes the binaries, asks them what they would run, and writes ab.json and session.json.
func (x *experiment) createSession() error {
	if x.usesGate() { // other commands describe their plan themselves
		x.writePlan(x.stderr)
	}
	if err := session.CheckVacant(x.Dir); err != nil {
		return err
	}
	if err := x.provideBinaries(); err != nil {
		if session.DiskFull(err) { // which says nothing about the commit
			return x.WithDiskHint(err)
		}
		return unfitError{err}
	}
	if session.SameAwake(x.Stop.Soft, x.Arms...) {
		for _, a := range x.arms { // ab.json holds the full grid, of which the trials of --bench head run a copy
			a.fullGrid.LetHalt()
		}
		x.sayAndNote("one arm is an older latencydemo, which cannot keep processors awake: " +
			"both arms let them halt, and latencies vary more")
	}
	for _, a := range x.arms {
		if err := x.askPlans(a); err != nil {
			return unfitError{err}
		}
	}
	difference, err := x.checkPromises()
	if err != nil {
		return err
	}
	x.SayWarnings()
	x.description = &gate.Experiment{
		Kind: x.opts.kind(), Gate: x.gate.Name, Spec: x.spec, Seed: x.opts.seed,
		ArmFactors: x.armFactors(), Canary: x.opts.slowBy, Bench: x.opts.bench, Unequal: difference,
		Plan: &gate.Plan{
			Pairs: x.pairs, CooldownNs: int64(x.opts.cooldown), SentinelNs: int64(x.opts.sentinel), Why: x.gate.Why,
		},
	}
	for _, a := range x.arms {
		x.description.Arms = append(x.description.Arms, x.storedArm(a))
	}
	if err := x.description.Write(x.Dir); err != nil {
		return err
	}
	x.Grid = sessionGrid("gate", x.gate.Why, x.Arms)
	return x.Begin(x.head().Build)
}

// askPlans asks the arm's binaries with which settings they would run each cell, and stores the answers in Plans. So an
// unknown setting is found before the first trial.
func (x *experiment) askPlans(a *arm) error {
	whole := a.Arm // a copy, because the arm's own grid may lack the settings of the broker
	whole.Grid = a.fullGrid
	if err := whole.Describe(x.Stop.Soft); err != nil {
		return fmt.Errorf("%s: %w", a.Name, gridUsageError(err))
	}
	if a.Broker != nil {
		if err := x.Prepare(x.Stop.Soft, &whole, x.opts.allowUnknown, x.sayAndNote); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	a.Plans = whole.Plans
	a.Flags = make([][]string, len(a.Grid.Cells)) // only a canary needs some
	return nil
}

// checkPromises refuses arms that promise different things for a message, for example that it is on disk. With --unequal they
// are allowed, and the result says how they differ. It is "" if they do not.
func (x *experiment) checkPromises() (difference string, err error) {
	var differences []string // one for each arm that differs from the first
	for _, a := range x.arms[1:] {
		for cell := range a.Plans {
			if d := runrecord.UnequalPromises(x.arms[0].promise(cell), a.promise(cell)); d != "" {
				differences = append(differences, d)
				break
			}
		}
	}
	if len(differences) > 0 && !x.opts.unequal {
		return "", cli.Usagef("add --unequal to compare them all the same, or choose settings with equal promises",
			"unequal promises: %s", differences[0])
	}
	return strings.Join(differences, ". "), nil
}

func (a *arm) promise(cell int) runrecord.SidePromise {
	plan := &a.Plans[cell]
	return runrecord.SidePromise{Side: a.Name, System: plan.Case.System, Text: plan.Promise.String()}
}
