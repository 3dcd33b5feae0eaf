package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// provideBinaries builds or copies the programs of all arms. An arm is one side of a comparison, usually base or head.
// latencydemo is the benchmark program. What it measures depends on the flags:
//
//	               measured in each arm                 measured by
//	by default     the broker inside its latencydemo    the same latencydemo
//	--bench head   its brokerd, a broker alone          the latencydemo of head
//	--repo         its server, from another repository  a latencydemo that all arms share
func (x *experiment) provideBinaries() error {
	base, head := x.arms[0], x.head()
	byHead := x.opts.bench == gate.BenchHead
	// Arms that differ only in their settings share their programs. Otherwise each arm has a directory of its own.
	shared := !slices.ContainsFunc(x.arms, func(a *arm) bool { return a.source != base.source })
	root, err := filepath.Abs(x.Dir)
	if err != nil {
		return err
	}
	var builds map[string]runrecord.Build // by program
	for _, a := range x.arms {
		dir := root
		if !shared {
			dir = filepath.Join(root, a.Name)
		}
		if !shared || a == base {
			var programs []string
			if !byHead || shared || a == head {
				programs = append(programs, session.BenchFile)
			}
			if byHead {
				programs = append(programs, session.BrokerFile)
			}
			if builds, err = a.source.Provide(x.Stop.Soft, a.Name, dir, x.say, programs...); err != nil {
				return err
			}
		}
		a.Binary, a.Build = filepath.Join(dir, session.BenchFile), builds[session.BenchFile]
		if byHead {
			a.Broker, a.Build = &session.Broker{Binary: filepath.Join(dir, session.BrokerFile)}, builds[session.BrokerFile]
		}
	}
	bench := builds[session.BenchFile] // of head, which is the last arm
	switch {
	case byHead:
		for _, a := range x.arms {
			a.Binary, a.BenchBuild, a.Build = head.Binary, &bench, session.Measured(a.Build, bench)
		}
	case x.opts.hasRepo():
		return x.buildServers(root, bench)
	default:
		x.warnIfIdentical(base, head)
	}
	return nil
}

// buildServers builds the server of each arm from its commit of the repository that --repo names. Arms with the same commit
// share one server. root is the session's directory, and bench the latencydemo that measures the servers.
func (x *experiment) buildServers(root string, bench runrecord.Build) error {
	repo := session.Repo{Dir: x.opts.repo, Command: x.opts.build}
	base := x.arms[0] // with --repo, the only other arm is head
	for _, a := range x.arms {
		a.BenchBuild = &bench
		if a != base && a.commit == base.commit {
			a.Server, a.Build = base.Server, base.Build
			continue
		}
		a.Server = &session.Server{Command: x.opts.serve, Dir: filepath.Join(root, a.Name, session.ServerDir)}
		x.sayf("building %s: commit %s of %s", a.Name, a.commit[:12], x.opts.repo)
		build, err := repo.Build(x.Stop.Soft, a.commit, a.Server.Dir)
		if err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
		a.Build = session.Measured(build, bench)
	}
	return nil
}

// warnIfIdentical tells the user if two commits or files turn out to be the same binary, and no setting differs.
func (x *experiment) warnIfIdentical(base, head *arm) {
	b, h := base.Build.BinarySHA256, head.Build.BinarySHA256
	identical := b != nil && h != nil && *b == *h
	noSettings := len(base.settings)+len(base.Env)+len(head.settings)+len(head.Env) == 0
	if base.source != head.source && identical && noSettings {
		x.say("base and head are identical binaries: every difference is noise")
	}
}
