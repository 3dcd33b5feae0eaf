package experiment

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Files is what only a command knows about the programs and the files of its session.
type Files struct {
	Resumed bool // the session exists
	NoWait  bool // fail instead of waiting if another measurement has the machine

	// Create provides the programs of a new session and writes the command's own files. It returns the build under test.
	Create func() (runrecord.Build, error)
	// Reload gives the arms of a resumed session what was not stored, such as their plans. It may be nil.
	Reload func() error
	// Continue is called if a resumed session is about to get more trials, as to check its servers. It may be nil.
	Continue func() error

	// Superseded has the run ids of the recorded trials that no longer count. Supersede stores more of them, and is needed with Pairs.
	Superseded []string
	Supersede  func(runIDs ...string) error
}

// Open locks the session's directory and the machine, and creates or resumes the session. The caller must call release.
func (x *Experiment) Open() (release func(), err error) {
	x.opened = true
	if x.Resumed {
		return x.session.Open(!x.NoWait, x.resume)
	}
	return x.session.Open(!x.NoWait, x.create)
}

func (x *Experiment) create() error {
	if err := session.CheckVacant(x.Stored.Dir); err != nil { // another process may have come while this one waited for the lock
		return err
	}
	underTest, err := x.Create()
	if err != nil {
		return err
	}
	x.session.SayWarnings()
	return x.session.Begin(underTest)
}

// resume reads the trials so far. It fails if new ones would not be comparable with them.
func (x *Experiment) resume() error {
	if err := x.session.CheckSamePrograms(); err != nil {
		return err
	}
	if x.Reload != nil {
		if err := x.Reload(); err != nil {
			return err
		}
	}
	if err := cmp.Or(x.Read(), x.session.CheckSameEnvironment()); err != nil || x.Pairs == nil {
		return err
	}
	return x.supersedeTornPairs()
}

// Read loads the recorded trials, and changes no file. Open does that too.
func (x *Experiment) Read() error { return x.session.ReadDone(x.Superseded) }

// supersedeTornPairs makes an incomplete pair run again in full. Its old trials stay on disk.
func (x *Experiment) supersedeTornPairs() error {
	var torn []string
	for _, d := range x.Pairs.torn(x.Done()) {
		torn = append(torn, d.Record.RunID)
		x.Say(fmt.Sprintf("pair %d of %s was interrupted and is run again: trial %s of %s no longer counts",
			d.Pair, d.GridCase().Name, d.Record.RunID, d.Arm.Name))
	}
	if torn == nil {
		return nil
	}
	x.session.Done = slices.DeleteFunc(x.Done(), func(d session.Done) bool { return slices.Contains(torn, d.Record.RunID) })
	return x.Supersede(torn...)
}

// reopen marks a resumed session as unfinished, if its servers are still those that it has measured. A session that gets no further
// trial needs none of that.
func (x *Experiment) reopen() error {
	if err := x.session.CheckSameCommit(); err != nil {
		return err
	}
	if x.Continue != nil {
		if err := x.Continue(); err != nil {
			return err
		}
	}
	x.Stored.EndedAt = nil
	x.Stored.Notes = append(x.Stored.Notes, "resumed at "+time.Now().UTC().Format(time.RFC3339))
	return x.Save()
}

// end writes the time of the end into session.json, even if the session is incomplete.
func (x *Experiment) end() error {
	if x.Interrupted() {
		x.Stored.Notes = append(x.Stored.Notes, "interrupted")
	}
	x.Stored.EndedAt = new(time.Now().UTC())
	return x.Save()
}
