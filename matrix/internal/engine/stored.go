package engine

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// describe returns the content of ab.json for a session in dir. Load is its inverse.
func (c *Comparison) describe(dir string) *gate.Experiment {
	stored := &gate.Experiment{
		Kind: c.Kind, ArmFactors: c.Arms.ArmFactors(), Canary: c.Canary, Bench: c.Bench, BenchInBase: c.BenchInBase,
		Range: c.Range, Settles: c.Settles, RepeatArgs: c.RepeatArgs, ByCapacity: c.ByCapacity, Set: c.Set,
		Gate: c.Gate, Spec: c.Spec, Within: c.Within, Seed: c.Seed,
		Unequal: c.Unequal, Unjudged: c.Unjudged, Behind: c.Behind, Uncommitted: c.Uncommitted, Fitted: c.Fitted, RefusedScouts: c.RefusedScouts,
		Plan: &gate.Plan{
			Pairs: c.Pairs, FirstPair: c.FirstPair, AllPairs: c.AllPairs, FitsTimers: c.FitsTimers, Why: c.Why,
			CooldownNs: int64(c.Cooldown), CoolAlone: c.CoolAlone, SentinelNs: int64(c.Sentinel),
		},
	}
	for _, a := range c.Arms {
		stored.Arms = append(stored.Arms, storedArm(dir, a))
	}
	for _, a := range c.Refused {
		stored.Arms = append(stored.Arms, gate.Arm{
			Name: a.Name, From: a.Source.String(), Set: a.allSettings(), Target: new(cmd.StoredTarget(a.Target)), Dropped: a.Dropped,
		})
	}
	slices.SortStableFunc(stored.Arms, func(a, b gate.Arm) int { return slices.Index(c.Order, a.Name) - slices.Index(c.Order, b.Name) })
	return stored
}

// Load returns the comparison of a stored session, with its secrets masked. x must have a Plan.
func Load(s *store.Session, x *gate.Experiment) (Comparison, error) {
	unnotedPairs := x.Kind == gate.KindAA && x.Plan.Pairs != x.Spec.MaxPairs // an older matrix has not noted --pairs
	c := Comparison{
		Kind: cmp.Or(x.Kind, gate.KindAB), Canary: x.Canary, Bench: x.Bench, BenchInBase: x.BenchInBase,
		Range: x.Range, Settles: x.Settles, RepeatArgs: x.RepeatArgs, ByCapacity: x.ByCapacity, Set: x.Set,
		Gate: x.Gate, Why: x.Plan.Why, Spec: x.Spec,
		Unequal: x.Unequal, Unjudged: x.Unjudged, Behind: x.Behind, Uncommitted: x.Uncommitted, Fitted: x.Fitted, RefusedScouts: x.RefusedScouts,
		Schedule: Schedule{
			Pairs: x.Plan.Pairs, FirstPair: x.Plan.FirstPair, AllPairs: x.Plan.AllPairs || unnotedPairs,
			Within: x.Within, KeepServer: s.KeepServer, Seed: x.Seed, FitsTimers: x.Plan.FitsTimers,
			Cooldown: time.Duration(x.Plan.CooldownNs), CoolAlone: x.Plan.CoolAlone, Sentinel: time.Duration(x.Plan.SentinelNs),
		},
	}
	if c.Kind == gate.KindRank {
		c.Order = x.ArmNames()
	}
	for i, stored := range x.Arms {
		if stored.Dropped != "" && stored.Grid == nil {
			named := session.Arm{Name: stored.Name, Target: optional.OrZero(stored.Target)}
			a := &Arm{Arm: named, Source: builds.Source{SavedDescription: stored.From}, Dropped: stored.Dropped}
			a.restoreSettings(stored.Set)
			c.Refused = append(c.Refused, a)
			continue
		}
		a, err := restoreArm(s.Dir, &stored, x.Bench)
		if err != nil {
			return c, err
		}
		a.Aside = c.Range != nil && i > 0 && i < len(x.Arms)-1
		c.Arms = append(c.Arms, a)
	}
	if len(c.Arms) == 0 {
		return c, cli.Usagef(cmd.HintStartAnew, "--resume %s: the session has no server to measure", s.Dir)
	}
	return c, nil
}

