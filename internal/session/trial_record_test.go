package session

import (
	"context"
	"errors"
	"testing"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// The binary of another commit may write the key of the same case differently. Such a key once got into the record of a
// failed trial. After a resume, the record's case was not found.
func TestFailedTrialKeepsItsCase(t *testing.T) {
	a := &Arm{Grid: &grid.Grid{Cells: make([]workload.PlannedCase, 1)}}
	a.Env = []string{"FELIX_KEEP_ALIVE_MS=9"}
	a.Plans = []runrecord.Plan{{Case: runrecord.Case{Key: "of another commit"}}}
	s := &Session{Config: &Config{Stored: &store.Session{}, Arms: []*Arm{a}}}
	want := Trial{Arm: a, Slot: Slot{Case: 0, Trial: 2}, Attempt: 1, Attempts: 3}
	r := s.substitute(&endedTrial{Trial: want, Ending: &Ending{NoRecord: errors.New("none")}}, "it crashed")
	if r.Env["FELIX_KEEP_ALIVE_MS"] != "9" {
		t.Errorf("env %v, without that of the arm", r.Env)
	}
	s.label(r, want)
	if got, err := s.trialOf(r); err != nil || got.Slot != want.Slot || got.Arm != a {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
}

// Ctrl-C may reach a trial between its record and its exit. That once counted as a crash, after which no gate passed.
func TestOwnSignalIsNoCrash(t *testing.T) {
	for stopped, want := range map[bool]finding.Cause{true: finding.CauseInterrupted, false: finding.CauseCrash} {
		a := &Arm{Grid: &grid.Grid{Cells: make([]workload.PlannedCase, 1)}}
		s := &Session{Config: &Config{Stored: &store.Session{}, Arms: []*Arm{a}}}
		var stop context.CancelFunc
		if s.Stop.Soft, stop = context.WithCancel(t.Context()); stopped {
			stop()
		}
		record := &runrecord.Record{Valid: true, Case: runrecord.Case{Key: a.Grid.Cells[0].Case.Key()}}
		r, err := s.recordOf(&endedTrial{Trial: Trial{Arm: a}, Ending: &Ending{Record: record, ExitCode: -1, Signal: "SIGINT"}})
		if stop(); err != nil {
			t.Fatal(err)
		}
		if got, _ := r.Why(); got != want {
			t.Errorf("stopped by the user: %v; cause %q, want %q", stopped, got, want)
		}
	}
}
