package engine

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

// provide builds or copies the programs of each arm into the session's directory. Which are needed depends on the comparison:
//
//	               system under test                       measured by
//	by default     the broker in the arm's latencydemo     the arm's latencydemo
//	--bench head   the arm's brokerd                       head's latencydemo
//	--repo         a server built from another repository  one shared latencydemo
func (p *preparation) provide() (err error) {
	if slices.ContainsFunc(p.Arms, func(a *Arm) bool { return a.Source != p.Arms[0].Source }) {
		err = p.provideOneBench()
	} else {
		err = p.provideFor(p.Arms, p.root)
	}
	switch {
	case err != nil:
		return err
	case p.Bench == gate.BenchHead:
		for _, a := range p.Arms {
			a.Binary, a.BenchBuild, a.Build = p.Arms.Head().Binary, &p.ofBench, session.Measured(a.Build, p.ofBench)
		}
		return nil
	case p.Arms.hasRepo():
		return p.buildServers()
	}
	p.warnIfIdentical(p.Arms[0], p.Arms.Head())
	return p.buildTargets()
}

// provideProgramsPerArm puts the programs of each arm into a directory of its own. It builds base and head at the same time.
func (p *preparation) provideProgramsPerArm() error {
	provide := func(a *Arm) error { return p.provideFor(Arms{a}, filepath.Join(p.root, a.Name)) }
	if p.Range != nil || len(p.Arms) != 2 {
		return p.eachArm(provide)
	}
	ofHead := make(chan error)
	go func() { ofHead <- provide(p.Arms.Head()) }()
	return cmp.Or(provide(p.Arms[0]), <-ofHead)
}

// provideFor puts the programs of arms with one source into dir. An arm's Build becomes that of the program that contains the
// broker under test.
func (p *preparation) provideFor(arms Arms, dir string) error {
	brokerOnly, hasHead := p.Bench == gate.BenchHead, arms.Head() == p.Arms.Head()
	var programs []string
	if hasHead || !brokerOnly {
		programs = append(programs, builds.BenchFile)
	}
	if brokerOnly {
		programs = append(programs, builds.BrokerFile)
	}
	built, err := arms[0].Source.Provide(p.x.Stops.Soft, arms[0].Name, dir, p.x.Log, programs...)
	if err != nil {
		return err
	}
	for _, a := range arms {
		a.Binary, a.Build = filepath.Join(dir, builds.BenchFile), built[builds.BenchFile]
		if brokerOnly {
			a.Broker, a.Build = &session.Broker{Binary: filepath.Join(dir, builds.BrokerFile)}, built[builds.BrokerFile]
		}
	}
	if hasHead {
		p.ofBench = built[builds.BenchFile]
	}
	return nil
}

// warnIfIdentical warns if different commits or files have produced identical binaries and neither
// arm has settings.
func (p *preparation) warnIfIdentical(base, head *Arm) {
	baseSum, headSum := base.Build.BinarySHA256, head.Build.BinarySHA256
	identical := baseSum != nil && headSum != nil && *baseSum == *headSum
	noSettings := len(base.allSettings()) == 0 && len(head.allSettings()) == 0 && base.sameServer(head)
	if base.Source != head.Source && identical && noSettings {
		p.x.Log("base and head are identical binaries: every difference is noise")
	}
}

// buildServers builds each arm's server from the repository given by --repo. Arms with the same commit and target share one server.
func (p *preparation) buildServers() error {
	base := p.Arms[0]
	ofBase := base.Target // before it moves into its clone
	return p.eachArm(func(a *Arm) error {
		a.BenchBuild = &p.ofBench
		if a != base && a.sameFiles(base) && reflect.DeepEqual(a.Target, ofBase) {
			a.Target, a.Build = base.Target, base.Build
			return nil
		}
		repo := builds.Repo{Dir: a.Repo, Command: a.Target.Build}
		repo.Subdir = subdirOf(repo.Dir, a.Target.Dir())
		clone := filepath.Join(p.root, a.Name, builds.ServerDir)
		a.Target.ServeDir = filepath.Join(clone, repo.Subdir)
		p.x.Logf("building %s: commit %s of %s%s", a.Name, phrase.ShortHash(a.Commit), repo.Dir, a.Work.Clause())
		build, err := repo.Build(p.x.Stops.Soft, a.Commit, a.Work, clone)
		if err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
		a.Build = session.Measured(build, p.ofBench)
		return nil
	})
}

