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

// prepareSession connects an A/B comparison to a session.Session, which runs the trials and records them in a directory. The
// session measures each arm (a compared build with its settings, usually base or head) on each cell (benchmark case).
// prepareSession writes no files.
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
	// Where possible, the arms run concurrently and publish in turns, so that changes in machine speed affect them alike.
	x.design.InTurns = func(cell int) bool {
		// --canary derives a deliberate slowdown of head from base's first trial, so that trial must finish first.
		slowdownUnknown := x.opts.slowBy > 0 && x.head().Flags[cell] == nil
		return !slowdownUnknown && session.CanTakeTurns(x.stop.Soft, cell, x.Arms...)
	}
}

// openSession locks the session directory and the machine, then creates the session or, with --resume, reopens it. The caller
// must call release to unlock.
func (x *experiment) openSession() (release func(), err error) {
	x.prepareSession()
	createOrReopen := x.createSession
	if x.resumed {
		createOrReopen = x.reopenSession
	}
	release, err = x.Open(!x.opts.noWait, createOrReopen)
	x.began = time.Now() // build time does not count against --budget
	return release, err
}

// unmeasurableError indicates that an arm cannot be measured, for example because its commit does not build.
type unmeasurableError struct{ error }

func (e unmeasurableError) Unwrap() error { return e.error }

// createSession builds the binaries, checks that they support the settings, and writes ab.json and session.json.
func (x *experiment) createSession() error {
	if x.usesGate() { // matrix bisect and matrix reproduce print their own plans
		x.writePlan(x.stderr)
	}
	if err := session.CheckVacant(x.Dir); err != nil {
		return err
	}
	if err := x.provideBinaries(); err != nil {
		if session.DiskFull(err) { // a full disk is not the commit's fault
			return x.WithDiskHint(err)
		}
		return unmeasurableError{err}
	}
	if changed := session.SameAwake(x.Stop.Soft, x.Arms...); changed {
		// SameAwake changed the grids that are run. With --bench head these are copies, so also change the originals,
		// which are saved in ab.json.
		for _, a := range x.arms {
			a.fullGrid.DisableAwake()
		}
		x.sayAndNote("one arm is an older latencydemo, which cannot keep processors awake: " +
			"both arms let them halt, and latencies vary more")
	}
	for _, a := range x.arms {
		if err := x.loadPlans(a); err != nil {
			return unmeasurableError{err}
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

// loadPlans asks the arm's binaries for the effective settings of each cell, and stores the answers in a.Plans. This catches
// unknown settings before the first trial.
func (x *experiment) loadPlans(a *arm) error {
	fullArm := a.Arm // work on a copy with the full grid, because a.Grid may omit the broker settings
	fullArm.Grid = a.fullGrid
	if err := fullArm.Describe(x.Stop.Soft); err != nil {
		return fmt.Errorf("%s: %w", a.Name, gridUsageError(err))
	}
	if a.Broker != nil {
		if err := x.Prepare(x.Stop.Soft, &fullArm, x.opts.allowUnknown, x.sayAndNote); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	a.Plans = fullArm.Plans
	a.Flags = make([][]string, len(a.Grid.Cells)) // extra flags per cell; used only by --canary
	return nil
}

// checkPromises rejects an unfair comparison of arms with different delivery guarantees, for example if only one arm writes
// messages to disk. With --unequal it returns a description of the differences instead, or "" if there are none.
func (x *experiment) checkPromises() (difference string, err error) {
	var differences []string // one for each arm that differs from the first
	for _, a := range x.arms[1:] {
		for cell := range a.Plans {
			if d := runrecord.PromiseDifference(x.arms[0].promise(cell), a.promise(cell)); d != "" {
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

// promise returns the arm's delivery guarantee in the given cell.
func (a *arm) promise(cell int) runrecord.SidePromise {
	plan := &a.Plans[cell]
	return runrecord.SidePromise{Side: a.Name, System: plan.Case.System, Text: plan.Promise.String()}
}
