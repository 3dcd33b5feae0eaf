package main

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/presets"
)

// prepareRun returns the runner for matrix run, which measures every cell (benchmark case) of a grid several times. The results
// go into a directory, called a session. prepareRun plans a new session or, with --resume, finds an existing session. It writes
// no files.
func prepareRun(c *console, o *runOptions) (*runner, error) {
	var g *workload.Grid
	if o.grid != "" { // --grid is optional with --resume
		var err error
		if g, err = loadGrid(o); err != nil {
			return nil, err
		}
	}
	if o.resume {
		return prepareResumed(c, o, g)
	}
	source, err := session.FileSource("--bin", o.bin)
	if err != nil {
		return nil, err
	}
	if o.sessionDir != "" && !o.dryRun {
		if err := session.CheckVacant(o.sessionDir); err != nil {
			return nil, err
		}
	}
	s := o.newSession(runrecord.SessionKindGrid, "run", g.Name)
	s.Trials, s.Launch = new(cmp.Or(o.trials, g.Trials)), strings.Fields(o.launch)
	if o.order == orderListed {
		s.Order, s.Seed = &o.order, nil
	}
	r := newRunner(c, o, s, g)
	r.source = source
	r.source.Systems = hasOtherSystems(g)
	return r, nil
}

// prepareResumed finds the session to resume and checks that it is consistent with the flags. g is nil without --grid.
func prepareResumed(c *console, o *runOptions, g *workload.Grid) (*runner, error) {
	s, err := findSession(o, g)
	if err != nil {
		return nil, err
	}
	if s.Kind != runrecord.SessionKindGrid || s.Trials == nil || s.Order == nil {
		return nil, cli.Usagef("matrix sessions list shows the sessions",
			"session %s is of kind %s: matrix run can only resume kind grid", s.Dir, s.Kind)
	}
	if g != nil && g.Digest != s.Grid.Digest {
		g.DisableAwake() // retry with awake=off, which createSession sets for older binaries
	}
	if g != nil && g.Digest != s.Grid.Digest {
		return nil, cli.Usagef("leave --grid, --set and --only out to resume with the session's own grid, or start a new session",
			"session %s measures another grid: %s (%s), not %s (%s)",
			s.Dir, s.Grid.Name, phrase.ShortHash(s.Grid.Digest), g.Name, phrase.ShortHash(g.Digest))
	}
	saved, err := readSavedGrid(s.Dir, s.Grid.Digest)
	if err != nil && g == nil {
		return nil, err
	}
	if err == nil {
		// Prefer the saved grid. g may list the same cells in a different order, which would change the shuffled trial order.
		g = saved
	}
	if err := applyResumeFlags(s, o); err != nil {
		return nil, err
	}
	r := newRunner(c, o, s, g)
	r.resumed = true
	r.Arms[0].Build.BinarySHA256 = s.BinarySHA256 // lets reopenSession detect a changed binary
	r.Arms[0].Binary, err = benchPath(s.Dir)
	return r, err
}

// findSession returns the session to resume: the directory given by --session-dir, or else the newest session that measures g.
// If g is nil, any grid matches.
func findSession(o *runOptions, g *workload.Grid) (*runrecord.Session, error) {
	var s *runrecord.Session
	var err error
	switch {
	case o.sessionDir != "":
		s, err = runrecord.ReadSession(o.sessionDir)
	case g == nil:
		s, _, err = runrecord.FindSession(o.results, runrecord.Latest)
	default:
		s, err = newestSessionOf(o.results, g)
		if err != nil && g.DisableAwake() { // retry with awake=off, which createSession sets for older binaries
			s, err = newestSessionOf(o.results, g)
		}
	}
	if err != nil {
		return nil, cli.Usagef("find the session with matrix sessions list, or leave --resume out to start a new one",
			"--resume: %w", err)
	}
	return s, nil
}

