package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// provideBinaries builds or copies the programs needed to measure each arm (one side of the comparison, usually base or head)
// into the session directory. Which programs are needed depends on the flags. latencydemo is the benchmark program, and brokerd
// is the standalone broker:
//
//	               system under test                       measured by
//	by default     the broker in the arm's latencydemo     the arm's latencydemo
//	--bench head   the arm's brokerd                       head's latencydemo
//	--repo         a server built from another repository  one shared latencydemo
func (x *experiment) provideBinaries() error {
	base, head := x.arms[0], x.head()
	measuredByHead := x.opts.bench == gate.BenchHead
	// Arms that differ only in their settings share one set of programs. Otherwise each arm gets its own directory.
	sameSource := !slices.ContainsFunc(x.arms, func(a *arm) bool { return a.source != base.source })
	root, err := filepath.Abs(x.Dir)
	if err != nil {
		return err
	}
	var builds map[string]runrecord.Build // by program name
	for _, a := range x.arms {
		dir := root
		if !sameSource {
			dir = filepath.Join(root, a.Name)
		}
		if !sameSource || a == base { // shared programs are provided once, for base
			var programs []string
			needsBench := !measuredByHead || sameSource || a == head
			if needsBench {
				programs = append(programs, session.BenchFile)
			}
			if measuredByHead {
				programs = append(programs, session.BrokerFile)
			}
			if builds, err = a.source.Provide(x.Stop.Soft, a.Name, dir, x.say, programs...); err != nil {
				return err
			}
		}
		a.Binary, a.Build = filepath.Join(dir, session.BenchFile), builds[session.BenchFile]
		if measuredByHead {
			a.Broker = &session.Broker{Binary: filepath.Join(dir, session.BrokerFile)}
			a.Build = builds[session.BrokerFile]
		}
	}
	bench := builds[session.BenchFile] // head's latencydemo, because head is the last arm
	switch {
	case measuredByHead:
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

// buildServers builds each arm's server from the repository given by --repo. Arms with the same commit share one server. root
// is the session directory. bench is the build of the latencydemo that measures the servers.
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

// warnIfIdentical warns if different commits or files have produced identical binaries and neither arm has settings.
func (x *experiment) warnIfIdentical(base, head *arm) {
	baseSum, headSum := base.Build.BinarySHA256, head.Build.BinarySHA256
	identical := baseSum != nil && headSum != nil && *baseSum == *headSum
	noSettings := len(base.settings)+len(base.Env)+len(head.settings)+len(head.Env) == 0
	if base.source != head.source && identical && noSettings {
		x.say("base and head are identical binaries: every difference is noise")
	}
}