// fromCommitPrefix precedes the commit id in gate.Arm.From with --repo.
const fromCommitPrefix = "commit "

// storedArm converts an arm to its form in ab.json. restoreArm is the inverse.
func storedArm(dir string, a *Arm) gate.Arm {
	stored := gate.Arm{
		Name:       a.Name,
		Title:      a.Title,
		From:       a.Source.String(),
		Set:        a.allSettings(),
		Build:      a.Build,
		BenchBuild: a.BenchBuild,
		Binary:     relative(dir, a.Binary),
		Grid:       a.FullGrid,
		OneProcess: a.OneProcess,
	}
	if !a.Target.IsZero() {
		stored.Target = new(cmd.StoredTarget(a.Target))
		stored.Serve = a.Target.Serve
	}
	if a.Commit != "" {
		stored.From = fromCommitPrefix + a.Commit
		stored.ServeDir, stored.Target.ServeDir = relative(dir, a.Target.ServeDir), ""
	}
	if a.Broker != nil {
		stored.Broker = relative(dir, a.Broker.Binary)
		stored.Without = a.Broker.Without
	}
	return stored
}

// relative returns the slash-separated path of file, relative to the session directory, so that this can be moved. If there is
// no such path, it returns the path as given.
func relative(dir, file string) string {
	if dir, err := filepath.Abs(dir); err == nil {
		if path, err := filepath.Rel(dir, file); err == nil {
			return filepath.ToSlash(path)
		}
	}
	return filepath.ToSlash(file)
}

// restoreArm converts an entry of ab.json back to an arm. dir is the session directory, and bench is the
// value of --bench.
func restoreArm(dir string, stored *gate.Arm, bench string) (*Arm, error) {
	if stored.Grid == nil || len(stored.Grid.Cells) == 0 {
		return nil, cli.Usagef(cmd.HintStartAnew, "--resume %s: the session has no grid for %s", dir, stored.Name)
	}
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string { return filepath.Join(root, filepath.FromSlash(path)) }

	a := &Arm{
		Arm: session.Arm{
			Name:       stored.Name,
			Binary:     absolute(stored.Binary),
			Build:      stored.Build,
			BenchBuild: stored.BenchBuild,
		},
		Source:     builds.Source{SavedDescription: stored.From},
		Title:      stored.Title,
		Dropped:    stored.Dropped,
		OneProcess: stored.OneProcess,
		FullGrid:   stored.Grid,
		BrokerOnly: bench == gate.BenchHead,
	}
	a.restoreSettings(stored.Set)
	if err := a.SetGrid(); err != nil {
		return nil, err
	}

	if stored.Target != nil {
		a.Target = *stored.Target
	}
	hasServer := stored.Serve != "" && stored.BenchBuild != nil
	switch {
	case hasServer:
		a.Commit = strings.TrimPrefix(stored.From, fromCommitPrefix)
		a.Target.Serve, a.Target.ServeDir = stored.Serve, absolute(stored.ServeDir)
	case bench == gate.BenchHead:
		if stored.BenchBuild == nil || stored.Broker == "" {
			return nil, cli.Usagef(cmd.HintStartAnew,
				"--resume %s: the session has no broker for %s", dir, stored.Name)
		}
		a.Broker = &session.Broker{Binary: absolute(stored.Broker), Without: stored.Without}
	}
	return a, nil
}

// restoreSettings is the inverse of allSettings. It separates environment variables, such as
// "env.GOGC=off", from other settings, such as "payload=256".
func (a *Arm) restoreSettings(all []string) {
	for _, setting := range all {
		if variable, isEnv := strings.CutPrefix(setting, "env."); isEnv {
			a.Env = append(a.Env, variable)
			if name, value, _ := strings.Cut(variable, "="); secret.IsLabel(value) {
				if a.Labels == nil {
					a.Labels = map[string]string{}
				}
				a.Labels[name] = value
			}
		} else {
			a.Settings = append(a.Settings, setting)
		}
	}
}
