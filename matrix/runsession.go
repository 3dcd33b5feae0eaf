package main

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/secret"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/design"
	"felix/internal/workload"
	"felix/presets"
)

// prepareRun returns the runner for matrix run. It plans a new session or, with --resume, finds an existing
// one. It writes no files.
//
// matrix run measures every benchmark case, or cell, of a grid several times. Each measurement is a trial. A
// session is the directory that holds the results, together with the binary that produced them.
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
	return prepareNewRun(c, o, g)
}

// prepareNewRun returns the runner for a new session that measures g.
func prepareNewRun(c *console, o *runOptions, g *workload.Grid) (*runner, error) {
	source, err := builds.FileSource("--bin", o.bin)
	if err != nil {
		return nil, err
	}
	source.Systems = hasOtherSystems(g)
	if o.sessionDir != "" && !o.dryRun {
		if err := session.CheckVacant(o.sessionDir); err != nil {
			return nil, err
		}
	}
	trials := o.trials
	if trials == 0 {
		trials = g.Trials
	}
	s := o.newSession(runrecord.SessionKindGrid, "run", g.Name)
	s.Trials = &trials
	s.Launch = strings.Fields(o.launch)
	if o.order == orderListed {
		s.Order = &o.order
		s.Seed = nil // nothing is shuffled
	}
	r := newRunner(c, o, s, g)
	r.source = source
	return r, nil
}

// newRunner returns the runner of a new or a resumed session.
func newRunner(c *console, o *runOptions, s *runrecord.Session, g *workload.Grid) *runner {
	// An arm is a benchmark binary with its cells. matrix run has one arm; only comparisons have several.
	a := &session.Arm{Grid: g, Build: s.Build}
	if len(s.Launch) > 0 && os.Getenv(secret.ClusterTokenEnv) == "" {
		// The processes of a trial run on several machines, and authenticate each other with a shared secret.
		a.Env = []string{secret.ClusterTokenEnv + "=" + rand.Text()}
	}
	r := &runner{console: c, opts: o, grid: g}
	r.Session = &session.Session{
		Session:       s,
		Arms:          []*session.Arm{a},
		ResumeCommand: "matrix run --resume --session-dir " + phrase.Shell(slices.Concat([]string{s.Dir}, launchSecrets(s))...),
		Say:           r.say,
		Model:         presets.Model(),
		Timeout:       o.timeout,
		Cooldown:      o.cooldown,
		WaitQuiet:     o.waitQuiet,
		Calibrate:     o.calibrate,
		Started:       func(t session.Trial) { r.progress.start(t.Slot) },
		Ended:         r.trialEnded,
	}
	r.design = &design.Blocks{
		Arm:         a,
		Trials:      *s.Trials,
		Listed:      *s.Order == orderListed,
		Retries:     o.retries,
		RepeatNoisy: o.repeatNoisy,
		HasTime:     r.checkBudget,
	}
	if s.Seed != nil {
		r.design.Seed = *s.Seed
	}
	return r
}

// createSession builds or copies the benchmark binary (latencydemo), checks that it supports the
// settings of every cell, and writes the files of a new session.
func (r *runner) createSession() error {
	// Check again: another process may have used the directory while we waited for the lock.
	if err := session.CheckVacant(r.Dir); err != nil {
		return err
	}
	const noName = "" // only the arms of a comparison have names
	built, err := r.source.Provide(r.Stop.Soft, noName, r.Dir, r.say, builds.BenchFile)
	if err != nil {
		return err
	}
	a := r.Arms[0]
	a.Build = built[builds.BenchFile]
	if a.Binary, err = benchPath(r.Dir); err != nil {
		return err
	}
	if changed := session.EqualiseAwake(r.Stop.Soft, a); changed {
		r.say("this latencydemo is older and cannot keep processors awake: awake=off")
	}
	if err := a.DryRun(r.Stop.Soft); err != nil {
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
	return filepath.Abs(filepath.Join(dir, builds.BenchFile))
}

// sessionGrid returns the grid summary for session.json: the union of the cells of all arms (compared
// builds). Arms with different settings have different cells.
func sessionGrid(name, why string, arms []*session.Arm) *runrecord.SessionGrid {
	grid := &runrecord.SessionGrid{Name: name, Digest: arms[0].Grid.Digest, Why: why}
	seen := map[string]bool{}
	for _, a := range arms {
		for _, c := range a.Grid.Cells {
			if key := c.Key(); !seen[key] {
				seen[key] = true
				grid.Cells = append(grid.Cells, runrecord.SessionCell{Name: c.Name, Key: key})
			}
		}
	}
	return grid
}
