package load

import (
	"path/filepath"
	"strings"

	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// PlanCheck detects incomplete benchmark sessions. Call Add for every record, then Report.
//
// A session's plan is a grid of benchmark cases and a number of trials, that is, runs of each case.
// A grid of 4 cases with 5 trials is complete when all 20 trials are recorded.
type PlanCheck struct {
	recorded map[plannedCase]trialSet
}

// plannedCase identifies one case of one session.
type plannedCase struct{ sessionID, key string }

// trialSet is a set of trial numbers.
type trialSet map[int]bool

// NewPlanCheck returns a PlanCheck that has seen no records.
func NewPlanCheck() *PlanCheck {
	return &PlanCheck{recorded: map[plannedCase]trialSet{}}
}

// Add notes that a trial was recorded. An interrupted trial does not count, because the matrix
// command runs it again.
func (p *PlanCheck) Add(r *Record) {
	inGrid := r.Cell != ""
	if !inGrid || r.Interrupted {
		return
	}
	c := plannedCase{sessionID: r.Session.SessionID, key: r.Case.Key}
	if p.recorded[c] == nil {
		p.recorded[c] = trialSet{}
	}
	if r.Trial != nil {
		p.recorded[c][*r.Trial] = true
	}
}

// Report prints, for each incomplete session, how many of its planned trials were recorded and
// which cases have no record at all. It ignores sessions without a plan.
func (p *PlanCheck) Report(sessions []*store.Session, say Say) {
	for _, s := range sessions {
		hasPlan := s.Grid != nil && s.Trials != nil && !s.Grid.Adaptive
		if hasPlan {
			p.reportSession(s, say)
		}
	}
}

func (p *PlanCheck) reportSession(s *store.Session, say Say) {
	trialsPerCase := *s.Trials
	plannedTrials := len(s.Grid.Cases) * trialsPerCase

	recordedTrials := 0
	var missingCases []string
	for _, cell := range s.Grid.Cases {
		trials, ok := p.recorded[plannedCase{sessionID: s.SessionID, key: cell.Key}]
		if !ok {
			missingCases = append(missingCases, cell.Name)
		}
		// Extra trials of one case must not hide gaps in another.
		recordedTrials += min(len(trials), trialsPerCase)
	}

	sessionName := filepath.Base(s.Dir)
	if recordedTrials < plannedTrials {
		say("%s: %d of %d planned trials recorded", sessionName, recordedTrials, plannedTrials)
	}
	if len(missingCases) > 0 {
		const maxListed = 5
		say("%s: no record of %s", sessionName, strings.Join(phrase.FirstFew(missingCases, maxListed), "; "))
	}
}
