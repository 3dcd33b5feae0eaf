package engine

import (
	"fmt"
	"slices"

	"felix/internal/experiment"
	"felix/internal/experiment/watch"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/machine/sentinel"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// Engine makes the experiment of a comparison. It provides the programs of the arms, and keeps ab.json up to date.
type Engine struct {
	Comparison // as drafted, until the session is open
	*cmd.Console
	Experiment  *experiment.Experiment
	Screen      *watch.Screen
	Description *gate.Experiment // ab.json: the comparison, and what has become of it, such as the trials that no longer count

	// AsGiven forbids changing the cases or the bench: a step of a bisection must keep the case that has regressed.
	AsGiven bool
	// Admit, if set, checks the arms in place of the engine, and may refuse some.
	Admit func(*Draft) error

	draft      *Draft
	forecastAt int // the pair after which Forecast has last spoken
}

// New returns an engine for the draft. It writes no files. secretArgs are what --resume needs again, with their secrets masked.
func New(c *cmd.Console, d *Draft, secretArgs []string) *Engine {
	x := &Engine{Console: c, draft: d, Description: d.Resumes}
	x.Screen = &watch.Screen{Live: c.Live, Say: c.Log, Each: d.Verbose, Name: x.nameOfTrial}
	secretArgs = slices.Concat([]string{d.Stored.Dir}, secretArgs, cmd.CommandFlags(d.Arms.Cells()))
	x.Experiment = experiment.New(experiment.Plan{
		Config: session.Config{
			Stored: d.Stored, Say: c.Log, Env: sentinel.Env(d.Sentinel), Calibrate: d.Calibrate,
			Timeout: d.Timeout, Cooldown: d.Cooldown, CoolAlone: d.CoolAlone,
			ResumeCommand: "matrix " + d.Kind + " --resume " + phrase.Shell(secretArgs...),
		},
		Pairs: &experiment.Pairs{First: d.FirstPair, Seed: d.Seed, PerBlock: d.KeepServer},
		Files: experiment.Files{
			Resumed: d.Resumes != nil, NoWait: d.NoWait, Create: x.createSession, Supersede: x.Supersede,
			Reload:   func() error { return x.Arms.Each(x.LoadPlans) },
			Continue: func() error { return x.checkServers(x.Arms) },
		},
		Budget: d.Budget, Watch: x.Screen.Show,
	})
	if d.Resumes != nil {
		x.Experiment.Superseded = d.Resumes.Superseded
	}
	x.adopt(d.Comparison)
	return x
}

func (x *Engine) adopt(c Comparison) {
	e := x.Experiment
	if x.Comparison, e.Arms = c, c.Arms.OfSession(); e.Pairs != nil {
		e.Pairs.Arms, e.Pairs.Scouting = e.Arms, c.Spec.Scouting
	}
}

// Dir returns the directory of the session.
func (x *Engine) Dir() string { return x.Experiment.Stored.Dir }

// DryRun prints the plan, once the cases are checked as far as that needs no build.
func (x *Engine) DryRun(p experiment.Policy, writePlan func(watch.Plan)) (err error) {
	e := x.Experiment
	e.Stop = x.Stops
	unchecked := !e.Resumed && slices.ContainsFunc(x.Arms, func(a *Arm) bool { return a.Source.File == "" })
	if e.Resumed { // the plan shows how much is recorded
		err = e.Read()
	} else if err = x.CheckSizes(e.Arms); err == nil && !unchecked {
		err = x.finalize(dry)
	}
	if err != nil {
		return err
	}
	plan := watch.Plan{Writer: x.Stdout}
	writePlan(plan)
	plan.Outlook(e, p)
	if unchecked {
		fmt.Fprintln(x.Stdout, cmd.Unchecked)
	} else if !e.Resumed {
		x.noteChangesOfPlan()
	}
	return nil
}

// Open makes a comparison ready for its first trial. The caller must call release to unlock the session and the machine.
func (x *Engine) Open() (release func(), err error) {
	x.Experiment.Stop = x.Stops
	if release, err = x.Experiment.Open(); err == nil {
		x.Description.ResumeCommand = x.Experiment.ResumeCommand
	}
	return release, err
}

// createSession finalizes the comparison, and writes ab.json.
func (x *Engine) createSession() (underTest runrecord.Build, err error) {
	e := x.Experiment
	if err := x.finalize(whole); err != nil {
		return underTest, err
	}
	x.Description = x.describe(x.Dir())
	if err := x.CheckSizes(e.Arms); err != nil {
		return underTest, err
	}
	if x.Bench == gate.BenchHead {
		e.Stored.Bench = new(x.Bench)
	}
	e.Stored.Grid = cmd.SessionGrid(x.draft.GridName, x.Why, e.Arms)
	return x.Arms.Head().Build, x.Description.Write(x.Dir())
}

// Supersede makes recorded trials no longer count.
func (x *Engine) Supersede(runIDs ...string) error {
	x.Description.Superseded = append(x.Description.Superseded, runIDs...)
	return x.Description.Write(x.Dir())
}

// OpenAndMeasure runs a planned comparison, and holds the session's locks while it does so.
func (x *Engine) OpenAndMeasure(p experiment.Policy) error {
	release, err := x.Open()
	if err != nil {
		return err
	}
	defer release()
	return x.Experiment.Measure(p)
}

// WriteBriefPlan says in four lines what is about to be measured, after what is doubtful about it.
func (x *Engine) WriteBriefPlan(p experiment.Policy) {
	plan := watch.Plan{Writer: x.Stderr, Brief: true}
	x.LogLeftOut(x.Arms[0].Grid)
	for _, text := range x.Doubts() {
		x.Log("warning: " + text)
	}
	switch {
	case x.Kind == gate.KindRank || x.Arms.ManyArms():
		plan.Line("sides", "%s", phrase.List(phrase.Each(x.Arms, func(a *Arm) string { return a.Name })))
	default:
		base, head := keepingDifference(secret.Hide(x.Arms[0].Text()), secret.Hide(x.Arms.Head().Text()), plan.Room())
		plan.Line("base", "%s", base)
		plan.Line("head", "%s", head)
	}
	plan.Outlook(x.Experiment, p)
}

// Interrupted reports whether the user has pressed Ctrl-C.
func (x *Engine) Interrupted() bool { return x.Stops.Soft.Err() != nil }

// Records returns the input of the verdict.
func (x *Engine) Records() []*runrecord.Record { return x.Experiment.Records() }

// plainNames returns what people call each case.
func (x *Engine) plainNames() []string {
	reported := x.Arms.ReportedNames()
	plain := bycase.PlainNames(reported)
	return phrase.Each(reported, func(name string) string { return plain[name] })
}

// nameOfTrial returns what the progress calls the case of a trial.
func (x *Engine) nameOfTrial(t session.Trial) string {
	if !slices.ContainsFunc(x.Arms, func(a *Arm) bool { return a.Grid == t.Arm.Grid }) { // an explanation has taken something out of it
		return "the reduced load"
	}
	return x.plainNames()[t.Case]
}
