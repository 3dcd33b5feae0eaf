package session

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Config says where the trials of a session are recorded, and how they are run.
type Config struct {
	Stored        *store.Session // the directory and the content of session.json
	Arms          []*Arm         // the builds or configurations to measure; a single arm has no name
	ResumeCommand string         // shell command that resumes the session, shown in hints
	Stop          cli.Stops      // Stop.Soft ends the session gracefully; Stop.Hard kills the running trial
	Say           func(string)   // prints a line for the user; must be safe for concurrent use

	Timeout   time.Duration // per trial; 0 = four times the estimated duration, but at least two minutes
	Cooldown  time.Duration // pause before each trial
	CoolAlone bool          // no pause before trials that take turns, or that leave no work behind
	WaitQuiet time.Duration // maximum wait for an idle machine before a trial; 0 = do not wait
	Env       []string      // added to the environment of every trial
	Calibrate bool          // test latencydemo's accuracy before the first trial, unless already done
	File      string        // name of the file for the records; "" = runrecord.RecordsFile
	OneServer bool          // a server stays up for the trials of all cases, which must differ only in their rates

	RecordGone bool // a running server that is gone leaves a record, and does not end the session
}

// Session runs trials and adds their records to its directory.
type Session struct {
	*Config
	Model *grid.DurationModel // learns from each trial how long trials take
	Done  []Done              // finished trials, in order, except superseded ones

	calibration  *store.Calibration   // nil if the session is not calibrated
	kept         map[*Arm]*keptServer // the servers that are up, with KeepServer
	failedChecks []endedTrial         // of RecordCheck, until Start has saved them
	overruns     sync.Map             // those that the user has been told of
	lastOrder    int                  // Record.Order of the latest record
	checkErr     error                // of a check of a server, after which no trial may run
}

// Start does what precedes the first trial: it calibrates the bench if that is asked for, and records the checks that have failed.
func (s *Session) Start() (err error) {
	if s.Calibrate {
		err = s.calibrate()
	}
	// Trials can run without a calibration. SessionReader reports a damaged file later.
	s.calibration, _ = store.ReadCalibration(s.Stored)
	for i := range s.failedChecks {
		err = errors.Join(err, s.save(&s.failedChecks[i], 1))
	}
	s.failedChecks = nil
	return errors.Join(err, s.checkErr)
}

// Trial is one attempt to measure a Slot.
type Trial struct {
	Arm *Arm
	Slot
	Attempt  int // 1-based number of this attempt
	Attempts int // maximum number of attempts
	Pair     int // in a comparison, the 0-based round (one trial per arm); Slot.Trial is Pair + 1
	Block    int // with KeepServer, consecutive trials of a case share their server if Block is equal

	Sizes *workload.Sizes // replaces those of the case, unless it is nil

	Apart       bool // it never takes turns with the trials of other arms
	BeginsBlock bool // no earlier trial has used the server of this one
	EndsBlock   bool // no later trial of the comparison needs the server of this one
}

// Slot identifies a planned trial. If an attempt fails, a retry may fill the slot.
type Slot struct {
	Case  int // index into Arm.Grid.Cells
	Trial int // 1-based trial number within the case
}

// Done is a trial that has ended, with its record.
type Done struct {
	Trial
	Record *runrecord.Record
	Took   time.Duration // 0 for trials that were loaded from the records file

	// Refused is set if latencydemo did not begin the trial and has said why, as when the server is not installed. Another
	// attempt would end in the same way.
	Refused bool
}

// RecordsOf returns the records of the trials, in their order.
func RecordsOf(done []Done) (records []*runrecord.Record) {
	for _, d := range done {
		records = append(records, d.Record)
	}
	return records
}

// TrialsOf returns the trials of one arm.
func TrialsOf(a *Arm, done []Done) []Done {
	return slices.DeleteFunc(slices.Clone(done), func(d Done) bool { return d.Arm != a })
}

// recordsFile returns the path of the file for the records.
func (s *Session) recordsFile() string {
	return filepath.Join(s.Stored.Dir, cmp.Or(s.File, store.RecordsFile))
}

// ResumeHint returns a message that tells the user how to resume the session.
func (s *Config) ResumeHint() string { return "resume with: " + s.ResumeCommand }

// calibrate runs "latencydemo calibrate", which tests how accurately the benchmark measures on this machine, and stores the
// result in the session's directory. A failed accuracy test is not an error: the stored calibration then marks every result
// as uncalibrated.
func (s *Session) calibrate() error {
	file := filepath.Join(s.Stored.Dir, store.CalibrationFile)
	if _, err := os.Stat(file); err == nil {
		return nil // already calibrated
	}
	s.Say("calibrating the bench")
	head := s.Arms[len(s.Arms)-1]
	var stderr strings.Builder
	p := Process{
		Binary: head.Binary, Args: []string{"calibrate"}, Out: file, Env: head.Environ(), Timeout: minTimeout, Stderr: &stderr,
	}
	ending, err := p.Run(s.Stop)
	if err != nil || s.Stop.Soft.Err() != nil {
		return err
	}
	message := strings.TrimSpace(stderr.String())
	if _, err := os.Stat(file); err != nil {
		return cli.Usagef("leave --calibrate out", "calibrate the bench: %s: %s", ending.Describe(p.Timeout), message)
	}
	if ending.ExitCode != 0 {
		s.Say(fmt.Sprintf("calibration: %s", message))
	}
	return nil
}

// SayWarnings prints the warnings from the dry runs of all arms. Each distinct warning is printed
// once, for the first case that has it.
func (s *Session) SayWarnings() {
	printed := map[string]bool{}
	for _, a := range s.Arms {
		for caseIndex := range a.Plans {
			for _, warning := range a.Plans[caseIndex].Warnings {
				if printed[warning] {
					continue
				}
				printed[warning] = true
				where := strings.TrimSpace(a.Name + " " + a.Grid.Cells[caseIndex].Name)
				s.Say("warning: " + where + ": " + warning)
			}
		}
	}
}
