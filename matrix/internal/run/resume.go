package run

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/plan/grid"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// A session can continue only with the same grid, as identified by its digest.

// prepareResumed finds the session to resume and checks that it is consistent with the flags. requested is
// the grid given by --grid, or nil.
func prepareResumed(c *cmd.Console, o *runOptions, requested *grid.Grid) (*runner, error) {
	s, err := findSession(o, requested)
	if err != nil {
		return nil, cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	if s.Kind != store.SessionKindGrid || s.Trials == nil || s.Order == nil {
		return nil, cli.Usagef("matrix sessions list shows the sessions",
			"session %s is of kind %s: matrix run can only resume kind grid", s.Dir, s.Kind)
	}
	if o.target, err = restoreTarget(s.Dir, o); err != nil {
		return nil, err
	}
	if o.Flags.Changed("keep-server") && max(1, o.KeepServer) != max(1, s.KeepServer) {
		return nil, cmd.KeepsSettings("keep-server")
	}
	if o.config != "" && o.config != s.Config {
		return nil, cmd.KeepsSettings("config")
	}
	if o.Label != "" && string(o.Label) != s.Label {
		return nil, cmd.KeepsSettings("label")
	}
	g, err := gridToResume(s, requested)
	if err != nil {
		return nil, err
	}
	if requested != nil {
		o.TakeLevelsOf(requested.Cells)
	}
	g.Digest = grid.Digest(g.PlannedCells()) // the stored one may be of commands that are spelled out
	s.Grid.Digest = g.Digest
	if err := cmp.Or(o.CheckCommands("session "+s.Dir, g.Cells), checkSameOrder(s, o)); err != nil {
		return nil, err
	}
	if err := applyResumeFlags(s, o); err != nil {
		return nil, err
	}
	if err := restoreLimits(s, o); err != nil {
		return nil, err
	}
	r := newRunner(c, o, s, g)
	a := r.x.Arms[0]
	a.Build.BinarySHA256 = s.BinarySHA256 // lets the experiment detect a changed binary
	if a.Binary, err = benchPath(s.Dir); err != nil {
		return nil, err
	}
	if r.investigates() {
		if !g.Investigation.InPairs {
			return nil, cli.Usagef(cmd.HintStartAnew, "session %s is an investigation of an earlier release, which did not measure in pairs", s.Dir)
		}
		r.pairUp()
	}
	return r, nil
}

// findNamedSession sets o.SessionDir to the directory of the session to resume, if the command line names one.
func findNamedSession(c *cmd.Console, o *runOptions) error {
	finder := lookup.Finder{Root: o.Results, Kind: store.SessionKindGrid, Say: c.Logf}
	name := cmp.Or(o.name, string(o.Label))
	if o.resume && o.SessionDir != "" {
		dir, err := finder.Dir(o.SessionDir)
		if err != nil {
			return cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
		}
		o.SessionDir = dir
	}
	if !o.resume || name == "" || o.SessionDir != "" {
		return nil
	}
	s, err := finder.Session(name)
	if err != nil {
		return cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	o.SessionDir = s.Dir
	return nil
}

// findSession returns the session in --session, or else the newest session that measures g. If g is nil,
// any grid matches.
func findSession(o *runOptions, g *grid.Grid) (*store.Session, error) {
	if o.SessionDir != "" {
		return store.ReadSession(o.SessionDir)
	}
	if g == nil {
		s, _, err := store.FindSession(o.Results, store.Latest)
		return s, err
	}
	return newestSessionOf(o.Results, g)
}

// newestSessionOf returns the newest session in the directory results that measures g.
func newestSessionOf(results string, g *grid.Grid) (*store.Session, error) {
	sessions, _, err := store.Sessions(results) // newest first
	if err != nil {
		return nil, err
	}
	for _, s := range sessions {
		if s.Kind == store.SessionKindGrid && grid.HasDigest(g.PlannedCells(), s.Grid.Digest) {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no session of grid %s (%s) in %s", g.Name, phrase.ShortHash(g.Digest), results)
}

// gridToResume returns the grid with which s continues. It prefers the saved grid, because requested may list
// the same cases in another order, which would change the shuffled order of the trials.
func gridToResume(s *store.Session, requested *grid.Grid) (*grid.Grid, error) {
	const hint = "name the grid with --grid"
	if requested == nil {
		return cmd.ReadSavedGrid(s, hint)
	}
	if err := checkSameGrid(s, requested); err != nil {
		return nil, err
	}
	saved, err := cmd.ReadSavedGrid(s, hint)
	if err != nil {
		return requested, nil // it has the session's digest, so it can stand in for the saved grid
	}
	return saved, nil
}

// checkSameGrid returns an error unless s measures g.
func checkSameGrid(s *store.Session, g *grid.Grid) error {
	if grid.HasDigest(g.PlannedCells(), s.Grid.Digest) {
		return nil
	}
	return cli.Usagef(
		"leave --grid, --set and --only out to resume with the session's own grid, or start a new session",
		"session %s measures another grid: %s (%s), not %s (%s)",
		s.Dir, s.Grid.Name, phrase.ShortHash(s.Grid.Digest), g.Name, phrase.ShortHash(g.Digest))
}

// checkSameOrder rejects an --order or a --seed other than the session's.
func checkSameOrder(s *store.Session, o *runOptions) error {
	if o.Flags.Changed("order") && o.order != *s.Order {
		return cli.Usagef("leave --order out", "session %s has order %s", s.Dir, *s.Order)
	}
	if !o.Flags.Changed("seed") {
		return nil
	}
	if s.Seed == nil {
		return cli.Usagef("leave --seed out", "session %s has no seed", s.Dir)
	}
	if o.Seed != *s.Seed {
		return cli.Usagef("leave --seed out", "session %s has seed %d", s.Dir, *s.Seed)
	}
	return nil
}

// applyResumeFlags applies what a resumed session may change: the number of trials and the launch command.
func applyResumeFlags(s *store.Session, o *runOptions) error {
	if o.trials > 0 && o.trials != *s.Trials {
		s.Notes = append(s.Notes, fmt.Sprintf("resumed at %s with %d trials of every case instead of %d",
			time.Now().UTC().Format(time.RFC3339), o.trials, *s.Trials))
		s.Trials = &o.trials
	}
	if o.launch != "" {
		if len(s.Launch) == 0 {
			return cli.Usagef(cmd.HintStartAnew,
				"session %s measures on one machine: --launch cannot continue it", s.Dir)
		}
		s.Launch = strings.Fields(o.launch)
	}
	if len(s.Launch) == 0 {
		return nil
	}
	launch := secret.Reveal(strings.Join(s.Launch, " "))
	if secret.IsMasked(launch) && !o.DryRun {
		return cmd.CommandsMissing("session "+s.Dir, []string{"--launch", launch})
	}
	s.Launch = strings.Fields(launch)
	return nil
}

// restoreLimits gives o the limits of the session, unless --limit replaces them.
func restoreLimits(s *store.Session, o *runOptions) error {
	if len(o.limits) > 0 {
		same := func(stored string, l absolute.Limit) bool { return stored == l.Text }
		if len(s.Limits) > 0 && !slices.EqualFunc(s.Limits, o.limits, same) {
			s.Notes = append(s.Notes, fmt.Sprintf("resumed at %s with the limits %s instead of %s",
				time.Now().UTC().Format(time.RFC3339), &o.limits, strings.Join(s.Limits, ", ")))
		}
		return nil
	}
	for _, text := range s.Limits {
		if err := o.limits.Set(text); err != nil {
			return cli.Usagef("replace the session's limits with --limit", "session %s: limit %q: %w", s.Dir, text, err)
		}
	}
	return nil
}

// launchSecrets returns the flag that --resume needs again if the launch command of s has arguments.
func launchSecrets(s *store.Session) []string {
	if masked := secret.Seal(strings.Join(s.Launch, " ")); secret.IsMasked(masked) {
		return []string{"--launch", masked}
	}
	return nil
}
