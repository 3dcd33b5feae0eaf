package settle

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/plan/deployment"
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

// Side is one of the two sessions, with all that it takes to measure it again.
type Side struct {
	Session *store.Session
	Grid    *grid.Grid // its unclear cases, the most suspect first
	Env     []string   // NAME=value

	// Restore sets these.
	Source       builds.Source // of its latencydemo
	Target       deployment.Target
	Repo, Commit string // set if the server must be built again

	measured map[string]*bycase.MeasuredCase // by key
}

// Read returns the side of s for the cases with the given keys.
func Read(s *store.Session, keys []string) (*Side, error) {
	g, err := cmd.ReadSavedGrid(s, "name the two builds instead, and their cases with --grid")
	if err != nil {
		return nil, err
	}
	group := bycase.NewGrouper()
	addValid := func(_ int, r *runrecord.Record) error {
		if r.Valid {
			group.Add(r)
		}
		return nil
	}
	if err := session.ReadRecords(s, addValid, func(string) {}); err != nil { // analysis compare tells of flawed lines
		return nil, err
	}
	side := &Side{Session: s, Grid: &grid.Grid{Name: g.Name, Why: g.Why}, measured: map[string]*bycase.MeasuredCase{}}
	for _, c := range group.Cases() {
		side.measured[c.Key] = &c
	}
	for _, key := range keys {
		i := slices.IndexFunc(g.Cells, func(c workload.PlannedCase) bool { return c.Key() == key })
		if i < 0 || side.measured[key] == nil {
			return nil, cli.Usagef(cmd.HintStartAnew, "session %s has not measured the case %s", s.Dir, key)
		}
		side.Grid.Cells = append(side.Grid.Cells, g.Cells[i])
	}
	return side, side.restoreEnv(side.measured[keys[0]].Env)
}

// restoreEnv sets s.Env from the variables that the trials have recorded. One with a secret must come from our own environment.
func (s *Side) restoreEnv(recorded map[string]string) error {
	ours := runrecord.MeasuredEnv(os.Environ())
	for _, name := range slices.Sorted(maps.Keys(ours)) {
		if _, wasSet := recorded[name]; !wasSet {
			return cli.Usagef("unset it; a session that had it gets it back", "%s is set, but session %s ran without it", name, s.Session.Dir)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(recorded)) {
		switch value := recorded[name]; {
		case secret.IsLabel(value): // of a case, which asks for its value
		case !secret.IsMasked(value):
			s.Env = append(s.Env, name+"="+value)
		case ours[name] != value:
			return cli.Usagef("set it as it was", "session %s has not stored the secret in %s=%s", s.Session.Dir, name, value)
		}
	}
	return nil
}

// Check returns an error if a new trial shows that it has not measured what the session did.
func (s *Side) Check(r *runrecord.Record) error {
	then := s.measured[r.Case.Key]
	if then == nil || !r.Valid {
		return nil
	}
	now := bycase.Group([]*runrecord.Record{r})[0]
	if was, is := then.Versions.Server, now.Versions.Server; was != nil && is != nil && *was != *is {
		return cli.Usagef(hintOfTargets, "session %s measured %s, but its server is now %s", s.Session.Dir, *was, *is)
	}
	if !s.startsFelix() {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(then.Config)) {
		if is, known := now.Config[key]; known && is != then.Config[key] {
			return cli.Usagef("restore the file that sets it, or compare settings with --base-set and --head-set",
				"session %s measured with %s=%s, which is now %s", s.Session.Dir, key, then.Config[key], is)
		}
	}
	return nil
}

// startsFelix reports whether latencydemo itself contains a server that the side measures.
func (s *Side) startsFelix() bool {
	isFelix := func(c workload.PlannedCase) bool { return c.Case.System == workload.SystemFelix }
	return s.Target.Serve == "" && !s.Target.Running() && slices.ContainsFunc(s.Grid.Cells, isFelix)
}

// keptBench returns the latencydemo in the session's directory, or "" if that is gone or has been replaced.
func (s *Side) keptBench() string {
	file := filepath.Join(s.Session.Dir, builds.BenchFile)
	if sum, err := build.FileSHA256(file); err != nil || sum != optional.OrZero(s.Session.BinarySHA256) {
		return ""
	}
	return file
}

// chooseSources prefers the very programs that the sessions have run. Two builds of Felix are made again from their commits if one
// is gone, or if their measuring code or their toolchains differ. Other servers share one latencydemo.
func chooseSources(base, head *Side) (err error) {
	if !base.startsFelix() && !head.startsFelix() {
		head.Source, err = builds.FileSource("session", cmp.Or(head.keptBench(), base.keptBench()))
		base.Source = head.Source
		return err
	}
	ofBase, ofHead := &base.Session.Build, &head.Session.Build
	unlike := optional.OrZero(ofBase.BenchDigest) != optional.OrZero(ofHead.BenchDigest) || ofBase.Go != ofHead.Go
	for _, s := range []*Side{base, head} {
		switch kept := s.keptBench(); {
		case kept == "":
			err = s.buildAgain("its latencydemo is gone")
		case unlike:
			err = s.buildAgain("the sessions differ in their benchmark harness or toolchain")
		default:
			s.Source, err = builds.FileSource("session", kept)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Side) buildAgain(why string) (err error) {
	b := &s.Session.Build
	if b.Commit == nil || optional.OrZero(b.Dirty) {
		return cli.Usagef("check its sources out, and compare them with a commit: matrix ab COMMIT --grid "+phrase.Shell(s.Grid.Name),
			"session %s cannot be measured again: %s, and no commit has its sources", s.Session.Dir, why)
	}
	if s.Source, err = builds.CommitSource("commit", *b.Commit); err != nil {
		return cli.Usagef("run it in a clone of Felix Bench that has the commit",
			"session %s needs a new build of commit %s: %s", s.Session.Dir, phrase.ShortHash(*b.Commit), why)
	}
	return nil
}
