package ab

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// Restore returns the comparison of the named session, without its secrets. The engine reads the recorded trials.
func (o *Options) Restore(c *cmd.Console, name string) (*engine.Draft, error) {
	dir, err := lookup.Finder{Root: o.Results, Kind: store.SessionKindAB, Say: c.Logf}.Dir(name)
	if err != nil {
		return nil, cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	d := &engine.Draft{Invocation: o.invocation()}
	if d.Stored, err = store.ReadSession(dir); err != nil {
		return nil, cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	if d.Resumes, err = readResumable(dir, o.kind); err != nil {
		return nil, err
	}
	d.Comparison, err = engine.Load(d.Stored, d.Resumes)
	if len(d.Spec.Waivers) > 0 { // they may have expired by now
		d.Spec.Now = time.Now()
	}
	return d, err
}

// restoreGate is Restore for a comparison that a gate judges. flags are those that repeat secrets.
func (o *Options) restoreGate(c *cmd.Console, name string, flags []ArmFlags) (*engine.Draft, error) {
	d, err := o.Restore(c, name)
	if err != nil {
		return nil, err
	}
	targetOf := func(_ *engine.Arm, side string) deployment.Target { return o.GivenTarget(side) }
	if err := o.RestoreSecrets(d, o.secretFlags(d.Arms), flags, targetOf); err != nil {
		return nil, err
	}
	if d.Spec, err = d.Spec.Resolve(); err == nil {
		err = d.CountTests()
	}
	if err != nil {
		return nil, cli.Usagef(cmd.HintStartAnew, "--resume: %w", err)
	}
	return d, nil
}

// readResumable reads ab.json, and checks that the running command can continue what it describes.
func readResumable(dir, kind string) (*gate.Experiment, error) {
	stored, err := gate.ReadExperiment(dir)
	if err != nil {
		return nil, cli.Usagef(cmd.HintFindSession, "--resume: %w", err)
	}
	if stored.Plan == nil || len(stored.Arms) < 2 {
		return nil, cli.Usagef(cmd.HintStartAnew,
			"--resume %s: an older version of matrix began this session, and it cannot be resumed", dir)
	}
	if cmp.Or(stored.Kind, gate.KindAB) != kind {
		return nil, cli.Usagef("run matrix "+stored.Kind+" --resume "+dir,
			"--resume %s: this is a session of matrix %s", dir, stored.Kind)
	}
	return stored, nil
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

// holdsSecret reports whether a value of the flag may hold a secret, as that of any variable may.
func holdsSecret(flag *pflag.Flag) bool {
	return slices.ContainsFunc(valuesOf(flag), func(value string) bool {
		return strings.Contains(value, workload.VariablePrefix) || secret.Args([]string{"--" + flag.Name, value})[1] != value
	})
}

// secretFlags returns the flags that --resume needs again, with their secrets masked.
func (o *Options) secretFlags(arms engine.Arms) []string {
	flags := o.maskedTargetFlags(arms)
	for _, a := range arms {
		var variables []string
		for _, variable := range a.Env {
			if masked := a.Labelled(variable); secret.IsMasked(masked) {
				variables = append(variables, "env."+masked)
			}
		}
		switch list := strings.Join(variables, ","); {
		case list == "":
		case arms.ManyArms():
			flags = append(flags, "--arm", a.Name+":"+list)
		default:
			flags = append(flags, "--"+a.Name+"-set", list)
		}
	}
	return flags
}

// RestoreSecrets puts the secrets of the flags back into the resumed arms. Apart from their secrets, the flags must say what
// the session has stored. targetOf returns what they say of an arm's target, given the file or address that they have for it.
// If a secret is still missing, the error asks for the needed arguments.
func (o *Options) RestoreSecrets(d *engine.Draft, needed []string, flags []ArmFlags, targetOf func(a *engine.Arm, side string) deployment.Target) (err error) {
	arms, named := d.Arms, map[string]string{}
	for _, f := range flags {
		if err := restoreVariables(arms, f); err != nil {
			return err
		}
		named[f.Name] = f.Target
	}
	for _, a := range arms {
		given := targetOf(a, named[a.Name])
		if a.Commit != "" { // the server runs in the session's clone
			given.ServeDir = ""
		}
		if a.Target, err = cmd.ResumeTarget(a.Target, given); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(arms, lacksSecret) && !o.DryRun {
		return cmd.SecretsMissing(d.Stored.Dir, needed)
	}
	return o.CheckCommands("session "+d.Stored.Dir, arms.Cells())
}

// restoreVariables replaces the masked variables of the arm that f names by those of f.
func restoreVariables(s engine.Arms, f ArmFlags) error {
	settings, env, err := parseSettings(f.settingsFlag, f.settings)
	if err != nil || len(f.settings) == 0 {
		return err
	}
	changed := cmd.KeepsSettings(strings.TrimPrefix(f.settingsFlag, "--"))
	named := slices.IndexFunc(s, func(a *engine.Arm) bool { return a.Name == f.Name })
	if named < 0 {
		return changed
	}
	a := s[named]
	for _, setting := range settings {
		if !slices.Contains(phrase.Each(a.Settings, secret.Variable), secret.Variable(setting)) {
			return changed
		}
	}
	for _, variable := range env {
		i := slices.IndexFunc(a.Env, func(stored string) bool { return a.Labelled(stored) == a.Labelled(variable) })
		if i < 0 {
			return changed
		}
		a.Env[i] = variable
	}
	return nil
}

// lacksSecret reports whether the arm's target or one of its variables is still masked, although it has trials to come.
func lacksSecret(a *engine.Arm) bool {
	return a.Dropped == "" && (slices.ContainsFunc(a.Env, secret.IsMasked) || cmd.LacksSecret(a.Target))
}

// maskedTargetFlags returns the flags of the targets that --resume needs again, with their secrets masked.
func (o *Options) maskedTargetFlags(arms engine.Arms) []string {
	base, head := arms[0], arms.Head()
	perSide := o.hasSideTargets() || cmd.StoredTarget(base.Target).Broker != cmd.StoredTarget(head.Target).Broker
	var flags []string
	for _, a := range []*engine.Arm{base, head} {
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
