package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// maxTypicalRuns is the maximum number of typical benchmark runs whose timelines the HTML report
// shows. Notable runs, such as an unusually slow run, are shown in addition.
const maxTypicalRuns = 24

// addRuns adds the timelines of the notable and typical runs to the page, and embeds the JSON
// records of all runs.
func (sr *Report) addRuns(p *Page, say load.Say) error {
	typicalPerSession := maxTypicalRuns / len(sr.sessions)
	var plottedRecords, otherRecords []*runrecord.Record
	for _, s := range sr.sessions {
		records, err := s.FullRecords(s.Runs)
		if err != nil {
			return err
		}
		plotted := runsToPlot(s, typicalPerSession)
		p.Runs = append(p.Runs, sr.pageTimelines(s, plotted, records, say)...)

		for _, run := range plotted {
			plottedRecords = append(plottedRecords, records[run.Line])
		}
		for _, run := range s.Runs {
			if !includesRun(plotted, run) {
				otherRecords = append(otherRecords, records[run.Line])
			}
		}
	}
	// An oversized page drops records from the end, so the records of the plotted runs come first.
	return embedRecords(p, slices.Concat(plottedRecords, otherRecords))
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
func (sr *Report) pageTimelines(s *view.Session, runs []view.Run, records view.RecordsByLine, say load.Say) []Run {
	var names []string
	for _, run := range runs {
		names = append(names, run.Name)
	}
	shortNames, _ := cells.ShortNames(names)

	var timelines []Run
	for i, run := range runs {
		files := os.DirFS(s.Session.RunDir(run.ID))
		charts, err := chart.FromRecord(s.DirName(), run.Name, records[run.Line], files)
		if err != nil {
			say("%v", err) // the run is still shown, without the file that cannot be read
		}
		reason := "a typical run"
		if run.Reason != "" {
			reason = strings.ToLower(run.Reason)
		}
		timeline := pageTimeline(strings.TrimSuffix(reason+": "+sr.ownPart(shortNames[i]), ": "), &charts.Timeline)
		if len(timeline.Panels) > 0 {
			timelines = append(timelines, timeline)
		}
	}
	return timelines
}

// embedRecords adds the records to the page as JSON, in the given order.
func embedRecords(p *Page, records []*runrecord.Record) error {
	for _, r := range records {
		encoded, err := json.Marshal(input.WithoutHistograms(r))
		if err != nil {
			return fmt.Errorf("record of run %s: %w", r.RunID, err)
		}
		p.Records = append(p.Records, Record{Run: r.RunID, JSON: encoded})
	}
	return nil
}

// pageTimeline converts the timeline of a benchmark run to the data that the script of the HTML
// report plots: a stack of panels, such as rates and latencies, on a common time axis.
func pageTimeline(name string, timeline *chart.Timeline) Run {
	run := Run{Name: name, Shaded: timeline.Shaded}
	for _, src := range timeline.Panels() {
		panel := pagePanel(src)
		for _, seconds := range panel.X {
			run.End = max(run.End, seconds)
		}
		run.Panels = append(run.Panels, panel)
	}
	return run
}

// scriptUnits holds the names by which the script knows the units. A plain count has no name.
var scriptUnits = map[chart.Unit]string{
	chart.Nanoseconds: "ns",
	chart.BytesPerSec: "B/s",
	chart.MsgsPerSec:  "msg/s",
	chart.Bytes:       "B",
}

// pagePanel converts one panel. In src, each line is a list of {time, value} points, and all lines
// have the same times. The result lists the times once, and only the values for each line.
func pagePanel(src chart.Panel) Panel {
	const timeIndex, valueIndex = 0, 1
	panel := Panel{
		Name:  src.Name,
		Unit:  scriptUnits[src.Unit],
		Log:   src.Log,
		Steps: src.Steps,
	}
	for _, point := range src.Lines[0].Points {
		panel.X = append(panel.X, roundForChart(point[timeIndex]))
	}
	for _, srcLine := range src.Lines {
		line := Line{Name: cmp.Or(srcLine.Name, src.Name)}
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