// subdirOf returns where dir lies in the repository, or "" if it lies outside.
func subdirOf(repo, dir string) string {
	if dir == "" {
		return ""
	}
	const root, prefix = "--show-toplevel", "--show-prefix"
	ofRepo, _ := git.Runner{Dir: repo}.Run("rev-parse", root) // "" for a bare repository
	if ofDir, err := (git.Runner{Dir: dir}).Run("rev-parse", root); err != nil || ofDir != ofRepo {
		return ""
	}
	subdir, _ := git.Runner{Dir: dir}.Run("rev-parse", prefix) // git has just answered there
	return subdir
}

// buildTargets runs the build command of each distinct target, where the user keeps it.
func (p *preparation) buildTargets() error {
	for i, a := range p.Arms {
		if a.Target.Build == "" || slices.ContainsFunc(p.Arms[:i], a.sameServer) {
			continue
		}
		p.x.Logf("building the server of %s", a.Name)
		if err := a.Target.RunBuild(p.x.Stops.Soft); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	return nil
}

// Two sides can be compared only if the same code measures them. Unless --bench says otherwise, that is head's:
//
//   - Base is built with head's measuring code, so broker and client are compared as always.
//   - If that cannot be done, head's latencydemo measures the brokerd of each side, as with --bench head. Then both sides
//     have head's client, and the gate passes only if the client is known to be unchanged.

// ChooseBench plans to build the other arms with the measuring code of head, where the sources show that it has changed.
func (d *Draft) ChooseBench() (err error) {
	head := d.Arms.Head()
	for _, a := range slices.Backward(d.Arms[:len(d.Arms)-1]) { // d.changes ends as those since base
		if d.changes, err = head.Source.ChangesSince(a.Source); err != nil {
			return err
		}
		if d.changes.Bench {
			a.Source.BenchOf = &head.Source
		}
	}
	d.BenchInBase, d.MayFallBack = d.Arms[0].Source.BenchOf != nil, true
	return nil
}

// provideOneBench is provideProgramsPerArm, but turns to --bench head if it does not result in one bench for both sides.
func (p *preparation) provideOneBench() error {
	base, head := p.Arms[0], p.Arms.Head()
	err := p.provideProgramsPerArm()
	ofBase, ofHead := base.Build.BenchDigest, head.Build.BenchDigest
	switch {
	case !p.MayFallBack || p.x.AsGiven:
		return err
	case err == nil && ofBase != nil && ofHead != nil && *ofBase != *ofHead:
		p.x.Log("the benchmark harness of the two binaries differs")
	case errors.As(err, new(builds.ProtocolError)) && base.Source.BenchOf != nil: // the protocol is head's
		return fmt.Errorf("with the benchmark harness of head, %w", err)
	case err != nil && base.Source.BenchOf != nil && base.Binary == "" && !p.x.Interrupted() && !session.DiskFull(err):
		p.x.Log(err.Error())
		p.x.Log(builds.FitHint)
	case errors.As(err, new(builds.ProtocolError)) && base.Binary == "":
		p.x.Log(err.Error())
	default:
		return err
	}
	if err := p.measureBrokersOnly(); err != nil {
		return err
	}
	return p.provideProgramsPerArm()
}

// measureBrokersOnly changes the plan to that of --bench head.
func (p *preparation) measureBrokersOnly() error {
	p.Bench, p.BenchInBase = gate.BenchHead, false
	notFelix := func(c workload.PlannedCase) bool { return c.Case.System != workload.SystemFelix }
	for _, a := range p.Arms {
		if !a.Target.IsZero() || slices.ContainsFunc(a.Grid.Cells, notFelix) {
			return cli.Usagef("measure both with one latencydemo, as --bin, or use --bench own",
				"base and head have different benchmark harnesses, and %s has no brokerd to measure instead", a.Name)
		}
		a.Source.BenchOf, a.BrokerOnly = nil, true
		if err := a.SetGrid(); err != nil {
			return err
		}
	}
	p.x.Logf("bench      %s", BenchOfBrokers)
	if c := p.changes; c.Client || !c.Known {
		p.Unjudged = "the client may have changed, but head's client runs on both sides: " +
			"change bench and client in separate commits, or judge only the broker with --bench head"
		p.x.Log("the gate can fail, but not pass: " + p.Unjudged)
	}
	return nil
}

// BenchOfBrokers is what a plan says of gate.BenchHead.
const BenchOfBrokers = "head: the latencydemo of head measures the brokerd of each arm"
