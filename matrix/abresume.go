package main

import (
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/presets"
)

// Hints for the errors of --resume.
const (
	hintFindSession = "find the session with matrix sessions list, or leave --resume out to start a new one"
	hintStartAnew   = "start a new session"
)

// resumeAB restores an interrupted A/B comparison from the directory given by --resume.
//
// The file ab.json in that directory lists the arms, which are the compared builds with their settings,
// and the gate, which is the set of pass/fail rules. The recorded trials are read later, by reopenSession.
func resumeAB(c *console, o *abOptions) (*experiment, error) {
	s, err := runrecord.ReadSession(o.resume)
	if err != nil {
		return nil, cli.Usagef(hintFindSession, "--resume: %w", err)
	}
	stored, err := readResumable(o)
	if err != nil {
		return nil, err
	}
	o.restore(s.Dir, stored)
	x := &experiment{
		Session:     &session.Session{Session: s},
		console:     c,
		opts:        o,
		gate:        &gate.Gate{Name: stored.Gate, Why: stored.Plan.Why, Spec: stored.Spec},
		spec:        stored.Spec,
		pairs:       stored.Plan.Pairs,
		model:       presets.Model(),
		description: stored,
		resumed:     true,
	}
	if len(x.spec.Waivers) > 0 {
		// A waiver accepts a known regression for a limited time. It may have expired by now.
		x.spec.Now = time.Now()
	}
	for i := range stored.Arms {
		a, err := restoreArm(s.Dir, &stored.Arms[i], stored.Bench)
		if err != nil {
			return nil, err
		}
		x.arms = append(x.arms, a)
	}
	if err := x.countTests(); err != nil {
		return nil, cli.Usagef(hintStartAnew, "--resume: %w", err)
	}
	return x, nil
}

// readResumable reads ab.json, and checks that the running command can continue what it describes.
func readResumable(o *abOptions) (*gate.Experiment, error) {
	stored, err := gate.ReadExperiment(o.resume)
	if err != nil {
		return nil, cli.Usagef(hintFindSession, "--resume: %w", err)
	}
	if stored.Plan == nil || len(stored.Arms) < 2 {
		return nil, cli.Usagef(hintStartAnew,
			"--resume %s: an older version of matrix began this session, and it cannot be resumed", o.resume)
	}
	begunAsAA := stored.Kind == gate.KindAA
	if o.aa != begunAsAA {
		return nil, cli.Usagef("run matrix "+stored.Kind+" --resume "+o.resume,
			"--resume %s: this is a session of matrix %s", o.resume, stored.Kind)
	}
	return stored, nil
}

// restore sets the options to the values with which the session in dir began.
func (o *abOptions) restore(dir string, stored *gate.Experiment) {
	o.sessionDir = dir
	o.seed = stored.Seed
	o.bench = stored.Bench
	o.slowBy = stored.Canary
	o.cooldown = time.Duration(stored.Plan.CooldownNs)
	o.sentinel = time.Duration(stored.Plan.SentinelNs)
}

// reopenSession loads the trials recorded so far and prepares the session to continue.
func (x *experiment) reopenSession() error {
	if err := x.Resume(x.description.Superseded); err != nil {
		return err
	}
	for _, a := range x.arms {
		if err := x.loadPlans(a); err != nil {
			return err
		}
	}
	if x.usesGate() { // otherwise the calling command prints its own plan
		x.writePlan(x.stderr)
	}
	if err := x.supersedeIncompletePairs(); err != nil {
		return err
	}
	// The slowdown that --canary applies to head is not saved. Recompute it from the first pair.
	for _, trial := range x.Done {
		if err := x.slowHead(trial); err != nil {
			return err
		}
	}
	x.EndedAt = nil
	return x.Note("resumed at " + time.Now().UTC().Format(time.RFC3339))
}

// supersedeIncompletePairs makes interrupted pairs run again in full. A pair is one trial of each arm, and
// its trials must run back to back. The old trials stay on disk, but no longer count.
func (x *experiment) supersedeIncompletePairs() error {
	incomplete := x.design.OfIncompletePairs(x.Done)
	if len(incomplete) == 0 {
		return nil
	}
	for _, trial := range incomplete {
		x.description.Superseded = append(x.description.Superseded, trial.Record.RunID)
		cellName := trial.Arm.Grid.Cells[trial.Cell].Name
		x.sayf("pair %d of %s was interrupted and is run again: trial %s of %s no longer counts",
			trial.Pair, cellName, trial.Record.RunID, trial.Arm.Name)
	}
	x.Done = slices.DeleteFunc(x.Done, func(trial session.Done) bool {
		return slices.Contains(x.description.Superseded, trial.Record.RunID)
	})
	return x.description.Write(x.Dir)
}
