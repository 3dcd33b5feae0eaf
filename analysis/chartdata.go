package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// loadedSession is a benchmark session (a recorded series of runs), loaded for drawing charts and reports. It holds summaries
// and latency histograms. Full records are read on demand, by fullRecords.
type loadedSession struct {
	compare.Side // the runs, grouped into cells: one per benchmark case, build and machine
	runs         []sessionRun
}

// sessionRun locates the full record of one run. Package cells calls a run a trial.
type sessionRun struct {
	id     string
	line   int    // line number in the session's records file
	name   string // name of the run's cell
	reason string // why notableRuns chose the run, such as "A slow run"; empty for all other runs
}

// loadSession reads the runs of a session, including their latency histograms.
func loadSession(found load.Found, say load.Say) (*loadedSession, error) {
	grouper := cells.NewGrouper()
	grouper.KeepHistograms = true
	s := &loadedSession{}
	var err error
	s.Side, err = readSideInto(grouper, filepath.Base(found.Session.Dir), found, func(r *load.Record) {
		name := cmp.Or(r.Cell, r.Case.Key)
		if r.Arm != nil { // in an A/B session: "base", "head" or another variant
			name += " " + *r.Arm
		}
		s.runs = append(s.runs, sessionRun{id: r.RunID, line: r.Line, name: name})
	}, say)
	return s, err
}

// chartData collects the data for all charts of the session. runSelectors holds the values of the --run flag, which select the
// runs to plot as timelines.
func (s *loadedSession) chartData(runSelectors []string, say load.Say) (chart.SessionData, error) {
	name := filepath.Base(s.Session.Dir)
	data := chart.SessionData{Name: name, Cells: s.Cells, Names: s.Names}
	chosen, err := s.chooseRuns(runSelectors, say)
	if err != nil {
		return data, err
	}
	typical := s.typicalRuns(chart.MostRows)
	records, err := s.fullRecords(slices.Concat(typical, chosen))
	if err != nil {
		return data, err
	}
	for _, run := range typical {
		record := records[run.line]
		if record.Case.Overload {
			continue // overload runs have a chart of their own
		}
		if stages, ok := chart.StagesOf(name, run.name, record); ok {
			data.Stages = append(data.Stages, stages)
		}
	}
	for _, run := range chosen {
		drawn, err := chart.FromRecord(name, run.name, records[run.line], os.DirFS(s.Session.RunDir(run.id)))
		if err != nil {
			say("%v", err) // the run is still drawn, without the unreadable file
		}
		if run.reason != "" { // chosen automatically, so skip the run if it has nothing to plot
			if !drawn.Drawable() {
				continue
			}
			drawn.Timeline.Title = run.reason + strings.TrimPrefix(drawn.Timeline.Title, "A run")
		}
		data.Runs = append(data.Runs, drawn)
	}
	if s.Session.Kind == runrecord.SessionKindAB {
		for _, c := range s.compareArms(say) {
			data.Comparisons = append(data.Comparisons, forestOf(c))
		}
	}
	return data, nil
}

// compareArms compares the arms of an A/B session: the builds or settings that it measured alternately.
func (s *loadedSession) compareArms(say load.Say) []*compare.Comparison {
	comparisons, _, err := compare.Levels(s.Side, armFactor, "")
	if err != nil {
		say("not compared: %v", err)
	}
	return comparisons
}

// fullRecords reads the full records of the given runs, keyed by line number.
func (s *loadedSession) fullRecords(runs []sessionRun) (map[int]*runrecord.Record, error) {
	var lines []int
	for _, run := range runs {
		lines = append(lines, run.line)
	}
	return load.FullRecords(s.Session, lines)
}

