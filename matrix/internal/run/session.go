package run

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/felix/settings"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/design"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/presets"
)

// prepareRun returns the runner for matrix run. It plans a new session or, with --resume, finds an existing
// one. It writes no files.
func prepareRun(c *cmd.Console, o *runOptions) (*runner, error) {
	if err := findNamedSession(c, o); err != nil {
		return nil, err
	}
	source, err := findSource(o)
	if err != nil {
		return nil, err
	}
	if o.target, err = findTarget(o); err != nil {
		return nil, err
	}
	var g *grid.Grid
	if o.grid != "" { // --grid is optional with --resume
		if g, err = loadGrid(o); err != nil {
			return nil, err
		}
	}
	if o.resume {
		return prepareResumed(c, o, g)
	}
	return prepareNewRun(c, o, g, source)
}

// findSource returns the latencydemo that will measure, and learns its systems.
func findSource(o *runOptions) (builds.Source, error) {
	source, err := builds.FileSource("--bin", o.Bin)
	if err != nil {
		return source, err
	}
	if o.resume && o.SessionDir != "" {
		source = builds.Source{File: filepath.Join(o.SessionDir, builds.BenchFile)}
	}
	return source, source.LearnSystems()
}

// prepareNewRun returns the runner for a new session that measures g.
func prepareNewRun(c *cmd.Console, o *runOptions, g *grid.Grid, source builds.Source) (*runner, error) {
	if err := cmd.CheckSystems(g); err != nil {
		return nil, err
	}
	if err := o.CheckKeepServer(g); err != nil {
		return nil, err
	}
	if o.SessionDir != "" && !o.DryRun {
		if err := session.CheckVacant(o.SessionDir); err != nil {
			return nil, err
		}
	}
	trials := cmp.Or(o.trials, g.Trials)
	s := o.NewSession(store.SessionKindGrid, "run", g.Name)
	s.Trials, s.Config = &trials, o.config
	s.Launch = strings.Fields(o.launch)
	if !o.Flags.Changed("keep-server") {
		keepAsAsked(s, g)
	}
	if o.order == cmd.OrderListed {
		s.Order = &o.order
		s.Seed = nil // nothing is shuffled
	}
	r := newRunner(c, o, s, g)
	r.source = source
	return r, nil
}

// keepAsAsked makes s keep the servers that g names, if it starts any of them.
func keepAsAsked(s *store.Session, g *grid.Grid) {
	asked := func(c workload.PlannedCase) bool {
		return session.CanKeepServer(&c.Case) && (g.KeepServer.Systems == nil || slices.Contains(g.KeepServer.Systems, c.Case.System))
	}
	if len(s.Launch) == 0 && slices.ContainsFunc(g.Cells, asked) {
		s.KeepServer, s.KeptSystems = g.KeepServer.Trials, g.KeepServer.Systems
	}
}

