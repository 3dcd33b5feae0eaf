package main

import (
	"strings"

	"felix/internal/cli"
)

// repoFlags holds the flags that let matrix ab compare two commits of a third-party message broker, for
// example:
//
//	matrix ab --repo ../mybroker --build 'make server' --serve './server --port {port}' --system nats v1 v2
//
// The server is built from each commit, then started and measured. The benchmark has clients for
// several well-known protocols, and --system selects one. repoFlags is embedded in abOptions, which
// holds all flags of matrix ab.
type repoFlags struct {
	repo   string // directory of the repository; "" if --repo is not used
	build  string // shell command that builds a server; "" if there is nothing to build
	serve  string // command that starts a server on {port}, optionally with the TLS certificate {cert}
	system string // protocol that the server speaks, such as "nats"
}

func (o *abOptions) hasRepo() bool { return o.repo != "" }

// repoExample is the hint for a command line that lacks a part.
const repoExample = "write it as: matrix ab --repo ../mybroker --build 'make server' " +
	"--serve './server --port {port}' --system nats BASE HEAD"

// checkRepo rejects incomplete or contradictory uses of the repoFlags.
func (o *abOptions) checkRepo() error {
	if o.hasRepo() {
		return o.checkWithRepo()
	}
	return o.checkWithoutRepo()
}

// checkWithRepo requires the flags that --repo needs, and rejects those that it cannot honour.
func (o *abOptions) checkWithRepo() error {
	if o.serve == "" {
		return cli.Usagef(repoExample, "--repo needs --serve")
	}
	if o.system == "" {
		return cli.Usagef(repoExample, "--repo needs --system")
	}
	// --arm compares settings, not commits. --bench and --allow-unknown apply only to our own broker.
	for _, name := range []string{"arm", "bench", "allow-unknown"} {
		if o.flags.Changed(name) {
			return cli.Usagef("leave --"+name+" out", "--%s cannot be used with --repo", name)
		}
	}
	if o.aa { // matrix aa measures one commit against itself
		return nil
	}
	if o.base == "" || o.head == "" {
		return cli.Usagef(repoExample, "--repo needs two commits, BASE and HEAD")
	}
	return nil
}

// checkWithoutRepo rejects the flags that have a meaning only with --repo.
func (o *abOptions) checkWithoutRepo() error {
	switch {
	case o.build != "":
		return cli.Usagef(repoExample, "--build needs --repo")
	case o.serve != "":
		return cli.Usagef(repoExample, "--serve needs --repo")
	case o.system != "":
		return cli.Usagef(repoExample, "--system needs --repo")
	}
	return nil
}

// serverSettings returns the settings to add to every benchmark case so that it can connect to the
// third-party server.
func (o *abOptions) serverSettings() []string {
	settings := []string{"system=" + o.system}
	if !strings.Contains(o.serve, "{cert}") { // a server that gets no certificate cannot use TLS
		settings = append(settings, "system.tls=off")
	}
	return settings
}
