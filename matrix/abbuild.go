package main

import (
	"fmt"
	"path/filepath"

	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
)

// provideBinaries builds or copies the programs of each arm into the session directory. An arm is one
// side of the comparison, usually base or head.
//
// latencydemo is the benchmark program, and brokerd is the standalone broker. Which programs are
// needed depends on the flags:
//
//	               system under test                       measured by
//	by default     the broker in the arm's latencydemo     the arm's latencydemo
//	--bench head   the arm's brokerd                       head's latencydemo
//	--repo         a server built from another repository  one shared latencydemo
func (x *experiment) provideBinaries() error {
	root, err := filepath.Abs(x.Dir)
	if err != nil {
		return err
	}
	var bench runrecord.Build // of head's latencydemo
	if x.armsShareSource() {
		bench, err = x.provideSharedPrograms(root)
	} else {
		bench, err = x.provideProgramsPerArm(root)
	}
	if err != nil {
		return err
	}
	switch {
	case x.opts.bench == gate.BenchHead:
		x.measureAllWithHead(bench)
	case x.opts.hasRepo():
		return x.buildServers(root, bench)
	default:
		x.warnIfIdentical(x.arms[0], x.head())
	}
	return nil
}

// armsShareSource reports whether the programs of all arms come from the same commit or file.
func (x *experiment) armsShareSource() bool {
	for _, a := range x.arms {
		if a.source != x.arms[0].source {
			return false
		}
	}
	return true
}

// provideSharedPrograms puts one set of programs for all arms into root. It returns the build of
// latencydemo.
func (x *experiment) provideSharedPrograms(root string) (runrecord.Build, error) {
	base := x.arms[0]
	programs := x.programsOf(x.head()) // head needs every program that any arm needs
	built, err := base.source.Provide(x.Stop.Soft, base.Name, root, x.say, programs...)
	if err != nil {
		return runrecord.Build{}, err
	}
	for _, a := range x.arms {
		x.assignPrograms(a, root, built)
	}
	return built[builds.BenchFile], nil
}

// provideProgramsPerArm puts the programs of each arm into a subdirectory of root. It returns the
// build of head's latencydemo.
func (x *experiment) provideProgramsPerArm(root string) (runrecord.Build, error) {
	var bench runrecord.Build
	for _, a := range x.arms {
		dir := filepath.Join(root, a.Name)
		built, err := a.source.Provide(x.Stop.Soft, a.Name, dir, x.say, x.programsOf(a)...)
		if err != nil {
			return runrecord.Build{}, err
		}
		x.assignPrograms(a, dir, built)
		if a == x.head() {
			bench = built[builds.BenchFile]
		}
	}
	return bench, nil
}

// programsOf returns the names of the programs that are needed from a's source.
func (x *experiment) programsOf(a *arm) []string {
	if x.opts.bench != gate.BenchHead {
		return []string{builds.BenchFile}
	}
	if a == x.head() {
		return []string{builds.BenchFile, builds.BrokerFile}
	}
	return []string{builds.BrokerFile}
}

// assignPrograms makes a use the programs in dir. builds describes them, by name. a.Build becomes
// the build of the program that contains the broker under test.
func (x *experiment) assignPrograms(a *arm, dir string, built map[string]runrecord.Build) {
	a.Binary = filepath.Join(dir, builds.BenchFile)
	if x.opts.bench == gate.BenchHead {
		a.Broker = &session.Broker{Binary: filepath.Join(dir, builds.BrokerFile)}
		a.Build = built[builds.BrokerFile]
	} else {
		a.Build = built[builds.BenchFile]
	}
}

// measureAllWithHead makes every arm run head's latencydemo, whose build is bench.
func (x *experiment) measureAllWithHead(bench runrecord.Build) {
	for _, a := range x.arms {
		a.Binary = x.head().Binary
		a.BenchBuild = &bench
		a.Build = session.Measured(a.Build, bench)
	}
}

// buildServers builds each arm's server from the repository given by --repo, in a subdirectory of
// root. Arms with the same commit share one server. bench is the build of the latencydemo that
// measures the servers.
func (x *experiment) buildServers(root string, bench runrecord.Build) error {
	repo := builds.Repo{Dir: x.opts.repo, Command: x.opts.build}
	base := x.arms[0] // with --repo, the only other arm is head
	for _, a := range x.arms {
		a.BenchBuild = &bench
		if a != base && a.commit == base.commit {
			a.Server = base.Server
			a.Build = base.Build
			continue
		}
		a.Server = &builds.Server{Command: x.opts.serve, Dir: filepath.Join(root, a.Name, builds.ServerDir)}
		x.sayf("building %s: commit %s of %s", a.Name, phrase.ShortHash(a.commit), x.opts.repo)
		build, err := repo.Build(x.Stop.Soft, a.commit, a.Server.Dir)
		if err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
		a.Build = session.Measured(build, bench)
	}
	return nil
}

// warnIfIdentical warns if different commits or files have produced identical binaries and neither
// arm has settings.
func (x *experiment) warnIfIdentical(base, head *arm) {
	baseSum, headSum := base.Build.BinarySHA256, head.Build.BinarySHA256
	identical := baseSum != nil && headSum != nil && *baseSum == *headSum
	noSettings := len(base.allSettings()) == 0 && len(head.allSettings()) == 0
	if base.source != head.source && identical && noSettings {
		x.say("base and head are identical binaries: every difference is noise")
	}
}