// chooseRuns resolves the values of the --run flag to runs, without duplicates.
func (s *loadedSession) chooseRuns(selectors []string, say load.Say) ([]sessionRun, error) {
	var chosen []sessionRun
	for _, selector := range selectors {
		var found []sessionRun
		switch selector {
		case runsNone, "": // selects nothing
		case runsNotable:
			found = s.notableRuns()
		case runsMedian, runsSlowest:
			if len(s.Cells) > maxTimelineRuns {
				say("drawing runs of the first %d of %d cells over time; choose others with --run",
					maxTimelineRuns, len(s.Cells))
			}
			if selector == runsMedian {
				found = s.typicalRuns(maxTimelineRuns)
			} else {
				found = s.runPerCell(maxTimelineRuns, (*cells.Cell).SlowestTrial)
			}
		default: // a prefix or suffix of a run id
			for _, run := range s.runs {
				if strings.HasPrefix(run.id, selector) || strings.HasSuffix(run.id, selector) {
					found = append(found, run)
				}
			}
			if len(found) != 1 {
				return nil, cli.Usagef("give the beginning or the end of one run id, or telling, median, slowest or none",
					"--run %s matches %d of the session's %d runs: want one", selector, len(found), len(s.runs))
			}
		}
		for _, run := range found {
			if !slices.ContainsFunc(chosen, func(c sessionRun) bool { return c.line == run.line }) {
				chosen = append(chosen, run)
			}
		}
	}
	return chosen, nil
}

// typicalRuns returns the run nearest the median in each cell, up to limit runs in total.
func (s *loadedSession) typicalRuns(limit int) []sessionRun {
	return s.runPerCell(limit, (*cells.Cell).TypicalTrial)
}

// runPerCell returns the run that pick selects in each cell, up to limit runs in total. Cells for which pick returns nil are
// skipped.
func (s *loadedSession) runPerCell(limit int, pick func(*cells.Cell) *cells.Trial) (runs []sessionRun) {
	for i := range s.Cells {
		if t := pick(&s.Cells[i]); t != nil && len(runs) < limit {
			runs = append(runs, s.runOfTrial(t, ""))
		}
	}
	return runs
}

// runOfTrial returns a copy of the entry of s.runs for t, with the given reason. The trial must belong to the session.
func (s *loadedSession) runOfTrial(t *cells.Trial, reason string) sessionRun {
	run := s.runs[slices.IndexFunc(s.runs, func(r sessionRun) bool { return r.id == t.RunID })]
	run.reason = reason
	return run
}

// notableRuns returns the runs whose timelines are most worth plotting: a typical run of the fastest cell, the slowest run of
// the first cell with slow outliers, and a typical run of each of the cells that dropped the largest share of messages.
func (s *loadedSession) notableRuns() (runs []sessionRun) {
	const maxLossyRuns = 3
	var fastest, slow *cells.Cell
	var lossy []*cells.Cell
	for i := range s.Cells {
		c := &s.Cells[i]
		// Rates are not comparable for probes (minimal stand-ins for the broker), rate ramps, overload and empty messages.
		ordinary := c.Case.Probe == workload.ProbeNone && c.Case.Ramp == 0 && !c.Case.Overload && c.Case.Payload > 0
		hasRate := c.Throughput && c.Main.N > 0
		if ordinary && hasRate && (fastest == nil || c.Main.Median > fastest.Main.Median) {
			fastest = c
		}
		hasSlowOutliers := c.SlowModes.K > 0
		if slow == nil && hasSlowOutliers && !c.Case.Overload {
			slow = c
		}
		if t := c.TypicalTrial(); t != nil && t.Dropped() > 0 {
			lossy = append(lossy, c)
		}
	}
	slices.SortStableFunc(lossy, func(a, b *cells.Cell) int { // most drops first
		return cmp.Compare(b.TypicalTrial().Dropped(), a.TypicalTrial().Dropped())
	})
	if fastest != nil {
		runs = append(runs, s.runOfTrial(fastest.TypicalTrial(), "A typical run"))
	}
	if slow != nil {
		runs = append(runs, s.runOfTrial(slow.SlowestTrial(), "A slow run"))
	}
	for _, c := range lossy[:min(len(lossy), maxLossyRuns)] {
		runs = append(runs, s.runOfTrial(c.TypicalTrial(), "A run with losses"))
	}
	return runs
}
