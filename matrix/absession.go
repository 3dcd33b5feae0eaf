package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/session/design"
)

// openSession makes an A/B comparison ready for its first trial. It locks the session directory and the
// machine, then creates the session or, with --resume, reopens it. The caller must call release to unlock.
//
// A session runs trials and records them in its directory. It measures every arm on every cell. An arm is a
// compared build with its settings, usually base or head. A cell is a benchmark case.
func (x *experiment) openSession() (release func(), err error) {
	x.prepareSession()
	createOrReopen := x.createSession
	if x.resumed {
		createOrReopen = x.reopenSession
	}
	waitForLock := !x.opts.noWait
	release, err = x.Open(waitForLock, createOrReopen)
	x.began = time.Now() // build time does not count against --budget
	return release, err
}

// prepareSession sets x.Session, and x.design, which chooses the order of the trials. It writes no files.
func (x *experiment) prepareSession() {
	info := x.sessionInfo()
	x.Session = &session.Session{
		Session:       info,
		ResumeCommand: "matrix " + x.opts.kind() + " --resume " + phrase.Shell(slices.Concat([]string{info.Dir}, x.secretFlags())...),
		Stop:          x.stop,
		Say:           x.say,
		Model:         x.model,
		Timeout:       x.opts.timeout,
		Cooldown:      x.opts.cooldown,
		Sentinel:      x.opts.sentinel,
		Calibrate:     x.opts.calibrate,
		Started:       x.showTrial,
		Ended:         x.trialEnded,
	}
	for _, a := range x.arms {
		x.Session.Arms = append(x.Session.Arms, &a.Arm)
	}
	x.design = &design.Pairs{
		Arms:    x.Session.Arms,
		Pairs:   x.pairs,
		Seed:    x.opts.seed,
		InTurns: x.runsInTurns,
		Before:  x.checkBudget,
		After:   x.pairEnded,
	}
}

// sessionInfo returns the contents of session.json: as read by --resume, or else those of a new session.
func (x *experiment) sessionInfo() *runrecord.Session {
	if x.resumed {
		return x.Session.Session
	}
	command := x.opts.kind()
	info := x.opts.newSession(runrecord.SessionKindAB, command, command)
	if x.opts.bench == gate.BenchHead {
		info.Bench = &x.opts.bench
	}
	return info
}

// runsInTurns reports whether the arms run concurrently in the cell, and publish in turns. They do so where
// possible, because changes in the machine's speed then affect them alike.
func (x *experiment) runsInTurns(cell int) bool {
	// --canary derives a deliberate slowdown of head from base's first trial, which must finish first.
	slowdownUnknown := x.opts.slowBy > 0 && x.head().Flags[cell] == nil
	if slowdownUnknown {
		return false
	}
	return session.CanTakeTurns(x.stop.Soft, cell, x.Arms...)
}

// createSession prepares the arms of a new session, and writes ab.json and session.json.
func (x *experiment) createSession() error {
	if x.usesGate() { // otherwise the calling command prints its own plan
		x.writePlan(x.stderr)
	}
	if err := session.CheckVacant(x.Dir); err != nil {
		return err
	}
	if err := x.prepareArms(); err != nil {
		return err
	}
	promiseDifference, err := x.checkPromises()
	if err != nil {
		return err
	}
	x.SayWarnings()
	x.description = x.newDescription(promiseDifference)
	if err := x.description.Write(x.Dir); err != nil {
		return err
	}
	x.Grid = sessionGrid("gate", x.gate.Why, x.Arms)
	return x.Begin(x.head().Build)
}

// unmeasurableError indicates that an arm cannot be measured, for example because its commit does not build.
type unmeasurableError struct{ error }

func (e unmeasurableError) Unwrap() error { return e.error }

