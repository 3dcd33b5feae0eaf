package ab

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/machine/sentinel"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// OpenSession makes a comparison ready for its first trial. It locks the session directory and the machine, then creates
// the session or, with --resume, reopens it. The caller must call release to unlock.
func (x *Experiment) OpenSession() (release func(), err error) {
	x.prepareSession()
	createOrReopen := x.createSession
	if x.resumed {
		createOrReopen = x.reopenSession
	}
	release, err = x.Open(!x.opts.NoWait, createOrReopen)
	x.began = time.Now().Add(-x.fittingTook) // fitting counts against --budget, but building does not
	return release, err
}

// prepareSession completes x.Session, and sets x.design, which chooses the order of the trials. It writes no files.
func (x *Experiment) prepareSession() {
	o, s := x.opts, x.Session
	if !x.resumed {
		s.Session = o.NewSession(store.SessionKindAB, o.kind, o.kind)
		if o.Bench == gate.BenchHead {
			s.Bench = &o.Bench
		}
	}
	s.ResumeCommand = "matrix " + o.kind + " --resume " + phrase.Shell(slices.Concat([]string{s.Dir}, x.mode.secretFlags())...)
	s.Arms, s.Stop, s.Say = x.arms.ofSession(), x.Stops, x.Log
	s.Timeout, s.Cooldown, s.CoolAlone = o.Timeout, o.Cooldown, o.coolAlone
	s.Env, s.Calibrate = sentinel.Env(o.sentinel), o.Calibrate
	x.design = &design.Pairs{
		Arms: s.Arms, Pairs: x.Pairs, First: o.firstPair, Seed: o.Seed, PerBlock: o.KeepServer, Scouting: x.Spec.Scouting, InTurns: x.runsInTurns,
	}
	x.mode.join()
}

// createSession prepares the arms of a new session, and writes ab.json and session.json.
func (x *Experiment) createSession() error {
	x.mode.writePlan(x.Stderr)
	root, err := filepath.Abs(x.Dir)
	if err := cmp.Or(session.CheckVacant(x.Dir), err); err != nil {
		return err
	}
	if err := (&builder{Experiment: x, root: root}).provide(); err != nil && session.DiskFull(err) { // a full disk is not the commit's fault
		return x.WithDiskHint(err)
	} else if err != nil {
		return UnmeasurableError{err}
	}
	if err := x.mode.planArms(); err != nil {
		return err
	}
	if err := x.mode.tryArms(); err != nil {
		return err
	}
	promiseDifference, err := x.checkPromises()
	if err != nil {
		return err
	}
	x.Description = x.newDescription(promiseDifference)
	x.SayWarnings()
	if err := x.Description.Write(x.Dir); err != nil {
		return err
	}
	x.Grid = cmd.SessionGrid(x.gridName, x.gate.Why, x.Arms)
	return x.Begin(x.arms.head().Build)
}

// reopenSession prepares a resumed session to continue.
func (x *Experiment) reopenSession() error {
	if err := x.mode.reopen(); err != nil {
		return err
	}
	x.EndedAt = nil
	return x.Note("resumed at " + time.Now().UTC().Format(time.RFC3339))
}

// runsInTurns reports whether the arms run concurrently in the case, and publish in turns. They do so where
// possible, because changes in the machine's speed then affect them alike.
func (x *Experiment) runsInTurns(caseIndex int) bool {
	// --canary derives a deliberate slowdown of head from base's first trial, which must finish first.
	slowdownUnknown := x.opts.SlowBy > 0 && x.arms.head().Flags[caseIndex] == nil
	if slowdownUnknown {
		return false
	}
	if obstacle := session.SliceObstacle(x.Done, caseIndex); obstacle != "" {
		line := x.arms.caseName(caseIndex) + " runs one trial after the other, so its pairs vary more: " + obstacle
		if !slices.Contains(x.Notes, line) {
			x.Log(line)
			x.FailOn(x.Note(line))
		}
		return false
	}
	return session.CanTakeTurns(x.Stops.Soft, x.Done, caseIndex, x.design.Arms...)
}

