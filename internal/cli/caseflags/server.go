package caseflags

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
)

// ServerOf returns what the loaded target means for the cases that measure it. t.System must hold --system, if that is given.
// Errors are of type *cli.UsageError.
func ServerOf(t deployment.Target) (server grid.Server, err error) {
	server.Running, server.Path, server.NamedStream = t.Running(), t.IsPath(), t.Stream != ""
	if t.System != "" {
		system, err := workload.ParseSystem(t.System)
		if err != nil {
			return server, cli.Usagef("give one of "+strings.Join(workload.SystemNames(), ", "), "--system %w", err)
		}
		server.Systems = []workload.System{system}
	}
	if t.Serve != "" && cmp.Or(server.Systems...) == workload.SystemFelix {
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

	withTLS := t.Serve == "" || deployment.Mentions(t.Serve, "cert") || cmp.Or(t.CAFile, t.Pin, t.ServerName, t.CertFile) != ""
	if nodes.Scheme != "" { // HOST:PORT implies nothing
		if err := readScheme(&server, t, nodes); err != nil {
			return server, err
		}
		withTLS = server.Scheme.TLS
	}
	var set workload.Settings
	if !withTLS {
		set = workload.Settings{"tls": "off"}
	}
	if server.Scheme.WebSocket {
		_ = set.Set(workload.TransportSetting + "=" + workload.OverWebSocket) // it is well-formed
	}
	for key, value := range t.SystemSet {
		if err := set.Set(key + "=" + value); err != nil {
			return server, cli.Usagef("correct the key system_set", "%s: %w", t.File, err)
		}
	}
	server.Set = set
	return server, nil
}

// readScheme sets the scheme of the server, and its systems unless the user has chosen one.
func readScheme(server *grid.Server, t deployment.Target, nodes deployment.Nodes) error {
	candidates, chosen := workload.Systems(), server.Systems != nil
	if chosen {
		candidates = server.Systems
	}
	if err := candidates[0].CheckKnown(); err != nil {
		return cli.Usagef(candidates[0].Hint("docs/reference/drivers.md tells how to add a system"), "%w", err)
	}
	server.Systems = slices.DeleteFunc(slices.Clone(candidates), func(system workload.System) bool {
		scheme, has := system.Scheme(nodes.Scheme)
		return !has || scheme.Generic && !chosen
	})
	switch usual, scheme, known := workload.SystemOfScheme(nodes.Scheme); {
	case !known:
		return cli.Usagef("use "+addressForms(candidates), "--broker %s: unknown scheme %s://", t, nodes.Scheme)
	case len(server.Systems) == 0 && chosen && scheme.WebSocket:
		return cli.Usagef("use "+addressForms(candidates)+", or --system "+systemsWith(scheme),
			"--system %s has no WebSocket, which %s:// means", candidates[0], nodes.Scheme)
	case len(server.Systems) == 0 && chosen:
		return cli.Usagef("leave --system out, or use "+addressForms(candidates),
			"--system %s cannot be used with %s://, which means %s", candidates[0], nodes.Scheme, usual)
	case len(server.Systems) == 0:
		return cli.Usagef("add --system "+systemsWith(scheme), "--broker %s: %s:// does not tell the system", t, nodes.Scheme)
	}
	if server.Scheme, _ = server.Systems[0].Scheme(nodes.Scheme); nodes.Path != "" && !server.Scheme.HasPath {
		return cli.Usagef("leave it out; --stream NAME chooses the topic", "--broker %s: %s:// takes no path", t, nodes.Scheme)
	}
	return nil
}

// systemsWith lists the systems that have the scheme.
func systemsWith(scheme workload.Scheme) string {
	var names []string
	for _, system := range workload.Systems() {
		if _, has := system.Scheme(scheme.Name); has {
			names = append(names, system.String())
		}
	}
	return enum.OneOf(names)
}

// addressForms lists the usual schemes of the systems, without their other spellings.
func addressForms(systems []workload.System) string {
	var forms []string
	for _, system := range systems {
		forms = append(forms, system.AddressForm(false), system.AddressForm(true))
	}
	forms = slices.DeleteFunc(phrase.Distinct(forms), func(form string) bool { return !strings.HasSuffix(form, "://") })
	return enum.OneOf(append(forms, "HOST:PORT"))
}