// newRunner returns the runner of a new or a resumed session.
func newRunner(c *cmd.Console, o *runOptions, s *store.Session, g *grid.Grid) *runner {
	// An arm is a benchmark binary with its cells. matrix run has one arm; only comparisons have several.
	a := &session.Arm{Grid: g, Build: s.Build, Target: o.target}
	if len(s.Launch) > 0 && os.Getenv(secret.ClusterTokenEnv) == "" {
		// The processes of a trial run on several machines, and authenticate each other with a shared secret.
		a.Env = []string{secret.ClusterTokenEnv + "=" + rand.Text()}
	}
	if s.Config != "" {
		a.Env = append(a.Env, settings.ConfigEnv+"="+s.Config)
	}
	resumeArgs := slices.Concat([]string{s.Dir}, launchSecrets(s), cmd.MaskedFlags(o.target), cmd.CommandFlags(g.Cells))
	s.Limits = o.limits.Texts()
	for _, l := range o.limits {
		s.Percentiles = runrecord.WithPercentile(s.Percentiles, l.Metric)
	}
	r := &runner{Console: c, opts: o, grid: g}
	r.session = &session.Session{
		Stored:        s,
		Arms:          []*session.Arm{a},
		ResumeCommand: "matrix run --resume " + phrase.Shell(resumeArgs...),
		Say:           r.Log,
		Model:         presets.Model(),
		Timeout:       o.Timeout,
		Cooldown:      cooldown(o, s, g),
		WaitQuiet:     o.waitQuiet,
		Calibrate:     o.Calibrate,
		Started:       func(t session.Trial) { r.progress.start(t.Slot) },
		Ended:         r.trialEnded,
	}
	r.session.Model.KeepsServer = r.session.KeepsServer
	r.design = &design.Blocks{
		Arm:         a,
		Trials:      *s.Trials,
		PerBlock:    s.KeepServer,
		Listed:      *s.Order == cmd.OrderListed,
		Retries:     o.retries,
		RepeatNoisy: o.repeatNoisy,
		HasTime:     r.checkBudget,
		Fits:        r.fitsBudget,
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
	if err := session.CheckVacant(r.session.Stored.Dir); err != nil {
		return err
	}
	const noName = "" // only the arms of a comparison have names
	built, err := r.source.Provide(r.session.Stop.Soft, noName, r.session.Stored.Dir, r.Log, builds.BenchFile)
	if err != nil {
		return err
	}
	a := r.session.Arms[0]
	a.Build = built[builds.BenchFile]
	if a.Binary, err = benchPath(r.session.Stored.Dir); err != nil {
		return err
	}
	if err := r.checkCases(); err != nil {
		return cmd.GridUsageError(err)
	}
	if err := r.openTarget(); err != nil {
		return err
	}
	r.session.SayWarnings()
	if err := cmd.WriteJSON(r.session.Stored.Dir, store.GridFile, r.grid); err != nil {
		return err
	}
	r.session.Stored.Grid = cmd.SessionGrid(r.grid.Name, r.grid.Why, r.session.Arms)
	if stored := r.session.Stored.Grid; r.investigates() {
		stored.Adaptive, stored.Cases = true, stored.Cases[:1] // it lists the others when it measures them
	}
	return r.session.Begin(a.Build)
}

// benchPath returns the absolute path of latencydemo in the session directory dir.
func benchPath(dir string) (string, error) {
	return filepath.Abs(filepath.Join(dir, builds.BenchFile))
}

// loadGrid returns the cases that matrix run should measure. All errors are of type *cli.UsageError.
func loadGrid(o *runOptions) (*grid.Grid, error) {
	usersServer, hasLaunch := o.target.Running() || o.target.Serve != "", o.launch != ""
	cases := cmd.Cases{Grid: o.grid, Target: o.target, Saturate: usersServer && cmd.IsBuiltIn(o.grid), Set: o.allSet(), Only: o.Only}
	if !o.Flags.Changed("grid") && len(o.set) == 0 {
		cases.Grid, cases.Saturate = "", false // the very case of latencydemo
	}
	g, err := o.FindCases(cases)
	if err != nil {
		return nil, cmd.GridUsageError(err)
	}
	if g.IfInstalled && !usersServer && !hasLaunch {
		if err := g.Without(cmd.CheckInstalled); err != nil {
			return nil, cmd.GridUsageError(err)
		}
	}
	if err := cmd.CheckGrid(g, hasLaunch); err != nil {
		return nil, err
	}
	return g, o.CheckServer(g, o.target)
}

// cooldown returns the pause before each trial. Unless the user gives one, there is none if no trial leaves work behind, as it may
// on a disk, on other machines, or in a server that stays up. A fresh Felix has the same rate and latency without it.
func cooldown(o *runOptions, s *store.Session, g *grid.Grid) time.Duration {
	outlives := func(c workload.PlannedCase) bool {
		return c.Case.Topology == workload.TopologyExternal || c.Case.Topology == workload.TopologyCluster || c.Case.System.Traits().Stores
	}
	if o.Flags.Changed("cooldown") || s.KeepServer > 1 || slices.ContainsFunc(g.Cells, outlives) {
		return o.Cooldown
	}
	return 0
}
