package experiment

import (
	"cmp"
	"context"
	"slices"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/presets"
)

// Plan says what is measured, where it is recorded, and for how long. It may change until the first trial.
type Plan struct {
	session.Config
	Pairs *Pairs // the order of trials that must run back to back; nil if there are none

	Budget       time.Duration // of all trials; 0 = none. A policy may set it later
	UntimedStart bool          // with OneServer, starting and warming the servers does not count
	Strict       bool          // a trial that outlasts the budget is interrupted

	Files
	// Run replaces the session, for a command that runs and stores a trial in its own way. Such a plan is not opened.
	Run func(session.Trial) (*runrecord.Record, error)
	// Watch gets the progress, on the goroutine of Measure. It may be nil.
	Watch func(Progress)
}

// Experiment measures a Plan.
type Experiment struct {
	Plan
	Servers

	// OutOfTime says that the budget has ended Measure, although the policy wanted more.
	OutOfTime bool

	session  *session.Session
	evidence *session.Session // whose trials show whether turns are fair
	opened   bool             // the session is this experiment's to end
	spent    time.Duration    // see Spend
	began    time.Time        // of the budget
	warned   bool             // see WarnOfBudget
	said     map[string]bool  // see SayOnce
}

// Servers is what a command may do with the servers of an experiment, apart from trials. session.Session explains the methods.
type Servers interface {
	CheckServer(*session.Arm) error
	RecordCheck(*session.Arm) error
	StopServer(*session.Arm) error
	PrepareBroker(ctx context.Context, a *session.Arm, allowUnknown []string, say func(string)) error
	Rehearse(a *session.Arm, twin bool) (finding.Finding, error)
}

// New returns the experiment of a plan. It writes no file.
func New(p Plan) *Experiment {
	x := &Experiment{Plan: p, said: map[string]bool{}}
	x.Stored = cmp.Or(x.Stored, &store.Session{})
	x.session = &session.Session{Config: &x.Config, Model: presets.Model()}
	x.session.Model.KeepsServer = x.KeepsServer
	x.Servers, x.evidence = x.session, x.session
	return x
}

// Aside returns an experiment whose pairs go into another file of the same session, and count for no verdict. The machine is warm, so
// its pair 0 is no warm-up.
func (x *Experiment) Aside(file string, arms []*session.Arm) *Experiment {
	aside := New(Plan{Pairs: &Pairs{Arms: arms, Seed: x.Pairs.Seed}, Watch: x.Watch, Config: session.Config{
		Stored: x.Stored, Arms: arms, File: file, ResumeCommand: x.ResumeCommand, Stop: x.Stop, Say: x.Say,
		Timeout: x.Timeout, Cooldown: x.Cooldown, CoolAlone: x.CoolAlone,
	}})
	aside.session.Model = x.session.Model
	if slices.Equal(arms, x.Arms) {
		aside.evidence = x.session
	}
	return aside
}

// Done returns the trials that count, in their order.
func (x *Experiment) Done() []session.Done { return x.session.Done }

// Records returns the records of Done.
func (x *Experiment) Records() []*runrecord.Record { return session.RecordsOf(x.Done()) }

// Interrupted reports whether the user has asked to stop.
func (x *Experiment) Interrupted() bool { return x.Stop.Soft.Err() != nil }

// SayOnce tells the user something, unless this invocation has done so. It reports whether it has spoken.
func (x *Experiment) SayOnce(text string) bool {
	if x.said[text] {
		return false
	}
	x.said[text] = true
	x.Say(text)
	return true
}

// Note tells the user something, and keeps it among the notes of the session. A note that is there already is not repeated.
func (x *Experiment) Note(text string) {
	if !slices.Contains(x.Stored.Notes, text) {
		x.Stored.Notes = append(x.Stored.Notes, text)
		x.Say(text)
	}
}

// Save writes session.json, whose content is x.Stored.
func (x *Experiment) Save() error { return store.WriteSession(x.Stored.Dir, x.Stored) }
