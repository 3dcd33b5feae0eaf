package load

import (
	"fmt"
	"path/filepath"
	"strings"

	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// PlanCheck detects incomplete sessions by finding trials (benchmark runs) that were planned but not recorded. Only a
// session that measures a grid (a list of benchmark cases) has a plan. Call Add for every record, then Report.
type PlanCheck struct {
	recorded map[plannedCase]map[int]bool // set of recorded trial numbers per case
}

// plannedCase identifies one case of one session.
type plannedCase struct{ sessionID, key string }

// NewPlanCheck returns a PlanCheck that has seen no records.
func NewPlanCheck() *PlanCheck { return &PlanCheck{recorded: map[plannedCase]map[int]bool{}} }

// Add notes that a trial was recorded. An interrupted trial does not count, because the matrix command runs it again.
func (p *PlanCheck) Add(r *Record) {
	inGrid := r.Cell != ""
	if !inGrid || r.Interrupted {
		return
	}
	c := plannedCase{r.Session.SessionID, r.Case.Key}
	if p.recorded[c] == nil {
		p.recorded[c] = map[int]bool{}
	}
	if r.Trial != nil {
		p.recorded[c][*r.Trial] = true
	}
}

// Report prints, for each incomplete session, how many of its planned trials were recorded and which cases have no record at
// all.
func (p *PlanCheck) Report(sessions []*runrecord.Session, say Say) {
	for _, s := range sessions {
		if s.Grid == nil || s.Trials == nil {
			continue // no plan
		}
		trialsPerCase := *s.Trials
		var missing []string
		recorded := 0
		for _, c := range s.Grid.Cells {
			trials, ok := p.recorded[plannedCase{s.SessionID, c.Key}]
			if !ok {
				missing = append(missing, c.Name)
			}
			recorded += min(len(trials), trialsPerCase) // extra trials of one case must not hide gaps in another
		}
		if planned := len(s.Grid.Cells) * trialsPerCase; recorded < planned {
			say("%s: %d of %d planned trials recorded", filepath.Base(s.Dir), recorded, planned)
		}
		if len(missing) > 0 {
			say("%s: no record of %s", filepath.Base(s.Dir), firstCases(missing))
		}
	}
}

// firstCases joins the first few names, and summarises the rest as "and N more cells".
func firstCases(names []string) string {
	const maxListed = 5
	if len(names) <= maxListed {
		return strings.Join(names, "; ")
	}
	return fmt.Sprintf("%s; and %s", strings.Join(names[:maxListed], "; "), phrase.Count(len(names)-maxListed, "more cell"))
}
