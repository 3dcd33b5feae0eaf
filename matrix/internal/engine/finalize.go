package engine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/crowded"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// preparation makes the changes to a draft that need its programs or its servers.
type preparation struct {
	*Draft
	x       *Engine
	root    string          // the absolute path of the session's directory
	ofBench runrecord.Build // of head's latencydemo, once that is there
}

// depth says how far a preparation goes.
type depth int

const (
	dry depth = iota // it builds nothing, and starts no server
	whole
)

// finalize lists the late changes in their order, and adopts the comparison that is measured.
func (x *Engine) finalize(to depth) error {
	p := &preparation{Draft: x.draft, x: x}
	allMustRun := x.Admit == nil
	mayFit := allMustRun && !x.AsGiven
	for _, step := range []struct {
		applies bool
		change  func() error
	}{
		{to == dry, p.useGivenPrograms},
		{to == whole, p.build}, // may fall back to gate.BenchHead, and skip commits of a sweep
		{!allMustRun, func() error { return x.Admit(p.Draft) }},
		{mayFit, p.fitToPrograms},
		{allMustRun, p.loadAllPlans},
		{allMustRun && to == whole, p.tryServers},
		{mayFit && to == whole, p.fitToBase},
		{true, p.checkGuarantees},
	} {
		if !step.applies {
			continue
		}
		if err := step.change(); err != nil {
			return err
		}
	}
	x.adopt(p.Comparison)
	return nil
}

// UnmeasurableError indicates that an arm cannot be measured, for example because its commit does not build.
type UnmeasurableError struct{ error }

func (e UnmeasurableError) Unwrap() error { return e.error }

// useGivenPrograms takes the latencydemo that would measure each arm from where it is.
func (p *preparation) useGivenPrograms() error {
	use := func(a *Arm) (err error) {
		of := a
		if p.Bench == gate.BenchHead {
			of = p.Arms.Head()
		}
		if a.Binary, err = filepath.Abs(of.Source.File); err != nil {
			return err
		}
		return of.Source.CheckProtocol(p.x.Stops.Soft, of.Name, a.Binary)
	}
	err := p.Arms.Each(use)
	if !p.MayFallBack || !errors.As(err, new(builds.ProtocolError)) || use(p.Arms.Head()) != nil {
		return err
	}
	p.x.Log(err.Error())
	return cmp.Or(p.measureBrokersOnly(), p.Arms.Each(use))
}

func (p *preparation) build() (err error) {
	if p.root, err = filepath.Abs(p.x.Dir()); err != nil {
		return err
	}
	if err = p.provide(); err != nil && !session.DiskFull(err) { // a full disk is not the commit's fault
		return UnmeasurableError{err}
	}
	return err
}

// eachArm calls prepare for each arm. In a sweep it takes the ends first, and goes on without any other commit for which prepare fails.
func (p *preparation) eachArm(prepare func(*Arm) error) error {
	if p.Range == nil {
		return p.Arms.Each(prepare)
	}
	for _, a := range slices.Concat(Arms{p.Arms[0], p.Arms.Head()}, p.Arms[1:len(p.Arms)-1]) {
		switch err := prepare(a); {
		case err == nil:
		case p.x.Interrupted() || session.DiskFull(err):
			return err
		case !a.Aside && !p.Arms.hasRepo() && a.Binary == "": // the hint of matrix ab names --base
			return cli.Usagef("choose a range whose ends build", "%w", err)
		case !a.Aside:
			return err
		default:
			why := strings.TrimPrefix(secret.Hide(err.Error()), a.Name+": ")
			p.Range.Skip(a.Name, why)
			p.x.Experiment.Note("skipped " + a.Name + ": " + why)
			p.Arms = p.Arms.Without(a)
			p.x.Experiment.Arms = p.Arms.OfSession()
		}
	}
	return nil
}

// loadAllPlans lets the latencydemo of each arm check its cases.
func (p *preparation) loadAllPlans() error {
	if err := p.eachArm(p.x.LoadPlans); err != nil {
		return UnmeasurableError{err}
	}
	return nil
}

func (p *preparation) tryServers() error {
	err := p.x.checkServers(p.Arms)
	if err != nil && p.Arms.hasRepo() { // the server of a commit does not start
		return UnmeasurableError{err}
	}
	return err
}

// checkServers sends a message through each distinct server, with each of the settings that it is said to have.
func (x *Engine) checkServers(arms Arms) error {
	for i, a := range arms {
		alike := func(b *Arm) bool {
			return a.sameServer(b) && maps.Equal(a.Grid.Cells[0].Case.SystemSet, b.Grid.Cells[0].Case.SystemSet)
		}
		if slices.ContainsFunc(arms[:i], alike) {
			continue
		}
		check := x.Experiment.CheckServer
		if i > 0 && !x.Experiment.Resumed && a.Target.Serve != "" && a.Target.Serve == arms[0].Target.Serve {
			check = x.Experiment.RecordCheck // the command works for the first arm, so a failure is a fault of this one
		}
		if first := &a.Grid.Cells[0]; first.Cost || canSpareStreams(first) {
			check = func(*session.Arm) error { return x.checkReduced(a) }
		}
		if err := check(&a.Arm); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	return nil
}

// checkReduced checks the server of an arm whose first case may not fit the server yet.
func (x *Engine) checkReduced(a *Arm) error {
	bare, err := x.reducedArm(a, 0, reduction{without: crowded.Ingredients, oneStream: canSpareStreams(&a.Grid.Cells[0])})
	if err != nil {
		return err
	}
	return x.Experiment.CheckServer(&bare.Arm)
}

// LoadPlans asks the arm's binaries for the effective settings of each case, and stores the answers in
// a.Plans. This catches unknown settings before the first trial.
func (x *Engine) LoadPlans(a *Arm) error { return x.askForPlans(a, x.Experiment.Note) }

func (x *Engine) askForPlans(a *Arm, say func(string)) error {
	fullArm := a.Arm // work on a copy with the full grid, because a.Grid may omit the broker settings
	fullArm.Grid = a.FullGrid
	if err := fullArm.DryRun(x.Stops.Soft); err != nil {
		return fmt.Errorf("%s: %w", a.Name, cmd.GridUsageError(err))
	}
	if a.Broker != nil {
		if err := x.Experiment.PrepareBroker(x.Stops.Soft, &fullArm, x.draft.AllowUnknown, say); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	a.Plans = fullArm.Plans
	a.Flags = make([][]string, len(a.Grid.Cells)) // extra flags per case; used only by --canary
	return nil
}

// checkGuarantees rejects an unfair comparison of arms with different delivery guarantees, as when only
// one arm writes messages to disk. Where that is allowed, it notes the differences.
func (p *preparation) checkGuarantees() error {
	guarantee := func(a *Arm, caseIndex int) runrecord.SidePromise {
		plan := &a.Plans[caseIndex]
		return runrecord.SidePromise{Side: p.nameOf(a), System: plan.Case.System, Batch: plan.Case.Batch, Promise: plan.Promise}
	}
	var differences []string
	for _, a := range p.Arms[1:] {
		for caseIndex := range a.Plans {
			if d := runrecord.PromiseDifference(guarantee(p.Arms[0], caseIndex), guarantee(a, caseIndex)); d != "" {
				differences = append(differences, d)
				break // one case of each arm is enough
			}
		}
	}
	if len(differences) > 0 && !p.AllowUnequal {
		const hint = "add --unequal to compare them all the same, or choose settings with equal guarantees"
		return cli.Usagef(hint, "unequal guarantees: %s", differences[0])
	}
	p.Unequal = strings.Join(differences, ". ")
	return nil
}
