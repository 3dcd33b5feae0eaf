// Package view selects what the charts show. It converts sessions, comparisons and histories to the data of
// package chart, for "analysis charts", the --charts flag and the HTML report. It draws nothing.
package view

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/runkind"
)

// Session is a session that was loaded for drawing charts and reports. It holds summaries and latency
// histograms. Full records are read on demand, by FullRecords.
type Session struct {
	compare.Side // the runs, grouped into cells
	Runs         []Run
	Sides        contrast.Sides // what charts and tables call the arms base and head
	HasLimits    bool           // it was measured with --limit
	Outages      []RunOutages
}

// RunOutages is what a run has to say of the outages that nobody had planned.
type RunOutages struct {
	*runrecord.Outages
	Run      string // its name
	RestText string
}

// Run locates the full record of one run. Package cells calls a run a trial.
type Run struct {
	ID     string
	Line   int    // line number in the session's records file
	Name   string // name of the run's cell
	Reason string // why NotableRuns chose the run, such as "A slow run"; empty for all other runs
	Among  string // for a run that was chosen for its episodes: a sentence on the other trials of its cell

	weight int64 // see explain.WorstWeight
	drifts bool
	isLong bool // enough to tell how its memory and latency grow
	leads  bool // see BeginsWithEpisodes

	hasWrites bool // a trace of one subscriber's writes
}

// LoadSession reads the runs of a session, including their latency histograms.
func LoadSession(found load.Found, say load.Say) (*Session, error) {
	grouper := bycase.NewGrouper()
	grouper.KeepHistograms = true
	label := found.Session.Name()
	s := &Session{HasLimits: len(found.Session.Limits) > 0}
	if experiment, err := gate.ReadExperiment(found.Session.Dir); err == nil { // other sessions have no arms to name
		s.Sides = experiment.Sides()
	}
	side, err := input.ReadSideWithGrouper(grouper, label, found, s.addRun, say)
	s.Side = side
	return s, err
}

// addRun remembers where the record r can be read again.
func (s *Session) addRun(r *load.Record) {
	name := cmp.Or(r.Cell, r.Case.Key)
	if r.Arm != nil { // in an A/B session: "base", "head" or another variant
		name += " " + s.Sides.Arm(*r.Arm)
	}
	s.HasLimits = s.HasLimits || len(r.Limits) > 0
	if r.Outages != nil {
		s.Outages = append(s.Outages, RunOutages{r.Outages, name, runkind.RestText(r.Record)})
	}
	s.Runs = append(s.Runs, Run{
		ID: r.RunID, Line: r.Line, Name: name,
		weight: explain.WorstWeight(r.Record), drifts: len(r.Drift) > 0, isLong: r.Growth != nil, hasWrites: r.WriteTrace != nil,
	})
}

// ChartData collects the data for all charts of the session. runSelectors holds the values of the --run
// flag, which select the runs to plot as timelines.
func (s *Session) ChartData(runSelectors []string, say load.Say) (chart.SessionData, error) {
	data := chart.SessionData{Name: s.DirName(), Cells: s.NamedCells(), Names: s.Names}
	chosen, err := s.chooseRuns(runSelectors, say)
	if err != nil {
		return data, err
	}
	questions, err := input.GridQuestions(s.Session)
	if err != nil {
		say("the questions of the grid are not drawn: %v", err)
	}
	for _, q := range questions {
		data.Questions = append(data.Questions, chart.Question{Text: q.Text, Factor: q.Factor, Levels: q.Levels, Keys: q.Keys, Amounts: grid.Amounts(q.Levels)})
	}
	typical := s.TypicalRuns(chart.MostRows)
	records, err := s.FullRecords(slices.Concat(typical, chosen))
	if err != nil {
		return data, err
	}
	data.Stages = s.stageCharts(typical, records)
	data.Runs = s.timelineCharts(chosen, records, say)
	if data.Writes, err = s.writeCharts(chosen, say); err != nil {
		return data, err
	}
	ranking, err := s.Ranking()
	if ranking != nil {
		data.Sweeps = s.rankingPictures(ranking)
	} else if investigation := s.Investigation(); investigation != nil {
		data.Sweeps = []chart.Picture{s.suspectsPicture(investigation)}
	} else if s.isSweep() {
		data.Sweeps, err = s.sweepPictures()
	} else if s.Session.Kind == store.SessionKindAB {
		for _, c := range s.CompareArms(say) {
			data.Comparisons = append(data.Comparisons, ForestsOf(c)...)
		}
	}
	return data, err
}

// NamedCells returns a copy of the cells in which the arms go by s.Sides.
func (s *Session) NamedCells() []bycase.MeasuredCase {
	named := slices.Clone(s.Cells)
	for i := range named {
		named[i].Arm = s.Sides.Arm(named[i].Arm)
	}
	return named
}

// DirName returns the name by which charts refer to the session.
func (s *Session) DirName() string { return s.Session.Name() }

// RecordsByLine holds full records, keyed by Run.line.
type RecordsByLine = map[int]*runrecord.Record

// FullRecords reads the full records of the given runs.
func (s *Session) FullRecords(runs []Run) (RecordsByLine, error) {
	var lines []int
	for _, run := range runs {
		lines = append(lines, run.Line)
	}
	return store.FullRecords(s.Session, lines)
}

// stageCharts returns the latency breakdown of each run that recorded one.
func (s *Session) stageCharts(runs []Run, records RecordsByLine) []chart.RunStages {
	var charts []chart.RunStages
	for _, run := range runs {
		record := records[run.Line]
		if record.Case.Overload {
			continue // overload runs have a chart of their own
		}
		if stages, ok := chart.StagesOf(s.DirName(), run.Name, record); ok {
			charts = append(charts, stages)
		}
	}
	return charts
}

// timelineCharts returns the charts that show single runs over time.
func (s *Session) timelineCharts(runs []Run, records RecordsByLine, say load.Say) []chart.Run {
	var charts []chart.Run
	for _, run := range runs {
		runFiles := os.DirFS(s.Session.RunDir(run.ID))
		runChart, err := chart.FromRecord(s.DirName(), run.Name, records[run.Line], runFiles)
		if err != nil {
			say("%v", err) // the run is still drawn, without the unreadable file
		}
		if chosenAutomatically := run.Reason != ""; chosenAutomatically {
			if !runChart.Drawable() {
				continue
			}
			// The reason replaces the title's opening words: "A run ..." becomes "A slow run ...".
			// A title that tells of episodes stays.
			if rest, ok := strings.CutPrefix(runChart.Timeline.Title, "A run"); ok {
				runChart.Timeline.Title = run.Reason + rest
			}
			runChart.Leads = runChart.Timeline.Shaded != nil || run.leads
			if run.Among != "" {
				runChart.Timeline.Notes = append(runChart.Timeline.Notes, run.Among)
			}
		}
		charts = append(charts, runChart)
	}
	return charts
}

// CompareArms compares the arms of an A/B session: the builds or settings that it measured alternately.
// A failure is only logged, so that the other charts can still be drawn. Sweeps and rankings have pictures of their own.
func (s *Session) CompareArms(say load.Say) []*compare.Comparison {
	if s.isSweep() || input.IsRanking(s.Session) {
		return nil
	}
	side := s.Side
	side.Gate = input.GateOf(s.Session)
	comparisons, _, err := compare.Levels(side, compare.ArmFactor, "")
	if err != nil {
		say("not compared: %v", err)
	}
	return comparisons
}
