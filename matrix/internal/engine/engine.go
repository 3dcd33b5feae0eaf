package engine

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/machine/sentinel"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/presets"
)

// Engine measures the arms of a comparison in pairs. It provides their programs, creates or reopens the session, and runs the trials.
type Engine struct {
	Comparison // as drafted, until the session is open
	Invocation
	*cmd.Console
	Resumed bool
	draft   *Draft
	policy  Policy

	Session     *session.Session // runs the trials and records them
	Design      *design.Pairs    // decides which trial comes next
	Description *gate.Experiment // ab.json: the comparison, and what has become of it, such as the trials that no longer count
	Began       time.Time        // when the clock for the budget started
	fittingTook time.Duration    // the trials that fitted the cost cases to base
	forecastAt  int              // the pair after which Forecast has last spoken
	pairLine    string           // progress line of the current pair
}

// Policy holds what the commands do differently. It also sets the callbacks of the engine's Session and Design.
type Policy struct {
	WritePlan func(io.Writer)
	Reopen    func() error          // loads the trials of a resumed session
	Design    func() session.Design // returns nil if there is nothing to measure

	// AsGiven forbids changing the cases or the bench: a step of a bisection must keep the case that has regressed.
	AsGiven bool
	// Admit, if set, checks the arms in place of the engine, and may refuse some.
	Admit func(*Draft) error
}

// New returns an engine for the draft. It writes no files. secretArgs are what --resume needs again, with their secrets masked.
func New(c *cmd.Console, d *Draft, secretArgs []string) *Engine {
	x := &Engine{Invocation: d.Invocation, Console: c, Resumed: d.Resumes != nil, draft: d, Description: d.Resumes}
	secretArgs = slices.Concat(secretArgs, cmd.CommandFlags(d.Arms.Cells()))
	x.Session = &session.Session{
		Stored: d.Stored, Say: c.Log, Model: presets.Model(), Env: sentinel.Env(d.Sentinel), Calibrate: d.Calibrate,
		Timeout: d.Timeout, Cooldown: d.Cooldown, CoolAlone: d.CoolAlone,
		ResumeCommand: "matrix " + d.Kind + " --resume " + phrase.Shell(slices.Concat([]string{d.Stored.Dir}, secretArgs)...),
	}
	x.Session.Model.KeepsServer = x.Session.KeepsServer
	x.Design = &design.Pairs{
		Pairs: d.Pairs, First: d.FirstPair, Seed: d.Seed, PerBlock: d.KeepServer, Scouting: d.Spec.Scouting, InTurns: x.runsInTurns,
	}
	x.adopt(d.Comparison)
	return x
}

func (x *Engine) adopt(c Comparison) {
	x.Comparison, x.Session.Arms, x.Design.Arms = c, c.Arms.OfSession(), c.Arms.OfSession()
}

// Dir returns the directory of the session.
func (x *Engine) Dir() string { return x.Session.Stored.Dir }

// DryRun prints the plan, once the cases are checked as far as that needs no build.
func (x *Engine) DryRun(p Policy) error {
	x.policy, x.Session.Stop = p, x.Stops
	if !x.Resumed {
		if err := x.CheckSizes(x.Session.Arms); err != nil {
			return err
		}
	}
	switch {
	case x.Resumed: // the plan shows how many pairs are already recorded
		if err := x.Session.ReadDone(x.Description.Superseded); err != nil {
			return err
		}
		p.WritePlan(x.Stdout)
	case slices.ContainsFunc(x.Arms, func(a *Arm) bool { return a.Source.File == "" }):
		p.WritePlan(x.Stdout)
		fmt.Fprintln(x.Stdout, cmd.Unchecked)
	default:
		final, err := x.finalize(dry)
		if err != nil {
			return err
		}
		x.adopt(final)
		p.WritePlan(x.Stdout)
		for _, note := range x.changesOfPlan() {
			x.Log(note)
		}
	}
	return nil
}

