// Package session runs many trials and keeps their records in one directory. A trial is a run of latencydemo in a fresh
// process, which measures one case. A Design decides which trial comes next. A stopped session can be resumed.
package session

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Session runs trials and adds their records to its directory. Set the exported fields before Run.
type Session struct {
	*runrecord.Session              // its directory, and what session.json holds
	Arms               []*Arm       // what is measured: one arm without a name, or the arms that are compared
	ResumeCommand      string       // for the user
	Stop               cli.Stops    // Soft ends when the user stops the session, Hard when the running trial must be killed
	Say                func(string) // prints a line for the user; several goroutines may call it

	Model     *workload.Model // estimates how long trials take
	Timeout   time.Duration   // of a trial; 0 = four times its estimate, and at least two minutes
	Cooldown  time.Duration   // before each trial
	WaitQuiet time.Duration   // how long to wait for a quiet machine before a trial; 0 = do not wait
	Sentinel  time.Duration   // duration of each probe of the machine's speed before a trial; 0 = no probes
	Calibrate bool            // let latencydemo test itself before the first trial, unless the session has such a test
	File      string          // name of the file for the records; "" = runrecord.RecordsFile

	Started func(Trial) // called before a trial's process starts; may be nil
	Ended   func(Done)  // called after a trial's record was written; may be nil

	Done      []Done              // the trials that count, in order
	Sentinels []*runrecord.Record // the readings of the machine's speed beside the trials

	calibration *runrecord.Calibration // nil if the session has none
	order       int                    // number of the last record, from 1
	failed      error                  // ends Run
}

// Design decides which trial comes next. The answer depends only on the trials that have run, so a resumed session
// continues like one that was never stopped.
type Design interface {
	Next(done []Done) (t Trial, more bool)
}

// Run runs trials until the design has no more, the user stops the session, or FailOn gets an error. It returns that error. A
// failed trial is no error, because it has a record.
func (s *Session) Run(d Design) error {
	if s.Calibrate {
		s.FailOn(s.calibrate())
	}
	s.calibration, _ = runrecord.ReadCalibration(s.Session) // whoever reads the records reports a damaged file
	for s.failed == nil && s.Stop.Soft.Err() == nil {
		t, more := d.Next(s.Done)
		if !more || s.failed != nil { // Next may have called FailOn
			break
		}
		s.FailOn(s.runAndRecord(t))
	}
	return s.failed
}

// FailOn makes Run end and return err. It does nothing if err is nil. The functions that Run calls may use it.
func (s *Session) FailOn(err error) { s.failed = errors.Join(s.failed, err) }

// Trial is one attempt to measure a Slot.
type Trial struct {
	Arm *Arm
	Slot
	Attempt, Attempts int // number of this attempt, from 1, and the most that are allowed
	Pair              int // number of the pair, from 0, if the design measures in pairs; Slot.Trial is then Pair + 1

	Others []Trial // run at the same time, and publish in turns with this one
}

// Slot names a trial that a design requires. If an attempt fails, another one may fill the slot.
type Slot struct {
	Cell  int // index of the case in the arm's grid
	Trial int // from 1
}

// Done is a trial that has ended, with its record.
type Done struct {
	Trial
	Record *runrecord.Record
	Took   time.Duration // 0 for trials that were read back
}

// Arm is a binary with its environment and the cases that it runs, which are the cells of a grid. A comparison has several
// arms, such as the old and the new version of the broker.
type Arm struct {
	Name       string           // "" if nothing is compared
	Binary     string           // latencydemo, as an absolute path
	Build      runrecord.Build  // of what is measured: Binary, Broker or Server
	BenchBuild *runrecord.Build // of Binary, if the arm has a Broker or a Server; otherwise nil
	Env        []string         // NAME=value, besides this process's environment
	Grid       *workload.Grid
	Plans      []runrecord.Plan // by cell: what the binary says that it would run
	Flags      [][]string       // by cell: further flags of its trials; may be nil
	Broker     *Broker          // the broker that the binary measures; nil = the binary starts one itself
	BrokerCPUs [][]int          // by cell: the processors of Broker; empty = any
	Server     *Server          // somebody else's server, which the binary starts and measures; nil = none

	// AtRate makes the cell for a rate, in messages/s. A design that chooses rates needs it. Otherwise it is nil, and Grid
	// has all cells from the start. With AtRate, Plans begins with one plan, which stands for all cells.
	AtRate func(rate float64) workload.Cell

	known map[string]bool // the flags that the binary was asked about, and whether it knows them
	cells map[string]int  // index in the grid, by the case's key; nil = findCell must make it again
}

// Environ returns the environment of the arm's trials. It tells latencydemo that this process holds the machine's lock.
func (a *Arm) Environ() []string {
	return append(append(os.Environ(), host.LockHeldEnv+"="+host.LockHeld), a.Env...)
}

// findCell returns the index of the cell whose case has the given key.
func (a *Arm) findCell(key string) (i int, ok bool) {
	if a.cells == nil {
		a.cells = map[string]int{}
		for i := range a.Grid.Cells {
			a.cells[a.Grid.Cells[i].Key()] = i
		}
	}
	i, ok = a.cells[key]
	return i, ok
}

// findOrAddCell returns the index of the cell with the given rate. It adds the cell if needed.
func (a *Arm) findOrAddCell(rate float64) int {
	i := slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool { return c.Case.Rate == rate })
	if i >= 0 {
		return i
	}
	a.Grid.Cells = append(a.Grid.Cells, a.AtRate(rate))
	a.Plans = append(a.Plans, a.Plans[0])
	a.cells = nil
	return len(a.Grid.Cells) - 1
}

// recordsFile returns the path of the file for the records.
func (s *Session) recordsFile() string {
	return filepath.Join(s.Dir, cmp.Or(s.File, runrecord.RecordsFile))
}

// ResumeHint says how to go on with the session.
func (s *Session) ResumeHint() string { return "resume with: " + s.ResumeCommand }

// Note adds a text to the notes in session.json.
func (s *Session) Note(text string) error {
	s.Notes = append(s.Notes, text)
	return runrecord.WriteSession(s.Dir, s.Session)
}
