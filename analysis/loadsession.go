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
	"felix/internal/runrecord"
)

// loadedSession is a recorded series of benchmark runs, loaded for drawing charts and reports. It holds
// summaries and latency histograms. Full records are read on demand, by fullRecords.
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
	label := filepath.Base(found.Session.Dir)
	s := &loadedSession{}
	side, err := readSideWithGrouper(grouper, label, found, s.addRun, say)
	s.Side = side
	return s, err
}

// addRun remembers where the record r can be read again.
func (s *loadedSession) addRun(r *load.Record) {
	name := cmp.Or(r.Cell, r.Case.Key)
	if r.Arm != nil { // in an A/B session: "base", "head" or another variant
		name += " " + *r.Arm
	}
	s.runs = append(s.runs, sessionRun{id: r.RunID, line: r.Line, name: name})
}

// chartData collects the data for all charts of the session. runSelectors holds the values of the --run
// flag, which select the runs to plot as timelines.
func (s *loadedSession) chartData(runSelectors []string, say load.Say) (chart.SessionData, error) {
	data := chart.SessionData{Name: s.dirName(), Cells: s.Cells, Names: s.Names}
	chosen, err := s.chooseRuns(runSelectors, say)
	if err != nil {
		return data, err
	}
	typical := s.typicalRuns(chart.MostRows)
	records, err := s.fullRecords(slices.Concat(typical, chosen))
	if err != nil {
		return data, err
	}
	data.Stages = s.stageCharts(typical, records)
	data.Runs = s.timelineCharts(chosen, records, say)
	if s.Session.Kind == runrecord.SessionKindAB {
		for _, c := range s.compareArms(say) {
			data.Comparisons = append(data.Comparisons, forestOf(c))
		}
	}
	return data, nil
}

// dirName returns the name by which charts refer to the session.
func (s *loadedSession) dirName() string { return filepath.Base(s.Session.Dir) }

// recordsByLine holds full records, keyed by sessionRun.line.
type recordsByLine = map[int]*runrecord.Record

// fullRecords reads the full records of the given runs.
func (s *loadedSession) fullRecords(runs []sessionRun) (recordsByLine, error) {
	var lines []int
	for _, run := range runs {
		lines = append(lines, run.line)
	}
	return load.FullRecords(s.Session, lines)
}

// stageCharts returns the latency breakdown of each run that recorded one.
func (s *loadedSession) stageCharts(runs []sessionRun, records recordsByLine) []chart.RunStages {
	var charts []chart.RunStages
	for _, run := range runs {
		record := records[run.line]
		if record.Case.Overload {
			continue // overload runs have a chart of their own
		}
		if stages, ok := chart.StagesOf(s.dirName(), run.name, record); ok {
			charts = append(charts, stages)
		}
	}
	return charts
}

// timelineCharts returns the charts that show single runs over time.
func (s *loadedSession) timelineCharts(runs []sessionRun, records recordsByLine, say load.Say) []chart.Run {
	var charts []chart.Run
	for _, run := range runs {
		runFiles := os.DirFS(s.Session.RunDir(run.id))
		runChart, err := chart.FromRecord(s.dirName(), run.name, records[run.line], runFiles)
		if err != nil {
			say("%v", err) // the run is still drawn, without the unreadable file
		}
		if chosenAutomatically := run.reason != ""; chosenAutomatically {
			if !runChart.Drawable() {
				continue
			}
			// The reason replaces the title's opening words: "A run ..." becomes "A slow run ...".
			runChart.Timeline.Title = run.reason + strings.TrimPrefix(runChart.Timeline.Title, "A run")
		}
		charts = append(charts, runChart)
	}
	return charts
}

// compareArms compares the arms of an A/B session: the builds or settings that it measured alternately.
// A failure is only logged, so that the other charts can still be drawn.
func (s *loadedSession) compareArms(say load.Say) []*compare.Comparison {
	comparisons, _, err := compare.Levels(s.Side, armFactor, "")
	if err != nil {
		say("not compared: %v", err)
	}
	return comparisons
}