// newestSessionOf returns the newest session in the directory results that measures g.
func newestSessionOf(results string, g *workload.Grid) (*runrecord.Session, error) {
	sessions, _, err := runrecord.Sessions(results) // newest first
	if err != nil {
		return nil, err
	}
	for _, s := range sessions {
		if s.Kind == runrecord.SessionKindGrid && s.Grid.Digest == g.Digest {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no session of grid %s (%s) in %s", g.Name, phrase.ShortHash(g.Digest), results)
}

// applyResumeFlags updates a resumed session from the flags. The number of trials and the launch command may change. The order
// and the seed may not.
func applyResumeFlags(s *runrecord.Session, o *runOptions) error {
	if o.flags.Changed("order") && o.order != *s.Order {
		return cli.Usagef("leave --order out", "session %s has order %s", s.Dir, *s.Order)
	}
	if o.flags.Changed("seed") && (s.Seed == nil || o.seed != *s.Seed) {
		seed := "no seed"
		if s.Seed != nil {
			seed = fmt.Sprintf("seed %d", *s.Seed)
		}
		return cli.Usagef("leave --seed out", "session %s has %s", s.Dir, seed)
	}
	if o.trials > 0 && o.trials != *s.Trials {
		s.Notes = append(s.Notes, fmt.Sprintf("resumed at %s with %d trials of every cell instead of %d",
			time.Now().UTC().Format(time.RFC3339), o.trials, *s.Trials))
		s.Trials = &o.trials
	}
	if o.launch != "" {
		if len(s.Launch) == 0 {
			return cli.Usagef("start a new session", "session %s measures on one machine: --launch cannot continue it", s.Dir)
		}
		s.Launch = strings.Fields(o.launch)
	}
	return nil
}

// newRunner returns the runner of a new or a resumed session.
func newRunner(c *console, o *runOptions, s *runrecord.Session, g *workload.Grid) *runner {
	// An arm is a benchmark binary with its cells. matrix run has one arm; only comparisons have several.
	a := &session.Arm{Grid: g, Build: s.Build}
	if len(s.Launch) > 0 && os.Getenv(session.TokenEnv) == "" {
		// The processes of a trial run on several machines, and authenticate each other with a shared secret.
		a.Env = []string{session.TokenEnv + "=" + rand.Text()}
	}
	r := &runner{console: c, opts: o, grid: g}
	r.Session = &session.Session{
		Session: s, Arms: []*session.Arm{a}, ResumeCommand: "matrix run --resume --session-dir " + phrase.Shell(s.Dir),
		Model: presets.Model(), Timeout: o.timeout, Cooldown: o.cooldown, WaitQuiet: o.waitQuiet, Calibrate: o.calibrate,
		Say: r.say, Started: func(t session.Trial) { r.progress.start(t.Slot) }, Ended: r.trialEnded,
	}
	r.design = &session.Blocks{
		Arm: a, Trials: *s.Trials, Listed: *s.Order == orderListed, Retries: o.retries, RepeatNoisy: o.repeatNoisy,
		HasTime: r.checkBudget,
	}
	if s.Seed != nil {
		r.design.Seed = *s.Seed
	}
	return r
}

// createSession builds or copies the benchmark binary (latencydemo), checks that it supports the settings of every cell, and
// writes the files of a new session.
func (r *runner) createSession() error {
	if err := session.CheckVacant(r.Dir); err != nil { // another process may have used the directory while we waited
		return err
	}
	const noName = "" // only the arms of a comparison have names
	builds, err := r.source.Provide(r.Stop.Soft, noName, r.Dir, r.say, session.BenchFile)
	if err != nil {
		return err
	}
	a := r.Arms[0]
	a.Build = builds[session.BenchFile]
	if a.Binary, err = benchPath(r.Dir); err != nil {
		return err
	}
	if changed := session.SameAwake(r.Stop.Soft, a); changed {
		r.say("this latencydemo is older and cannot keep processors awake: awake=off")
	}
	if err := a.Describe(r.Stop.Soft); err != nil {
		return gridUsageError(err)
	}
	r.SayWarnings()
	if err := writeJSON(r.Dir, runrecord.GridFile, r.grid); err != nil {
		return err
	}
	r.Grid = sessionGrid(r.grid.Name, r.grid.Why, r.Arms)
	return r.Begin(a.Build)
}

// benchPath returns the absolute path of latencydemo in the session directory dir.
func benchPath(dir string) (string, error) {
	return filepath.Abs(filepath.Join(dir, session.BenchFile))
}

// reopenSession loads the records of a resumed session and clears its end time.
func (r *runner) reopenSession() error {
	if err := r.Resume(nil); err != nil { // nil: exclude no records
		return err
	}
	if err := r.Arms[0].Describe(r.Stop.Soft); err != nil {
		return gridUsageError(err)
	}
	r.EndedAt = nil
	return runrecord.WriteSession(r.Dir, r.Session.Session)
}
