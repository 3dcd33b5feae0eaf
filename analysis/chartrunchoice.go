package main

import (
	"cmp"
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/workload"
)

// Keywords for the --run flag of "analysis charts", which selects the benchmark runs to plot as
// timelines. The flag also accepts run ids. A cell is the group of runs that repeat one benchmark case.
const (
	runsNotable = "telling" // see notableRuns
	runsMedian  = "median"  // the run nearest the median in each cell
	runsSlowest = "slowest" // the slowest run in each cell
	runsNone    = "none"
)

const (
	maxTimelineRuns = 8 // limit on the runs that runsMedian or runsSlowest selects
	maxLossyRuns    = 3 // limit on the runs that runsNotable selects because they dropped messages
)

// chooseRuns resolves the values of the --run flag to runs, without duplicates.
func (s *loadedSession) chooseRuns(selectors []string, say load.Say) ([]sessionRun, error) {
	var chosen []sessionRun
	seenLines := map[int]bool{}
	for _, selector := range selectors {
		runs, err := s.runsForSelector(selector, say)
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			if !seenLines[run.line] {
				seenLines[run.line] = true
				chosen = append(chosen, run)
			}
		}
	}
	return chosen, nil
}

// runsForSelector resolves one keyword or run id.
func (s *loadedSession) runsForSelector(selector string, say load.Say) ([]sessionRun, error) {
	switch selector {
	case runsNone, "":
		return nil, nil
	case runsNotable:
		return s.notableRuns(), nil
	case runsMedian:
		s.warnIfTooManyCells(say)
		return s.typicalRuns(maxTimelineRuns), nil
	case runsSlowest:
		s.warnIfTooManyCells(say)
		return s.runPerCell(maxTimelineRuns, (*cells.Cell).SlowestTrial), nil
	default:
		return s.runByPartialID(selector)
	}
}

func (s *loadedSession) warnIfTooManyCells(say load.Say) {
	if len(s.Cells) > maxTimelineRuns {
		say("drawing runs of the first %d of %d cells over time; choose others with --run",
			maxTimelineRuns, len(s.Cells))
	}
}

// runByPartialID returns the run whose id begins or ends with part. It fails unless exactly one does.
func (s *loadedSession) runByPartialID(part string) ([]sessionRun, error) {
	var matches []sessionRun
	for _, run := range s.runs {
		if strings.HasPrefix(run.id, part) || strings.HasSuffix(run.id, part) {
			matches = append(matches, run)
		}
	}
	if len(matches) != 1 {
		const hint = "give the beginning or the end of one run id, or telling, median, slowest or none"
		return nil, cli.Usagef(hint, "--run %s matches %d of the session's %d runs: want one",
			part, len(matches), len(s.runs))
	}
	return matches, nil
}

// typicalRuns returns the run nearest the median in each cell, up to limit runs in total.
func (s *loadedSession) typicalRuns(limit int) []sessionRun {
	return s.runPerCell(limit, (*cells.Cell).TypicalTrial)
}

// runPerCell returns the run that pick selects in each cell, up to limit runs in total. Cells for which
// pick returns nil are skipped.
func (s *loadedSession) runPerCell(limit int, pick func(*cells.Cell) *cells.Trial) []sessionRun {
	var runs []sessionRun
	for i := range s.Cells {
		if trial := pick(&s.Cells[i]); trial != nil && len(runs) < limit {
			runs = append(runs, s.runOfTrial(trial, ""))
		}
	}
	return runs
}

// notableRuns returns the runs whose timelines are most worth plotting: a typical run at the highest
// rate, a slow outlier, and the runs that dropped the largest share of messages.
func (s *loadedSession) notableRuns() []sessionRun {
	var runs []sessionRun
	if c := s.fastestCell(); c != nil {
		runs = append(runs, s.runOfTrial(c.TypicalTrial(), "A typical run"))
	}
	if c := s.firstCellWithSlowOutliers(); c != nil {
		runs = append(runs, s.runOfTrial(c.SlowestTrial(), "A slow run"))
	}
	for _, trial := range s.lossiestTrials() {
		runs = append(runs, s.runOfTrial(trial, "A run with losses"))
	}
	return runs
}

// fastestCell returns the cell with the highest median rate, or nil if no cell has a comparable rate.
func (s *loadedSession) fastestCell() *cells.Cell {
	var fastest *cells.Cell
	for i := range s.Cells {
		c := &s.Cells[i]
		if !hasComparableRate(c) {
			continue
		}
		if fastest == nil || c.Main.Median > fastest.Main.Median {
			fastest = c
		}
	}
	return fastest
}

// hasComparableRate reports whether c measured the throughput of an ordinary workload.
func hasComparableRate(c *cells.Cell) bool {
	hasRate := c.MainIsRate && c.Main.N > 0
	realBroker := c.Case.Probe == workload.ProbeNone // a probe is a minimal stand-in for the broker
	ordinaryLoad := c.Case.Ramp == 0 && !c.Case.Overload && c.Case.Payload > 0
	return hasRate && realBroker && ordinaryLoad
}

// firstCellWithSlowOutliers returns nil if there is no such cell. It ignores overload cases.
func (s *loadedSession) firstCellWithSlowOutliers() *cells.Cell {
	for i := range s.Cells {
		c := &s.Cells[i]
		hasSlowOutliers := c.SlowModes.K > 0
		if hasSlowOutliers && !c.Case.Overload {
			return c
		}
	}
	return nil
}

// lossiestTrials returns up to maxLossyRuns trials that dropped messages, largest share first. Only the
// typical trial of each cell is considered.
func (s *loadedSession) lossiestTrials() []*cells.Trial {
	var lossy []*cells.Trial
	for i := range s.Cells {
		if trial := s.Cells[i].TypicalTrial(); trial != nil && trial.Dropped() > 0 {
			lossy = append(lossy, trial)
		}
	}
	slices.SortStableFunc(lossy, func(a, b *cells.Trial) int {
		return cmp.Compare(b.Dropped(), a.Dropped())
	})
	return lossy[:min(len(lossy), maxLossyRuns)]
}

// runOfTrial returns the run of a trial, labelled with reason. The trial must belong to the session.
func (s *loadedSession) runOfTrial(trial *cells.Trial, reason string) sessionRun {
	i := slices.IndexFunc(s.runs, func(r sessionRun) bool { return r.id == trial.RunID })
	run := s.runs[i]
	run.reason = reason
	return run
}
