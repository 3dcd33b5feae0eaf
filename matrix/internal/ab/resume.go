package ab

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/gatefile"
	"felix/internal/plan/deployment"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/session/lookup"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// restore restores an interrupted A/B comparison from the directory given by --resume.
//
// The file ab.json in that directory lists the arms, which are the compared builds with their settings,
// and the gate, which is the set of pass/fail rules. The recorded trials are read later, by reopenSession.
func (x *Experiment) restore() error {
	o := x.opts
	dir, err := lookup.Finder{Root: o.Results, Kind: store.SessionKindAB, Say: x.Logf}.Dir(o.Resume)
	if err != nil {
		return cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	o.Resume = dir
	s, err := store.ReadSession(o.Resume)
	if err != nil {
		return cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	stored, err := readResumable(o)
	if err != nil {
		return err
	}
	// The options get the values with which the session began.
	plan := stored.Plan
	o.SessionDir, o.KeepServer, o.Seed, o.Bench, o.SlowBy = s.Dir, s.KeepServer, stored.Seed, stored.Bench, stored.Canary
	o.Cooldown, o.coolAlone = time.Duration(plan.CooldownNs), plan.CoolAlone
	o.firstPair, o.sentinel = plan.FirstPair, time.Duration(plan.SentinelNs)
	o.within = stored.Within
	if plan.AllPairs {
		o.pairs = plan.Pairs
	}
	x.Session.Session, x.Description, x.resumed = s, stored, true
	x.gate = &gatefile.Gate{Name: stored.Gate, Why: plan.Why, Spec: stored.Spec}
	x.Spec, x.Pairs = stored.Spec, plan.Pairs
	if len(x.Spec.Waivers) > 0 {
		// A waiver accepts a known regression for a limited time. It may have expired by now.
		x.Spec.Now = time.Now()
	}
	for i := range stored.Arms {
		if a := &stored.Arms[i]; a.Dropped != "" && a.Grid == nil { // a server of a ranking that never had a trial
			continue
		}
		a, err := restoreArm(s.Dir, &stored.Arms[i], stored.Bench)
		if err != nil {
			return err
		}
		x.arms = append(x.arms, a)
	}
	if len(x.arms) == 0 {
		return cli.Usagef(cmd.HintStartAnew, "--resume %s: the session has no server to measure", dir)
	}
	return nil
}

// restoreGate follows restore. flags are those that repeat secrets.
func (x *Gated) restoreGate(flags []armFlags) (err error) {
	if err := x.restoreSecrets(flags, func(_ *arm, side string) deployment.Target { return x.opts.givenTarget(side) }); err != nil {
		return err
	}
	if x.Spec, err = x.Spec.Resolve(); err == nil {
		err = x.countTests()
	}
	if err != nil {
		return cli.Usagef(cmd.HintStartAnew, "--resume: %w", err)
	}
	return nil
}

// readResumable reads ab.json, and checks that the running command can continue what it describes.
func readResumable(o *Options) (*gate.Experiment, error) {
	stored, err := gate.ReadExperiment(o.Resume)
	if err != nil {
		return nil, cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	if stored.Plan == nil || len(stored.Arms) < 2 {
		return nil, cli.Usagef(cmd.HintStartAnew,
			"--resume %s: an older version of matrix began this session, and it cannot be resumed", o.Resume)
	}
	if cmp.Or(stored.Kind, gate.KindAB) != o.kind {
		return nil, cli.Usagef("run matrix "+stored.Kind+" --resume "+o.Resume,
			"--resume %s: this is a session of matrix %s", o.Resume, stored.Kind)
	}
	return stored, nil
}

// supersedeIncompletePairs makes interrupted pairs run again in full. The trials of a pair must run back to
// back. The old trials stay on disk, but no longer count.
func (x *Experiment) supersedeIncompletePairs() error {
	incomplete := x.design.OfIncompletePairs(x.Done)
	if len(incomplete) == 0 {
		return nil
	}
	for _, trial := range incomplete {
		x.Description.Superseded = append(x.Description.Superseded, trial.Record.RunID)
		caseName := trial.Arm.Grid.Cells[trial.Case].Name
		x.Logf("pair %d of %s was interrupted and is run again: trial %s of %s no longer counts",
			trial.Pair, caseName, trial.Record.RunID, trial.Arm.Name)
	}
	x.Done = slices.DeleteFunc(x.Done, func(trial session.Done) bool {
		return slices.Contains(x.Description.Superseded, trial.Record.RunID)
	})
	return x.Description.Write(x.Dir)
}

// For --resume, an arm is saved as a gate.Arm in the file ab.json of the session directory. Paths are saved
// relative to that directory, so that the directory can be moved.

// fromCommitPrefix precedes the commit id in gate.Arm.From with --repo.
const fromCommitPrefix = "commit "

// storedArm converts an arm to its form in ab.json. restoreArm is the inverse.
func (x *Experiment) storedArm(a *arm) gate.Arm {
	stored := gate.Arm{
		Name:       a.Name,
		From:       a.source.String(),
		Set:        a.allSettings(),
		Build:      a.Build,
		BenchBuild: a.BenchBuild,
		Binary:     x.relative(a.Binary),
		Grid:       a.fullGrid,
	}
	if !a.Target.IsZero() {
		stored.Target = new(cmd.StoredTarget(a.Target))
		stored.Serve = a.Target.Serve
	}
	if a.commit != "" {
		stored.From = fromCommitPrefix + a.commit
		stored.ServeDir, stored.Target.ServeDir = x.relative(a.Target.ServeDir), ""
	}
	if a.Broker != nil {
		stored.Broker = x.relative(a.Broker.Binary)
		stored.Without = a.Broker.Without
	}
	return stored
}

// relative returns the slash-separated path of file, relative to the session directory. If there is no such
// path, it returns the path as given.
func (x *Experiment) relative(file string) string {
	if dir, err := filepath.Abs(x.Dir); err == nil {
		if path, err := filepath.Rel(dir, file); err == nil {
			return filepath.ToSlash(path)
		}
	}
	return filepath.ToSlash(file)
}

// restoreArm converts an entry of ab.json back to an arm. dir is the session directory, and bench is the
// value of --bench.
func restoreArm(dir string, stored *gate.Arm, bench string) (*arm, error) {
	if stored.Grid == nil || len(stored.Grid.Cells) == 0 {
		return nil, cli.Usagef(cmd.HintStartAnew, "--resume %s: the session has no grid for %s", dir, stored.Name)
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
		source:     builds.Source{SavedDescription: stored.From},
		dropped:    stored.Dropped,
		fullGrid:   stored.Grid,
		brokerOnly: bench == gate.BenchHead,
	}
	a.restoreSettings(stored.Set)
	if err := a.setGrid(); err != nil {
		return nil, err
	}

	if stored.Target != nil {
		a.Target = *stored.Target
	}
	hasServer := stored.Serve != "" && stored.BenchBuild != nil
	switch {
	case hasServer:
		a.commit = strings.TrimPrefix(stored.From, fromCommitPrefix)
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
func (a *arm) restoreSettings(all []string) {
	for _, setting := range all {
		if variable, isEnv := strings.CutPrefix(setting, "env."); isEnv {
			a.Env = append(a.Env, variable)
		} else {
			a.settings = append(a.settings, setting)
		}
	}
}

// flagsWithSecrets are the flags whose secrets an arm needs. ab.json holds them masked, so --resume takes these flags again.
var flagsWithSecrets = []string{"base-set", "head-set", "arm"}

// valuesOf returns the value of a flag, or each value of one that is repeatable.
func valuesOf(flag *pflag.Flag) []string {
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{flag.Value.String()}
}

// holdsSecret reports whether a value of the flag holds a secret.
func holdsSecret(flag *pflag.Flag) bool {
	return slices.ContainsFunc(valuesOf(flag), func(value string) bool {
		return secret.Args([]string{"--" + flag.Name, value})[1] != value
	})
}

// secretFlags returns the flags that --resume needs again, with their secrets masked.
func (x *paired) secretFlags() []string {
	flags := x.maskedTargetFlags()
	for _, a := range x.arms {
		var variables []string
		for _, variable := range a.Env {
			if masked := secret.Variable(variable); secret.IsMasked(masked) {
				variables = append(variables, "env."+masked)
			}
		}
		switch list := strings.Join(variables, ","); {
		case list == "":
		case x.arms.manyArms():
			flags = append(flags, "--arm", a.Name+":"+list)
		default:
			flags = append(flags, "--"+a.Name+"-set", list)
		}
	}
	return flags
}

// restoreSecrets puts the secrets of the flags back into the resumed arms. Apart from their secrets, the flags must say what
// the session has stored. targetOf returns what they say of an arm's target, given the file or address that they have for it.
func (x *Experiment) restoreSecrets(flags []armFlags, targetOf func(a *arm, side string) deployment.Target) (err error) {
	needed, named := x.mode.secretFlags(), map[string]string{}
	for _, f := range flags {
		if err := x.arms.restoreVariables(f); err != nil {
			return err
		}
		named[f.name] = f.target
	}
	for _, a := range x.arms {
		given := targetOf(a, named[a.Name])
		if a.commit != "" { // the server runs in the session's clone
			given.ServeDir = ""
		}
		if a.Target, err = cmd.ResumeTarget(a.Target, given); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(x.arms, (*arm).lacksSecret) && !x.opts.DryRun {
		return cmd.SecretsMissing(x.Dir, needed)
	}
	return nil
}

// restoreVariables replaces the masked variables of the arm that f names by those of f.
func (s sides) restoreVariables(f armFlags) error {
	settings, env, err := parseSettings(f.settingsFlag, f.settings)
	if err != nil || len(f.settings) == 0 {
		return err
	}
	changed := cmd.KeepsSettings(strings.TrimPrefix(f.settingsFlag, "--"))
	named := slices.IndexFunc(s, func(a *arm) bool { return a.Name == f.name })
	if named < 0 {
		return changed
	}
	a := s[named]
	for _, setting := range settings {
		if !slices.Contains(a.settings, setting) {
			return changed
		}
	}
	for _, variable := range env {
		i := slices.IndexFunc(a.Env, func(stored string) bool { return secret.Variable(stored) == secret.Variable(variable) })
		if i < 0 {
			return changed
		}
		a.Env[i] = variable
	}
	return nil
}

// lacksSecret reports whether the arm's target or one of its variables is still masked, although it has trials to come.
func (a *arm) lacksSecret() bool {
	return a.dropped == "" && (slices.ContainsFunc(a.Env, secret.IsMasked) || cmd.LacksSecret(a.Target))
}

// maskedTargetFlags returns the flags of the targets that --resume needs again, with their secrets masked.
func (x *paired) maskedTargetFlags() []string {
	base, head := x.arms[0], x.arms.head()
	perSide := x.opts.hasSideTargets() || cmd.StoredTarget(base.Target).Broker != cmd.StoredTarget(head.Target).Broker
	var flags []string
	for _, a := range []*arm{base, head} {
		for flag := range slices.Chunk(cmd.MaskedFlags(a.Target), 2) {
			if flag[0] == "--broker" && perSide {
				flag[0] = "--" + a.Name + "-target"
			}
			if !slices.Contains(flags, flag[0]) {
				flags = append(flags, flag...)
			}
		}
	}
	return flags
}