// prepareArms builds the binaries and checks that they support the settings.
func (x *experiment) prepareArms() error {
	if err := x.provideBinaries(); err != nil {
		if session.DiskFull(err) { // a full disk is not the commit's fault
			return x.WithDiskHint(err)
		}
		return unmeasurableError{err}
	}
	x.equaliseAwake()
	for _, a := range x.arms {
		if err := x.loadPlans(a); err != nil {
			return unmeasurableError{err}
		}
	}
	return nil
}

// equaliseAwake lets idle processors halt in all arms if one arm is too old to keep them awake. That arm
// would otherwise look slower.
func (x *experiment) equaliseAwake() {
	if changed := session.EqualiseAwake(x.Stop.Soft, x.Arms...); !changed {
		return
	}
	// EqualiseAwake changed only a.Grid, which may be a copy of a.fullGrid, the grid that is saved in ab.json.
	for _, a := range x.arms {
		a.fullGrid.DisableAwake()
	}
	x.sayAndNote("one arm is an older latencydemo, which cannot keep processors awake: " +
		"both arms let them halt, and latencies vary more")
}

// loadPlans asks the arm's binaries for the effective settings of each cell, and stores the answers in
// a.Plans. This catches unknown settings before the first trial.
func (x *experiment) loadPlans(a *arm) error {
	fullArm := a.Arm // work on a copy with the full grid, because a.Grid may omit the broker settings
	fullArm.Grid = a.fullGrid
	if err := fullArm.DryRun(x.Stop.Soft); err != nil {
		return fmt.Errorf("%s: %w", a.Name, gridUsageError(err))
	}
	if a.Broker != nil {
		if err := x.PrepareBroker(x.Stop.Soft, &fullArm, x.opts.allowUnknown, x.sayAndNote); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	a.Plans = fullArm.Plans
	a.Flags = make([][]string, len(a.Grid.Cells)) // extra flags per cell; used only by --canary
	return nil
}

// checkPromises rejects an unfair comparison of arms that promise different delivery guarantees, as when only
// one arm writes messages to disk. With --unequal it describes the differences instead; "" means none.
func (x *experiment) checkPromises() (difference string, err error) {
	var differences []string
	for _, a := range x.arms[1:] {
		if d := firstPromiseDifference(x.arms[0], a); d != "" {
			differences = append(differences, d)
		}
	}
	if len(differences) > 0 && !x.opts.unequal {
		const hint = "add --unequal to compare them all the same, or choose settings with equal promises"
		return "", cli.Usagef(hint, "unequal promises: %s", differences[0])
	}
	return strings.Join(differences, ". "), nil
}

// firstPromiseDifference describes the first cell in which the arms' guarantees differ, or returns "".
func firstPromiseDifference(base, other *arm) string {
	for cell := range other.Plans {
		if d := runrecord.PromiseDifference(base.promise(cell), other.promise(cell)); d != "" {
			return d
		}
	}
	return ""
}

// promise returns the arm's delivery guarantee in the given cell.
func (a *arm) promise(cell int) runrecord.SidePromise {
	plan := &a.Plans[cell]
	return runrecord.SidePromise{Side: a.Name, System: plan.Case.System, Text: plan.Promise.String()}
}

// newDescription returns the contents of ab.json, from which the session can be resumed or judged again.
func (x *experiment) newDescription(promiseDifference string) *gate.Experiment {
	description := &gate.Experiment{
		Kind:       x.opts.kind(),
		Gate:       x.gate.Name,
		Spec:       x.spec,
		Seed:       x.opts.seed,
		ArmFactors: x.armFactors(),
		Canary:     x.opts.slowBy,
		Bench:      x.opts.bench,
		Unequal:    promiseDifference,
		Plan: &gate.Plan{
			Pairs:      x.pairs,
			CooldownNs: int64(x.opts.cooldown),
			SentinelNs: int64(x.opts.sentinel),
			Why:        x.gate.Why,
		},
	}
	for _, a := range x.arms {
		description.Arms = append(description.Arms, x.storedArm(a))
	}
	return description
}
