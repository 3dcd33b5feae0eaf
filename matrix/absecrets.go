package main

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/secret"
)

// flagsWithSecrets are the flags whose secrets an arm needs. ab.json holds them masked, so --resume takes these flags again.
var flagsWithSecrets = []string{"serve", "base-set", "head-set", "arm"}

// holdsSecret reports whether a value of the flag holds a secret.
func holdsSecret(flag *pflag.Flag) bool {
	values := []string{flag.Value.String()}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	return slices.ContainsFunc(values, func(value string) bool {
		return secret.Args([]string{"--" + flag.Name, value})[1] != value
	})
}

// secretFlags returns the flags that --resume needs again, with their secrets masked.
func (x *experiment) secretFlags() []string {
	var flags []string
	serve := x.opts.serve
	if server := x.head().Server; server != nil {
		serve = server.Command
	}
	if masked := secret.Command(serve); secret.IsMasked(masked) {
		flags = append(flags, "--serve", masked)
	}
	for _, a := range x.arms {
		var variables []string
		for _, variable := range a.Env {
			if masked := secret.Variable(variable); secret.IsMasked(masked) {
				variables = append(variables, "env."+masked)
			}
		}
		switch list := strings.Join(variables, ","); {
		case list == "":
		case x.manyArms():
			flags = append(flags, "--arm", a.Name+":"+list)
		default:
			flags = append(flags, "--"+a.Name+"-set", list)
		}
	}
	return flags
}

// restoreSecrets puts the secrets of the flags back into the resumed arms. Apart from their secrets, the flags must say what
// the session has stored.
func (x *experiment) restoreSecrets() error {
	needed := x.secretFlags()
	if serve := x.opts.serve; serve != "" {
		for _, a := range x.arms {
			if a.Server == nil || secret.Command(a.Server.Command) != secret.Command(serve) {
				return keepsSettings("serve")
			}
			a.Server.Command = serve
		}
	}
	flags, err := x.opts.flagsOfArms()
	if err != nil {
		return err
	}
	for _, f := range flags {
		if err := x.restoreVariables(f); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(x.arms, (*arm).lacksSecret) && !x.opts.dryRun {
		return secretsMissing(x.Dir, needed)
	}
	return nil
}

// restoreVariables replaces the masked variables of the arm that f names by those of f.
func (x *experiment) restoreVariables(f armFlags) error {
	settings, env, err := parseSettings(f.settingsFlag, f.settings)
	if err != nil || len(f.settings) == 0 {
		return err
	}
	changed := keepsSettings(strings.TrimPrefix(f.settingsFlag, "--"))
	named := slices.IndexFunc(x.arms, func(a *arm) bool { return a.Name == f.name })
	if named < 0 {
		return changed
	}
	a := x.arms[named]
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

// lacksSecret reports whether the arm's server command or one of its variables is still masked.
func (a *arm) lacksSecret() bool {
	return slices.ContainsFunc(a.Env, secret.IsMasked) || a.Server != nil && secret.IsMasked(a.Server.Command)
}
