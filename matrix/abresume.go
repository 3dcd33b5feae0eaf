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
	"felix/presets"
)

// resumeAB restores an interrupted A/B comparison from the session directory given by --resume. The file ab.json in that
// directory describes the arms (the compared builds with their settings) and the gate (the pass/fail rules). The trial records
// are read later, by reopenSession.
func resumeAB(c *console, o *abOptions) (*experiment, error) {
	const hint = "find the session with matrix sessions list, or leave --resume out to start a new one"
	s, err := runrecord.ReadSession(o.resume)
	if err != nil {
		return nil, cli.Usagef(hint, "--resume: %w", err)
	}
	stored, err := gate.ReadExperiment(o.resume) // ab.json
	switch {
	case err != nil:
		return nil, cli.Usagef(hint, "--resume: %w", err)
	case stored.Plan == nil || len(stored.Arms) < 2:
		return nil, cli.Usagef("start a new session",
			"--resume %s: an older version of matrix began this session, and it cannot be resumed", o.resume)
	case o.aa != (stored.Kind == gate.KindAA):
		return nil, cli.Usagef("run matrix "+stored.Kind+" --resume "+o.resume,
			"--resume %s: this is a session of matrix %s", o.resume, stored.Kind)
	}
	o.sessionDir, o.seed, o.bench, o.slowBy = s.Dir, stored.Seed, stored.Bench, stored.Canary
	o.cooldown, o.sentinel = time.Duration(stored.Plan.CooldownNs), time.Duration(stored.Plan.SentinelNs)
	x := &experiment{
		Session: &session.Session{Session: s}, resumed: true, description: stored, console: c, opts: o,
		gate: &gate.Gate{Name: stored.Gate, Why: stored.Plan.Why, Spec: stored.Spec}, spec: stored.Spec,
		pairs: stored.Plan.Pairs, model: presets.Model(),
	}
	if len(x.spec.Waivers) > 0 { // waivers (accepted regressions) may have expired since the session began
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
		return nil, cli.Usagef("start a new session", "--resume: %w", err)
	}
	return x, nil
}

// reopenSession loads the trials recorded so far and prepares the session to continue.
//
// Arms are compared in pairs: one trial of each arm, back to back. An incomplete pair is therefore run again in full. Its old
// trials stay on disk, but are marked as superseded and no longer count.
func (x *experiment) reopenSession() error {
	if err := x.Resume(x.description.Superseded); err != nil {
		return err
	}
	for _, a := range x.arms {
		if err := x.loadPlans(a); err != nil {
			return err
		}
	}
	if x.usesGate() { // matrix bisect and matrix reproduce print their own plans
		x.writePlan(x.stderr)
	}
	incomplete := x.design.OfIncompletePairs(x.Done)
	for _, d := range incomplete {
		x.description.Superseded = append(x.description.Superseded, d.Record.RunID)
		x.sayf("pair %d of %s was interrupted and is run again: trial %s of %s no longer counts", d.Pair,
			d.Arm.Grid.Cells[d.Cell].Name, d.Record.RunID, d.Arm.Name)
	}
	if len(incomplete) > 0 {
		x.Done = slices.DeleteFunc(x.Done, func(d session.Done) bool {
			return slices.Contains(x.description.Superseded, d.Record.RunID)
		})
		if err := x.description.Write(x.Dir); err != nil {
			return err
		}
	}
	// The slowdown that --canary applies to head is not saved. Recompute it from the first pair.
	for _, d := range x.Done {
		if err := x.slowHead(d); err != nil {
			return err
		}
	}
	x.EndedAt = nil
	return x.Note("resumed at " + time.Now().UTC().Format(time.RFC3339))
}

// storedArm converts an arm to its form in ab.json. restoreArm is the inverse.
func (x *experiment) storedArm(a *arm) gate.Arm {
	stored := gate.Arm{
		Name: a.Name, From: a.source.String(), Set: a.allSettings(),
		Build: a.Build, BenchBuild: a.BenchBuild, Binary: x.relative(a.Binary), Grid: a.fullGrid,
	}
	if s := a.Server; s != nil { // with --repo, the arms are servers of another repository
		stored.From = "commit " + a.commit
		stored.Serve, stored.ServeDir = s.Command, x.relative(s.Dir)
	}
	if b := a.Broker; b != nil { // with --bench head, each arm has a separate broker binary
		stored.Broker, stored.Without = x.relative(b.Binary), b.Without
	}
	return stored
}

// relative returns the path of file relative to the session directory, so that the directory can be moved.
func (x *experiment) relative(file string) string {
	if dir, err := filepath.Abs(x.Dir); err == nil {
		if path, err := filepath.Rel(dir, file); err == nil {
			file = path
		}
	}
	return filepath.ToSlash(file)
}

// restoreArm converts an entry of ab.json back to an arm. dir is the session directory, and bench is the value of --bench.
func restoreArm(dir string, stored *gate.Arm, bench string) (*arm, error) {
	if stored.Grid == nil || len(stored.Grid.Cells) == 0 {
		return nil, cli.Usagef("start a new session", "--resume %s: the session has no grid for %s", dir, stored.Name)
	}
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string { return filepath.Join(root, filepath.FromSlash(path)) }
	a := &arm{source: session.Source{Said: stored.From}, fullGrid: stored.Grid}
	a.Arm = session.Arm{Name: stored.Name, Binary: absolute(stored.Binary), Build: stored.Build, BenchBuild: stored.BenchBuild}
	for _, setting := range stored.Set {
		if env, ok := strings.CutPrefix(setting, "env."); ok {
			a.Env = append(a.Env, env)
		} else {
			a.settings = append(a.settings, setting)
		}
	}
	if err := a.setGrid(bench); err != nil {
		return nil, err
	}
	switch {
	case stored.Serve != "" && stored.BenchBuild != nil: // --repo
		a.commit = strings.TrimPrefix(stored.From, "commit ")
		a.Server = &session.Server{Command: stored.Serve, Dir: absolute(stored.ServeDir)}
	case bench != gate.BenchHead:
		// Nothing more to restore: the benchmark binary starts the broker itself.
	case stored.BenchBuild == nil || stored.Broker == "":
		return nil, cli.Usagef("start a new session", "--resume %s: the session has no broker for %s", dir, stored.Name)
	default:
		a.Broker = &session.Broker{Binary: absolute(stored.Broker), Without: stored.Without}
	}
	return a, nil
}
