package view

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// maxUnevenRuns limits the runs that RunsNotable selects for their episodes or their drift.
const maxUnevenRuns = 3

// unevenRuns returns, of each cell, the run with the worst episode, or else one that drifts, or else a long one. Those that lead
// come first, and then the worst episodes. It leaves out the cells whose kind of run has a time line in any case.
func (s *Session) unevenRuns() []Run {
	byID := map[string]Run{}
	for _, run := range s.Runs {
		byID[run.ID] = run
	}
	var chosen []Run
	for i := range s.Cells {
		c := &s.Cells[i]
		var worst Run
		withEpisodes := 0
		for k := range c.Trials {
			run := byID[c.Trials[k].RunID]
			if run.weight > 0 {
				withEpisodes++
			}
			if run.weight > worst.weight || worst.weight == 0 && (run.drifts && !worst.drifts || run.isLong && worst.ID == "") {
				worst = run
			}
		}
		if worst.ID == "" || runkind.Of(&c.Case).Timeline != "" {
			continue
		}
		worst.Reason = phrase.Either(worst.drifts, "A run that drifts", "A long run")
		if withEpisodes > 0 {
			worst.Reason, worst.leads = "A run with episodes", len(s.Cells) == 1 || 2*withEpisodes > len(c.Trials)
		}
		if withEpisodes > 0 && len(c.Trials) > 1 {
			worst.Among = fmt.Sprintf("Episodes occur in %d of the %d trials of this case, and this one has the worst.", withEpisodes, len(c.Trials))
		}
		chosen = append(chosen, worst)
	}
	slices.SortStableFunc(chosen, func(a, b Run) int {
		switch {
		case a.leads == b.leads:
			return cmp.Compare(b.weight, a.weight)
		case a.leads:
			return -1
		}
		return 1
	})
	return chosen[:min(len(chosen), maxUnevenRuns)]
}

// BeginsWithEpisodes reports whether a time line with episodes comes before the other charts. It does if the session has
// only that cell, or if most trials of the cell have episodes. One uneven trial among many cases says little about a session.
func (s *Session) BeginsWithEpisodes() bool {
	return slices.ContainsFunc(s.unevenRuns(), func(run Run) bool { return run.leads })
}