// Open makes a comparison ready for its first trial. It locks the session directory and the machine, then creates
// the session or reopens it. The caller must call release to unlock.
func (x *Engine) Open(p Policy) (release func(), err error) {
	x.policy, x.Session.Stop = p, x.Stops
	createOrReopen := x.createSession
	if x.Resumed {
		createOrReopen = x.reopenSession
	}
	release, err = x.Session.Open(!x.NoWait, createOrReopen)
	x.Began = time.Now().Add(-x.fittingTook) // fitting counts against --budget, but building does not
	return release, err
}

// createSession finalizes the comparison, and writes ab.json and session.json.
func (x *Engine) createSession() error {
	x.policy.WritePlan(x.Stderr)
	if err := session.CheckVacant(x.Dir()); err != nil {
		return err
	}
	final, err := x.finalize(whole)
	if err != nil {
		return err
	}
	x.adopt(final)
	x.Description = x.describe(x.Dir())
	x.Session.SayWarnings()
	if err := x.CheckSizes(x.Session.Arms); err != nil {
		return err
	}
	if err := x.Description.Write(x.Dir()); err != nil {
		return err
	}
	if x.Bench == gate.BenchHead {
		x.Session.Stored.Bench = new(x.Bench)
	}
	x.Session.Stored.Grid = cmd.SessionGrid(x.draft.GridName, x.Why, x.Session.Arms)
	return x.Session.Begin(x.Arms.Head().Build)
}

// reopenSession prepares a resumed session to continue.
func (x *Engine) reopenSession() error {
	if err := x.policy.Reopen(); err != nil {
		return err
	}
	x.Session.Stored.EndedAt = nil
	return x.Session.Note("resumed at " + time.Now().UTC().Format(time.RFC3339))
}

// Measure runs pairs until the policy needs no more, the time budget runs out or the user interrupts.
func (x *Engine) Measure() (err error) {
	x.Description.ResumeCommand = x.Session.ResumeCommand
	if order := x.policy.Design(); order != nil {
		err = x.Session.Run(order)
	}
	x.Live.Show("") // clear the status line
	if x.Interrupted() {
		x.Session.Stored.Notes = append(x.Session.Stored.Notes, "interrupted")
	}
	return x.Session.WithDiskHint(errors.Join(err, x.Session.End()))
}

// OpenAndMeasure runs a planned comparison, and holds the session's locks while it does so.
func (x *Engine) OpenAndMeasure(p Policy) error {
	release, err := x.Open(p)
	if err != nil {
		return err
	}
	defer release()
	return x.Measure()
}

// sayAndNote prints text for the user and adds it to the session's notes.
func (x *Engine) sayAndNote(text string) {
	x.Log(text)
	x.Session.Stored.Notes = append(x.Session.Stored.Notes, text)
}

// Interrupted reports whether the user has pressed Ctrl-C.
func (x *Engine) Interrupted() bool { return x.Stops.Soft.Err() != nil }

// Records returns the input of the verdict.
func (x *Engine) Records() []*runrecord.Record { return session.RecordsOf(x.Session.Done) }

// runsInTurns reports whether the arms run concurrently in the case, and publish in turns. They do so where
// possible, because changes in the machine's speed then affect them alike.
func (x *Engine) runsInTurns(caseIndex int) bool {
	// --canary derives a deliberate slowdown of head from base's first trial, which must finish first.
	slowdownUnknown := x.Canary > 0 && x.Arms.Head().Flags[caseIndex] == nil
	if slowdownUnknown {
		return false
	}
	if obstacle := session.SliceObstacle(x.Session.Done, caseIndex); obstacle != "" {
		line := x.Arms.CaseName(caseIndex) + " runs one trial after the other, so its pairs vary more: " + obstacle
		if !slices.Contains(x.Session.Stored.Notes, line) {
			x.Log(line)
			x.Session.FailOn(x.Session.Note(line))
		}
		return false
	}
	return session.CanTakeTurns(x.Session.Done, caseIndex, x.Design.Arms...)
}
