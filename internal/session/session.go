// Package session runs a series of benchmark trials and stores their records in one directory.
//
// A trial measures one workload in a fresh process of the benchmark program, latencydemo. The
// workloads form a grid, with one cell per combination of parameters. An Arm is a build to measure
// on such a grid, and a Design decides which trial comes next.
//
// Session.Open locks the directory and the machine, and Session.Run runs the trials. A stopped
// session can be continued from its records with Session.Resume.
package session

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Session runs trials and adds their records to its directory. Set the exported fields, except the
// results, before Run.
type Session struct {
	*runrecord.Session              // the directory and the content of session.json
	Arms               []*Arm       // the builds or configurations to measure; a single arm has no name
	ResumeCommand      string       // shell command that resumes the session, shown in hints
	Stop               cli.Stops    // Stop.Soft ends the session gracefully; Stop.Hard kills the running trial
	Say                func(string) // prints a line for the user; must be safe for concurrent use

	// How trials are run.
	Model     *workload.DurationModel // estimates how long trials take
	Timeout   time.Duration           // per trial; 0 = four times the estimated duration, but at least two minutes
	Cooldown  time.Duration           // pause before each trial
	WaitQuiet time.Duration           // maximum wait for an idle machine before a trial; 0 = do not wait
	Sentinel  time.Duration           // duration of each machine speed test before a trial; 0 = no tests
	Calibrate bool                    // test latencydemo's accuracy before the first trial, unless already done
	File      string                  // name of the file for the records; "" = runrecord.RecordsFile

	// Progress callbacks.
	Started func(Trial) // called before a trial's process starts; may be nil
	Ended   func(Done)  // called after a trial's record was written; may be nil

	// Results, filled by Resume and Run.
	Done      []Done              // finished trials, in order, except superseded ones
	Sentinels []*runrecord.Record // results of the machine speed tests

	calibration *runrecord.Calibration // nil if the session is not calibrated
	lastOrder   int                    // Record.Order of the latest record
	runErr      error                  // set by FailOn; Run stops once it is non-nil
}

// Design decides which trial comes next. The answer depends only on the trials that have run, so a
// resumed session continues like one that was never stopped.
type Design interface {
	Next(done []Done) (t Trial, more bool)
}

// Run runs trials until the design has no more, the user stops the session, or FailOn is called
// with an error. It returns the errors passed to FailOn. A failed trial is not an error: the
// failure is stored in the trial's record.
func (s *Session) Run(d Design) error {
	s.checkSecrets()
	if s.Calibrate {
		s.FailOn(s.calibrate())
	}
	// Trials can run without a calibration. SessionReader reports a damaged file later.
	s.calibration, _ = runrecord.ReadCalibration(s.Session)
	for s.runErr == nil && s.Stop.Soft.Err() == nil {
		t, more := d.Next(s.Done)
		if !more || s.runErr != nil { // Next may have called FailOn
			break
		}
		s.FailOn(s.runAndRecord(t))
	}
	return s.runErr
}

// FailOn makes Run stop and return err. It does nothing if err is nil. Callbacks and designs may
// call FailOn during Run.
func (s *Session) FailOn(err error) { s.runErr = errors.Join(s.runErr, err) }

// Trial is one attempt to measure a Slot.
type Trial struct {
	Arm *Arm
	Slot
	Attempt  int // 1-based number of this attempt
	Attempts int // maximum number of attempts
	Pair     int // in a comparison, the 0-based round (one trial per arm); Slot.Trial is Pair + 1

	Others []Trial // trials that run concurrently with this trial and take turns publishing
}

// Slot identifies a planned trial. If an attempt fails, a retry may fill the slot.
type Slot struct {
	Cell  int // index into Arm.Grid.Cells
	Trial int // 1-based trial number within the cell
}

// Done is a trial that has ended, with its record.
type Done struct {
	Trial
	Record *runrecord.Record
	Took   time.Duration // 0 for trials that were loaded from the records file
}

// recordsFile returns the path of the file for the records.
func (s *Session) recordsFile() string {
	return filepath.Join(s.Dir, cmp.Or(s.File, runrecord.RecordsFile))
}

// ResumeHint returns a message that tells the user how to resume the session.
func (s *Session) ResumeHint() string { return "resume with: " + s.ResumeCommand }

// Note appends text to the session's notes and rewrites session.json.
func (s *Session) Note(text string) error {
	s.Notes = append(s.Notes, text)
	return runrecord.WriteSession(s.Dir, s.Session)
}
