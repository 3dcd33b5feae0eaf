package report

import (
	"cmp"
	"iter"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// maxTypicalRuns is the maximum number of typical benchmark runs whose timelines the HTML report
// shows. Notable runs, such as an unusually slow run, are shown in addition.
const maxTypicalRuns = 24

// addRuns adds the timelines of the notable and typical runs to the page, and the records of all runs.
func (sr *Report) addRuns(p *Page, say load.Say) error {
	// A page has room for a few hundred records, so they are read in batches of about that size.
	const recordsPerBatch = 128
	typicalPerSession := maxTypicalRuns / len(sr.sessions)
	var ofPlotted, ofOthers []batchOfRuns
	for _, s := range sr.sessions {
		plotted := runsToPlot(s, typicalPerSession)
		records, err := s.FullRecords(plotted)
		if err != nil {
			return err
		}
		p.Runs = append(p.Runs, sr.pageTimelines(s, plotted, records, p.Profile, say)...)
		p.NumRecords += len(s.Runs)

		ofPlotted = append(ofPlotted, batchOfRuns{s, plotted})
		others := slices.DeleteFunc(slices.Clone(s.Runs), func(run view.Run) bool { return includesRun(plotted, run) })
		for runs := range slices.Chunk(others, recordsPerBatch) {
			ofOthers = append(ofOthers, batchOfRuns{s, runs})
		}
	}
	p.Records = recordsOf(slices.Concat(ofPlotted, ofOthers))
	return nil
}

type batchOfRuns struct {
	session *view.Session
	runs    []view.Run
}

// recordsOf reads each batch when its first record is asked for.
func recordsOf(batches []batchOfRuns) iter.Seq2[*runrecord.Record, error] {
	return func(yield func(*runrecord.Record, error) bool) {
		for _, b := range batches {
			records, err := b.session.FullRecords(b.runs)
			for _, run := range b.runs {
				if !yield(records[run.Line], err) || err != nil {
					return
				}
			}
		}
	}
}

// runsToPlot returns the notable runs, followed by up to maxTypical typical runs, without duplicates.
func runsToPlot(s *view.Session, maxTypical int) []view.Run {
	var runs []view.Run
	for _, run := range slices.Concat(s.NotableRuns(), s.TypicalRuns(maxTypical)) {
		if !includesRun(runs, run) {
			runs = append(runs, run)
		}
	}
	return runs
}

// includesRun reports whether run is in list. Its line in the session's records file identifies it.
func includesRun(list []view.Run, run view.Run) bool {
	return slices.ContainsFunc(list, func(other view.Run) bool { return other.Line == run.Line })
}

// pageTimelines returns the timeline of each run that has something to plot. A title says why the
// run is shown and names its case: "a slow run: payload=256".
func (sr *Report) pageTimelines(s *view.Session, runs []view.Run, records view.RecordsByLine, shown *Profile, say load.Say) []Run {
	names := phrase.Each(runs, func(run view.Run) string { return run.Name })
	if len(sr.sessions) == 1 { // otherwise the names share the label of their session, which must stay
		names = distinctParts(s, names)
	}

	var timelines []Run
	for i, run := range runs {
		record, files := records[run.Line], os.DirFS(s.Session.RunDir(run.ID))
		charts, err := chart.FromRecord(s.DirName(), run.Name, record, files)
		if err != nil {
			say("%v", err) // the run is still shown, without the file that cannot be read
		}
		reason := "a typical run"
		if run.Reason != "" {
			reason = strings.ToLower(run.Reason)
		}
		timeline := pageTimeline(&charts.Timeline)
		if len(record.Episodes) > 0 && charts.Timeline.Shaded == nil { // a fault says more than the episodes that it makes
			timeline.Title = charts.Timeline.Title
			reason = timeline.Title
		}
		timeline.Name = strings.TrimSuffix(reason+": "+sr.ownPart(names[i]), ": ")
		timeline.Which = asSentence(strings.TrimSuffix(charts.Timeline.Trial+": "+sr.ownPart(names[i]), ": "))
		if run.Among != "" {
			timeline.Which += " " + run.Among
		}
		timeline.addEpisodes(record, charts.Timeline.Episodes)
		if timeline.Steps = runkind.StepRows(record); timeline.Steps != nil {
			timeline.Recovery = asSentence("recovery: " + withSymbols(strings.Join(runkind.RecoveryLines(record), "; ")))
			if note := runkind.StepsNote(record); note != "" {
				timeline.Recovery = asSentence(note) + " " + timeline.Recovery
			}
		}
		timeline.addTopFunctions(record, shown)
		if len(timeline.Panels) > 0 || record.TopFunctions != nil && len(timeline.Summary) > 0 || len(timeline.Worst) > 0 {
			timelines = append(timelines, timeline)
		}
	}
	return timelines
}

// pageTimeline converts the timeline of a benchmark run to the data that the script of the HTML
// report plots: a stack of panels, such as rates and latencies, on a common time axis.
func pageTimeline(timeline *chart.Timeline) Run {
	run := Run{
		Title: "Single runs over time", End: timeline.EndSeconds(), Shaded: timeline.Shaded, Marks: timeline.Marks(),
		Causes: timeline.Causes(), Remarks: timeline.Remarks(),
	}
	if run.Shaded != nil {
		run.Shade = run.Shaded.Sentence()
	}
	for _, src := range timeline.Panels() {
		run.Panels = append(run.Panels, pagePanel(src))
	}
	if zero := timeline.Zero; !zero.IsZero() {
		h, m, s := zero.Clock()
		run.Clock = new((time.Duration(h)*time.Hour + time.Duration(m)*time.Minute + time.Duration(s)*time.Second +
			time.Duration(zero.Nanosecond())).Seconds())
		run.Remarks = append([]string{"The axis shows the time of the run and the " + timeline.ClockName() + "."}, run.Remarks...)
	}
	return run
}

// scriptUnits holds the names by which the script knows the units. A plain count has no name.
var scriptUnits = map[chart.Unit]string{
	chart.Nanoseconds: "ns",
	chart.BytesPerSec: "B/s",
	chart.MsgsPerSec:  "msg/s",
	chart.Bytes:       "B",
	chart.CPUs:        "CPUs",
}

// pagePanel converts one panel. In src, each line is a list of {time, value} points, and all lines
// have the same times. The result lists the times once, and only the values for each line.
func pagePanel(src chart.Panel) Panel {
	const timeIndex, valueIndex, msPerSecond = 0, 1, 1000
	panel := Panel{
		Name:  src.Name,
		Unit:  scriptUnits[src.Unit],
		Log:   src.Log,
		Steps: src.Steps,
		Top:   src.LeastTop,
	}
	for _, point := range src.Lines[0].Points {
		panel.X = append(panel.X, math.Round(point[timeIndex]*msPerSecond)/msPerSecond)
	}
	for i, srcLine := range src.Lines {
		line := Line{Name: cmp.Or(srcLine.Name, src.Name), Style: i}
		for _, point := range srcLine.Points {
			line.Y = append(line.Y, plottableOrNil(point[valueIndex], src.Log))
		}
		// The legend names no line that is not drawn, such as the p99 of intervals with too few messages.
		if slices.ContainsFunc(line.Y, func(y *float64) bool { return y != nil }) {
			panel.Lines = append(panel.Lines, line)
		}
	}
	return panel
}

// plottableOrNil returns the rounded value, or nil if it is unknown or has no place on the axis.
func plottableOrNil(value float64, logAxis bool) *float64 {
	rounded := roundForChart(value)
	if !optional.Finite(rounded) {
		return nil
	}
	if logAxis && rounded <= 0 {
		return nil
	}
	return &rounded
}

// roundForChart rounds v to four significant digits, to make the page smaller. A chart cannot
// resolve more.
func roundForChart(v float64) float64 {
	const significantDigits = 4
	text := strconv.FormatFloat(v, 'g', significantDigits, 64)
	rounded, err := strconv.ParseFloat(text, 64)
	if err != nil { // v was rounded up beyond the largest float64
		return v
	}
	return rounded
}
