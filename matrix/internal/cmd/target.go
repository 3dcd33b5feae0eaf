package cmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/deployment"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/secret"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/internal/workload/grid"
	"felix/presets"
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

// FindGridFor is like FindGrid, but the cells measure the server of t. If saturate is set, the floods of a built-in grid become
// a load that is valid without backpressure.
func FindGridFor(name string, t deployment.Target, saturate bool) (*grid.Grid, error) {
	g, err := FindGrid(name)
	if err != nil || !t.Running() && t.Serve == "" && t.Setup == "" && t.System == "" && len(t.SystemSet) == 0 {
		return g, err
	}
	server, err := ServerOf(t)
	if err != nil {
		return nil, err
	}
	server.Saturate = saturate && (t.Running() || t.Serve != "") && slices.Contains(presets.GridNames(), name)
	return g, g.Against(server)
}

// ServerOf derives from t what latencydemo derives for its case.
func ServerOf(t deployment.Target) (grid.Server, error) {
	server := grid.Server{Running: t.Running(), Set: map[string]string{}}
	maps.Copy(server.Set, t.SystemSet)
	if t.Serve != "" && (t.System == "" || strings.EqualFold(t.System, workload.SystemFelix.String())) {
		return server, cli.Usagef("add --system NAME for the protocol that the server speaks",
			"--serve needs --system: Felix starts its own broker")
	}
	if t.Setup != "" {
		if err := server.Setup.Set(t.Setup); err != nil {
			return server, cli.Usagef("correct the command", "--setup: %w", err)
		}
	}
	nodes, err := t.Nodes()
	if err != nil {
		return server, err
	}
	server.Nodes = len(nodes.Publishers)
	candidates := workload.Systems()
	if t.System != "" {
		system, err := workload.ParseSystem(t.System)
		if err != nil {
			return server, cli.Usagef("give one of "+strings.Join(workload.SystemNames(), ", "), "--system %w", err)
		}
		candidates = []workload.System{system}
		server.Systems = candidates
	}
	withTLS := t.Serve == "" || strings.Contains(t.Serve, "{cert}") || cmp.Or(t.CAFile, t.Pin, t.ServerName, t.CertFile) != ""
	if nodes.Scheme != "" {
		server.Systems = nil
		for _, system := range candidates {
			if scheme, ok := system.Scheme(nodes.Scheme); ok && (t.System != "" || !scheme.Generic) {
				server.Systems, withTLS = append(server.Systems, system), scheme.TLS
			}
		}
		if server.Systems == nil {
			hint := "write the URL with the scheme of its system, or give the right --system"
			if !candidates[0].Known() {
				hint = candidates[0].Hint(hint)
			}
			return server, cli.Usagef(hint, "--broker: %s:// does not name %s", nodes.Scheme, cmp.Or(t.System, "a system"))
		}
	}
	if !withTLS && server.Set["tls"] == "" {
		server.Set["tls"] = "off"
	}
	return server, nil
}

// CheckServer rejects a grid that does not fit the server of t, or --keep-server.
func (o *Options) CheckServer(g *grid.Grid, t deployment.Target) error {
	first := g.Cells[0].Case.System
	otherSystem := func(c workload.Cell) bool { return c.Case.System != first }
	hasScheme := strings.Contains(t.Broker, "://")
	switch {
	case t.Running() && !hasScheme && slices.ContainsFunc(g.Cells, otherSystem):
		return cli.Usagef("say which one the server is with --system NAME", "grid %s has several systems", g.Name)
	case o.Flags.Changed("keep-server") && (o.KeepServer < 1 || o.KeepServer > runrecord.MaxTrials):
		return cli.Usagef("leave it out to start a server for each trial",
			"--keep-server %d: want 1 to %d", o.KeepServer, runrecord.MaxTrials)
	}
	return nil
}

// CheckKeepServer rejects --keep-server if no server of the grids can stay up.
func (o *Options) CheckKeepServer(grids ...*grid.Grid) error {
	canKeep := func(c workload.Cell) bool { return session.CanKeepServer(&c.Case) }
	if o.KeepServer <= 1 || slices.ContainsFunc(grids, func(g *grid.Grid) bool { return slices.ContainsFunc(g.Cells, canKeep) }) {
		return nil
	}
	return cli.Usagef("leave it out",
		"--keep-server needs a third-party server that matrix starts on this machine, without a link")
}

// WriteLeftOut prints the line of a plan that says which cells have no meaning against the server, if there are any.
func WriteLeftOut(w io.Writer, g *grid.Grid) {
	cells := map[string]int{}
	for _, reason := range g.LeftOut {
		cells[reason]++
	}
	for _, reason := range phrase.MostFrequentFirst(cells) {
		fmt.Fprintf(w, "left out   %s: %s\n", phrase.Count(cells[reason], "case"), reason)
	}
}

// ResumeTarget returns the target of a stored session, with its secrets. They come from its files and variables, or from
// given, the flags of the command that resumes. These may also name another place for the token, and must otherwise say
// what is stored. If a secret is nowhere, the result is still masked: see MaskedFlags.
func ResumeTarget(stored, given deployment.Target) (deployment.Target, error) {
	if (given.TokenFile != "" || given.TokenEnv != "") && (stored.Running() || stored.Serve != "") {
		stored.TokenFile, stored.TokenEnv, stored.User = absolute(given.TokenFile), given.TokenEnv, cmp.Or(given.User, stored.User)
		stored.Broker = strings.ReplaceAll(stored.Broker, secret.Mask+"@", "")
		stored.SubBroker = strings.ReplaceAll(stored.SubBroker, secret.Mask+"@", "")
	}
	switch {
	case given.File != "" && absolute(given.File) != stored.File:
		return stored, KeepsSettings("target")
	case given.System != "" && !strings.EqualFold(given.System, stored.System):
		return stored, KeepsSettings("system")
	case given.Setup != "" && given.Setup != stored.Setup:
		return stored, KeepsSettings("setup")
	}
	repeated := given.WithoutSecrets()
	repeated.File = ""
	have := stored.WithoutSecrets().Args()
	for flag := range slices.Chunk(repeated.Args(), 2) {
		at := slices.Index(have, flag[0])
		if at < 0 || have[at+1] != flag[1] && have[at+1] != absolute(flag[1]) {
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
		if secret.IsMasked(flag[1]) {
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
