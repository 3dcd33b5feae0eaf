package run

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/felix/settings"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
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
	r := &runner{Console: c, opts: o, grid: g, repeats: &experiment.Repeats{
		Trials: *s.Trials, PerBlock: s.KeepServer, Listed: *s.Order == cmd.OrderListed, Seed: optional.OrZero(s.Seed),
		Retries: o.retries, RepeatNoisy: o.repeatNoisy,
	}}
	screen := &watch.Screen{Live: c.Live, Say: c.Log, Each: o.verbose}
	r.x = experiment.New(experiment.Plan{
		Config: session.Config{
			Stored: s, Arms: []*session.Arm{a}, ResumeCommand: "matrix run --resume " + phrase.Shell(resumeArgs...), Say: r.Log,
			Timeout: o.Timeout, Cooldown: cooldown(o, s, g), WaitQuiet: o.waitQuiet, Calibrate: o.Calibrate,
		},
		Files: experiment.Files{
			Resumed: o.resume, NoWait: o.NoWait, Create: r.createSession, Reload: r.checkCases,
			Continue: func() error { return r.x.CheckServer(a) },
		},
		Budget: o.Budget, Watch: screen.Show,
	})
	if r.investigates() {
		r.x.Budget, r.x.Strict = cmp.Or(o.Budget, g.Investigation.Budget), true // a change can make a trial far longer than any before it
		screen.Name = r.nameOfChange
	} else if len(g.Cells) == 1 { // whose name is its whole key
		screen.Name = func(session.Trial) string { return "the case" }
	}
	return r
}

// createSession builds or copies the benchmark binary (latencydemo), checks that it supports the
// settings of every cell, and writes the grid and the target.
func (r *runner) createSession() (underTest runrecord.Build, err error) {
	const noName = "" // only the arms of a comparison have names
	a, s := r.x.Arms[0], r.x.Stored
	built, err := r.source.Provide(r.x.Stop.Soft, noName, s.Dir, r.Log, builds.BenchFile)
	if err != nil {
		return underTest, err
	}
	a.Build = built[builds.BenchFile]
	if a.Binary, err = benchPath(s.Dir); err != nil {
		return underTest, err
	}
	if err := r.checkCases(); err != nil {
		return underTest, err
	}
	if err := r.openTarget(); err != nil {
		return underTest, err
	}
	if s.Grid = cmd.SessionGrid(r.grid.Name, r.grid.Why, r.x.Arms); r.investigates() {
		s.Grid.Adaptive, s.Grid.Cases = true, s.Grid.Cases[:1] // it lists the others when it measures them
	}
	return a.Build, cmd.WriteJSON(s.Dir, store.GridFile, r.grid)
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

// cooldown returns the pause before each trial. Unless the user gives one, there is none if no trial leaves work behind.
func cooldown(o *runOptions, s *store.Session, g *grid.Grid) time.Duration {
	leavesWork := s.KeepServer > 1 || slices.ContainsFunc(g.Cells, session.LeavesWork)
	// In an investigation it would take a third of the time, and both trials of a pair go without.
	if o.Flags.Changed("cooldown") || leavesWork && g.Investigation == nil {
		return o.Cooldown
	}
	return 0
}
