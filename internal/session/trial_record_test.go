package session

import (
	"errors"
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/internal/workload/grid"
)

// The binary of another commit may write the key of the same case differently. Such a key once got into the record of a
// failed trial. After a resume, the record's cell was not found.
func TestFailedTrialKeepsItsCell(t *testing.T) {
	a := &Arm{Grid: &grid.Grid{Cells: make([]workload.Cell, 1)}}
	a.Env = []string{"FELIX_KEEP_ALIVE_MS=9"}
	a.Plans = []runrecord.Plan{{Case: runrecord.Case{Key: "of another commit"}}}
	s := &Session{Session: &runrecord.Session{}, Arms: []*Arm{a}}
	want := Trial{Arm: a, Slot: Slot{Cell: 0, Trial: 2}, Attempt: 1, Attempts: 3}
	r := s.substitute(&endedTrial{Trial: want, Ending: &Ending{NoRecord: errors.New("none")}}, "it crashed")
	if r.Env["FELIX_KEEP_ALIVE_MS"] != "9" {
		t.Errorf("env %v, without that of the arm", r.Env)
	}
	s.label(r, want)
	if got, err := s.trialOf(r); err != nil || got.Slot != want.Slot || got.Arm != a {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
}
