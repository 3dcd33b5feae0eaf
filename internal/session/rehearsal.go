package session

import (
	"cmp"
	"os"
	"slices"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// Copy returns an arm with the same programs and server, whose Grid may be replaced.
func (a *Arm) Copy() Arm {
	c := *a
	c.caseByKey = nil
	if a.Broker != nil { // it holds the settings of each case
		c.Broker = &Broker{Binary: a.Broker.Binary, Without: slices.Clone(a.Broker.Without)}
	}
	return c
}

// Rehearse runs the first case of the arm once, and records nothing. With twin, a second trial of the arm runs at the same time.
// Rehearse returns why a trial is not valid, if one is not.
func (s *Session) Rehearse(a *Arm, twin bool) (found finding.Finding, err error) {
	trials := []Trial{{Arm: a, Slot: Slot{Trial: 1}, Attempt: 1, Attempts: 1}}
	if twin {
		second := trials[0]
		second.Arm = new(*a)
		second.Arm.Name += "-twin" // which keeps their files apart
		trials = append(trials, second)
	}
	ended, err := s.runTogether(trials)
	for i := range ended {
		if err != nil {
			break
		}
		var r *runrecord.Record
		r, err = s.recordOf(&ended[i])
		err = cmp.Or(err, ended[i].damage(), os.RemoveAll(s.inFlightDir(ended[i].Arm)))
		if r != nil && !r.Valid {
			found = r.MainFinding()
		}
	}
	return found, cmp.Or(err, s.Stop.Soft.Err())
}
