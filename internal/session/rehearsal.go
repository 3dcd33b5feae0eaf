package session

import (
	"cmp"
	"os"
	"slices"

	"felix/internal/runrecord"
)

// Copy returns an arm with the same programs and server, whose Grid may be replaced.
func (a *Arm) Copy() Arm {
	c := *a
	c.cellByKey = nil
	if a.Broker != nil { // it holds the settings of each cell
		c.Broker = &Broker{Binary: a.Broker.Binary, Without: slices.Clone(a.Broker.Without)}
	}
	return c
}

// Rehearse runs the first cell of the arm once, and records nothing. It returns why the trial is not valid, if it is not.
func (s *Session) Rehearse(a *Arm) (runrecord.Finding, error) {
	ended, err := s.runProcess(Trial{Arm: a, Slot: Slot{Trial: 1}, Attempt: 1, Attempts: 1}, place{})
	if err != nil {
		return runrecord.Finding{}, err
	}
	r, err := s.recordOf(&ended)
	if err = cmp.Or(err, ended.leftRunning(), s.Stop.Soft.Err(), os.RemoveAll(s.inFlightDir(a))); err != nil || r == nil || r.Valid {
		return runrecord.Finding{}, err
	}
	return r.MainFinding(), nil
}
