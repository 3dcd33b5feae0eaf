package cmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// DefineServerFlags defines the flags that name the server and its session, and say how long the server stays up.
func (o *Options) DefineServerFlags(f *pflag.FlagSet) {
	o.Target.Declare(f)
	f.StringVar(&o.Target.System, "system", "", "`NAME` of the server's protocol, as nats (default: that of the URL)")
	f.IntVar(&o.KeepServer, "keep-server", 0, "leave a started server up for `N` trials, which then count as one")
	f.Var(&o.Label, "label", session.LabelHelp)
}

// LoadTarget returns the target that the flags in given describe, with what their file says.
func LoadTarget(given deployment.Target) (deployment.Target, error) {
	t, err := given.Load(os.Environ())
	t.System = cmp.Or(given.System, t.System)
	return t, err
}

// CheckKeepServer rejects --keep-server if no server of the grids can stay up.
func (o *Options) CheckKeepServer(grids ...*grid.Grid) error {
	canKeep := func(c workload.PlannedCase) bool { return session.CanKeepServer(&c.Case) }
	if o.KeepServer <= 1 || slices.ContainsFunc(grids, func(g *grid.Grid) bool { return slices.ContainsFunc(g.Cells, canKeep) }) {
		return nil
	}
	return cli.Usagef("leave it out",
		"--keep-server needs a third-party server that matrix starts on this machine, without a link")
}

// WriteLeftOut prints the line of a plan that says which cells have no meaning against the server, if there are any.
func WriteLeftOut(w io.Writer, g *grid.Grid) {
	for _, text := range leftOut(g) {
		fmt.Fprintf(w, "left out   %s\n", text)
	}
}

// LogLeftOut is WriteLeftOut for a command that is about to measure.
func (c *Console) LogLeftOut(g *grid.Grid) {
	for _, text := range leftOut(g) {
		c.Log("left out " + text)
	}
}

func leftOut(g *grid.Grid) []string {
	cells := map[string]int{}
	for _, reason := range g.LeftOut {
		cells[reason]++
	}
	return phrase.Each(phrase.MostFrequentFirst(cells), func(reason string) string { return phrase.Count(cells[reason], "case") + ": " + reason })
}

// ResumeTarget returns the target of a stored session, with its secrets. They come from its files and variables, or from
// given, the flags of the command that resumes. These may also name another place for the token, and must otherwise say
// what is stored. If a secret is nowhere, the result is still masked: see MaskedFlags.
func ResumeTarget(stored, given deployment.Target) (deployment.Target, error) {
	if (given.TokenFile != "" || given.TokenEnv != "") && (stored.Running() || stored.Serve != "") {
		stored.TokenFile, stored.TokenEnv, stored.User = absolute(given.TokenFile), given.TokenEnv, cmp.Or(given.User, stored.User)
		stored.Broker = strings.ReplaceAll(stored.Broker, secret.Mask+"@", "")
		if !stored.IsPath() { // whose far server has a login of its own
			stored.SubBroker = strings.ReplaceAll(stored.SubBroker, secret.Mask+"@", "")
		}
	}
	switch {
	case given.File != "" && absolute(given.File) != stored.File:
		return stored, KeepsSettings("target")
	case given.System != "" && !strings.EqualFold(given.System, stored.System):
		return stored, KeepsSettings("system")
	case given.Setup != "" && secret.Seal(given.Setup) != secret.Seal(stored.Setup):
		return stored, KeepsSettings("setup")
	}
	repeated := given
	repeated.File = ""
	stored = stored.Resumed(given)
	have := stored.Args()
	for flag := range slices.Chunk(repeated.Args(), 2) {
		at := slices.Index(have, flag[0])
		if at < 0 || len(flag) > 1 && !secret.Fits(flag[0], have[at+1], flag[1]) && have[at+1] != absolute(flag[1]) {
			return stored, KeepsSettings(strings.TrimPrefix(flag[0], "--"))
		}
	}
	if restored, err := stored.Restore(given, os.Environ()); err == nil {
		return restored, nil
	} else if stored.File != "" {
		return stored, err
	}
	return stored, nil
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}

// MaskedFlags returns the flags of t that --resume needs again, with their secrets masked. It leaves out what the target's
// file supplies.
func MaskedFlags(t deployment.Target) []string {
	t = t.WithoutSecrets()
	t.Build = "" // a resumed session builds nothing
	if _, err := t.Restore(deployment.Target{}, os.Environ()); err == nil {
		return nil
	}
	var flags []string
	for flag := range slices.Chunk(t.Args(), 2) {
		if len(flag) > 1 && secret.IsMasked(flag[1]) {
			flags = append(flags, flag...)
		}
	}
	return flags
}

// LacksSecret reports whether a secret of t is masked.
func LacksSecret(t deployment.Target) bool { return slices.ContainsFunc(t.Args(), secret.IsMasked) }

// StoredTarget returns t as a session keeps it: without its secrets, and without the build that is done.
func StoredTarget(t deployment.Target) deployment.Target {
	t.Build = ""
	return t.WithoutSecrets()
}

// KeepsSettings returns the error for a flag that would change a resumed session.
func KeepsSettings(name string) error {
	return cli.Usagef("leave --"+name+" out", "--%s cannot be used with --resume: the session keeps its settings", name)
}
