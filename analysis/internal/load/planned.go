package load

import (
	"fmt"
	"path/filepath"
	"strings"

	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// PlanCheck finds trials that a session planned but did not record. Only sessions that measure a grid, which is a list of
// cases, have such a plan.
type PlanCheck struct {
	recorded map[plannedCase]map[int]bool // numbers of the trials
}

type plannedCase struct{ sessionID, key string }

func NewPlanCheck() *PlanCheck { return &PlanCheck{recorded: map[plannedCase]map[int]bool{}} }

// Add notes that a trial was recorded. An interrupted trial does not count, because matrix runs it again.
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

// Report says, for each session with a plan, how many trials are missing, and which cases have no record at all.
func (p *PlanCheck) Report(sessions []*runrecord.Session, say Say) {
	for _, s := range sessions {
		if s.Grid == nil || s.Trials == nil {
			continue // no plan
		}
		var missing []string
		recorded := 0
		for _, c := range s.Grid.Cells {
			trials, ok := p.recorded[plannedCase{s.SessionID, c.Key}]
			if !ok {
				missing = append(missing, c.Name)
			}
			recorded += min(len(trials), *s.Trials) // further trials don't make up for those of another case
		}
		if planned := len(s.Grid.Cells) * *s.Trials; recorded < planned {
			say("%s: %d of %d planned trials recorded", filepath.Base(s.Dir), recorded, planned)
		}
		if len(missing) > 0 {
			say("%s: no record of %s", filepath.Base(s.Dir), firstCases(missing))
		}
	}
}

// firstCases joins the first names of a list, and counts the rest.
func firstCases(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, "; ")
	}
	return fmt.Sprintf("%s; and %s", strings.Join(names[:most], "; "), phrase.Count(len(names)-most, "more cell"))
}