// UnmeasurableError indicates that an arm cannot be measured, for example because its commit does not build.
type UnmeasurableError struct{ error }

func (e UnmeasurableError) Unwrap() error { return e.error }

// loadPlans asks the arm's binaries for the effective settings of each case, and stores the answers in
// a.Plans. This catches unknown settings before the first trial.
func (x *Experiment) loadPlans(a *arm) error { return x.askForPlans(a, x.sayAndNote) }

func (x *Experiment) askForPlans(a *arm, say func(string)) error {
	fullArm := a.Arm // work on a copy with the full grid, because a.Grid may omit the broker settings
	fullArm.Grid = a.fullGrid
	if err := fullArm.DryRun(x.Stop.Soft); err != nil {
		return fmt.Errorf("%s: %w", a.Name, cmd.GridUsageError(err))
	}
	if a.Broker != nil {
		if err := x.PrepareBroker(x.Stop.Soft, &fullArm, x.opts.allowUnknown, say); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	a.Plans = fullArm.Plans
	a.Flags = make([][]string, len(a.Grid.Cells)) // extra flags per case; used only by --canary
	return nil
}

// checkPromises rejects an unfair comparison of arms that promise different delivery guarantees, as when only
// one arm writes messages to disk. With --unequal it describes the differences instead; "" means none.
func (x *Experiment) checkPromises() (difference string, err error) {
	promise := func(a *arm, caseIndex int) runrecord.SidePromise {
		plan := &a.Plans[caseIndex]
		return runrecord.SidePromise{Side: x.nameOf(a), System: plan.Case.System, Promise: plan.Promise}
	}
	var differences []string
	for _, a := range x.arms[1:] {
		for caseIndex := range a.Plans {
			if d := runrecord.PromiseDifference(promise(x.arms[0], caseIndex), promise(a, caseIndex)); d != "" {
				differences = append(differences, d)
				break // one case of each arm is enough
			}
		}
	}
	if len(differences) > 0 && !x.opts.unequal {
		const hint = "add --unequal to compare them all the same, or choose settings with equal guarantees"
		return "", cli.Usagef(hint, "unequal guarantees: %s", differences[0])
	}
	return strings.Join(differences, ". "), nil
}

// nameOf returns what the verdict calls the arm.
func (x *Experiment) nameOf(a *arm) string { return x.newDescription("").Sides().Arm(a.Name) }

// newDescription returns the contents of ab.json, from which the session can be resumed or judged again.
func (x *Experiment) newDescription(promiseDifference string) *gate.Experiment {
	description := &gate.Experiment{
		Kind:       x.opts.kind,
		Gate:       x.gate.Name,
		Spec:       x.Spec,
		Within:     x.opts.within,
		Seed:       x.opts.Seed,
		ArmFactors: x.arms.armFactors(),
		Canary:     x.opts.SlowBy,
		Bench:      x.opts.Bench,
		Unequal:    promiseDifference,
		Fitted:     x.fitted,
		RepeatArgs: x.opts.repeatArgs,

		RefusedScouts: x.refusedScouts,
		BenchInBase:   x.arms[0].source.BenchOf != nil,
		Unjudged:      x.bench.unjudged,

		Plan: &gate.Plan{
			Pairs:      x.Pairs,
			FirstPair:  x.opts.firstPair,
			AllPairs:   x.opts.pairs > 0,
			CooldownNs: int64(x.opts.Cooldown),
			CoolAlone:  x.opts.coolAlone,
			SentinelNs: int64(x.opts.sentinel),
			Why:        x.gate.Why,
		},
	}
	for _, a := range x.arms {
		description.Arms = append(description.Arms, x.storedArm(a))
	}
	x.mode.describe(description)
	return description
}
