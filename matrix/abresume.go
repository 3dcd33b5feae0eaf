package main

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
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
	if err := x.restoreSecrets(); err != nil {
		return nil, err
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

// This file saves and restores the arms of an A/B comparison, for --resume. An arm is one of the compared
// builds, with its settings. It is saved as a gate.Arm in the file ab.json of the session directory. Paths
// are saved relative to that directory, so that the directory can be moved.
//
// An arm's benchmark binary measures one of three things:
//   - by default, a broker that the binary starts itself;
//   - with --bench head, a separate broker binary, Arm.Broker;
//   - with --repo, a server built from a commit of another repository, Arm.Server.

// fromCommitPrefix precedes the commit id in gate.Arm.From if the arm has a Server.
const fromCommitPrefix = "commit "

// storedArm converts an arm to its form in ab.json. restoreArm is the inverse.
func (x *experiment) storedArm(a *arm) gate.Arm {
	stored := gate.Arm{
		Name:       a.Name,
		From:       a.source.String(),
		Set:        a.allSettings(),
		Build:      a.Build,
		BenchBuild: a.BenchBuild,
		Binary:     x.relative(a.Binary),
		Grid:       a.fullGrid,
	}
	if a.Server != nil {
		stored.From = fromCommitPrefix + a.commit
		stored.Serve = a.Server.Command
		stored.ServeDir = x.relative(a.Server.Dir)
	}
	if a.Broker != nil {
		stored.Broker = x.relative(a.Broker.Binary)
		stored.Without = a.Broker.Without
	}
	return stored
}

// relative returns the slash-separated path of file, relative to the session directory. If there is no such
// path, it returns the path as given.
func (x *experiment) relative(file string) string {
	dir, err := filepath.Abs(x.Dir)
	if err != nil {
		return filepath.ToSlash(file)
	}
	path, err := filepath.Rel(dir, file)
	if err != nil {
		return filepath.ToSlash(file)
	}
	return filepath.ToSlash(path)
}

// restoreArm converts an entry of ab.json back to an arm. dir is the session directory, and bench is the
// value of --bench.
func restoreArm(dir string, stored *gate.Arm, bench string) (*arm, error) {
	if stored.Grid == nil || len(stored.Grid.Cells) == 0 {
		return nil, cli.Usagef(hintStartAnew, "--resume %s: the session has no grid for %s", dir, stored.Name)
	}
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string { return filepath.Join(root, filepath.FromSlash(path)) }

	a := &arm{
		Arm: session.Arm{
			Name:       stored.Name,
			Binary:     absolute(stored.Binary),
			Build:      stored.Build,
			BenchBuild: stored.BenchBuild,
		},
		source:   builds.Source{SavedDescription: stored.From},
		fullGrid: stored.Grid,
	}
	a.restoreSettings(stored.Set)
	if err := a.setGrid(bench); err != nil {
		return nil, err
	}

	hasServer := stored.Serve != "" && stored.BenchBuild != nil
	switch {
	case hasServer:
		a.commit = strings.TrimPrefix(stored.From, fromCommitPrefix)
		a.Server = &builds.Server{Command: stored.Serve, Dir: absolute(stored.ServeDir)}
	case bench == gate.BenchHead:
		if stored.BenchBuild == nil || stored.Broker == "" {
			return nil, cli.Usagef(hintStartAnew,
				"--resume %s: the session has no broker for %s", dir, stored.Name)
		}
		a.Broker = &session.Broker{Binary: absolute(stored.Broker), Without: stored.Without}
	}
	return a, nil
}

// restoreSettings is the inverse of allSettings. It separates environment variables, such as
// "env.GOGC=off", from other settings, such as "payload=256".
func (a *arm) restoreSettings(all []string) {
	for _, setting := range all {
		if variable, isEnv := strings.CutPrefix(setting, "env."); isEnv {
			a.Env = append(a.Env, variable)
		} else {
			a.settings = append(a.settings, setting)
		}
	}
}
