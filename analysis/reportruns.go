package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// maxTypicalRuns is the maximum number of typical benchmark runs whose timelines the HTML report shows. Notable runs, such as
// an unusually slow run, are shown in addition.
const maxTypicalRuns = 24

// addRuns adds the timelines of the notable and typical runs to the page, and embeds the JSON records of all runs.
func (sr *sessionReport) addRuns(p *report.Page, say load.Say) error {
	var shownRecords, otherRecords []*runrecord.Record
	for _, s := range sr.sessions {
		records, err := s.fullRecords(s.runs)
		if err != nil {
			return err
		}
		var shown []sessionRun
		var names []string
		isShown := map[int]bool{} // keyed by line number in the records file
		for _, run := range slices.Concat(s.notableRuns(), s.typicalRuns(maxTypicalRuns/len(sr.sessions))) {
			if !isShown[run.line] {
				isShown[run.line] = true
				shown = append(shown, run)
				names = append(names, run.name)
			}
		}
		names, _ = cells.ShortNames(names)
		for i, run := range shown {
			files := os.DirFS(s.Session.RunDir(run.id))
			drawn, err := chart.FromRecord(filepath.Base(s.Session.Dir), run.name, records[run.line], files)
			if err != nil {
				say("%v", err) // the run is still shown, without the file that cannot be read
			}
			reason := strings.ToLower(cmp.Or(run.reason, "a typical run"))
			if timeline := pageTimeline(reason+": "+names[i], &drawn.Timeline); len(timeline.Panels) > 0 {
				p.Runs = append(p.Runs, timeline)
			}
			shownRecords = append(shownRecords, records[run.line])
		}
		for _, run := range s.runs {
			if !isShown[run.line] {
				otherRecords = append(otherRecords, records[run.line])
			}
		}
	}
	// An oversized page drops records from the end, so the records of the plotted runs come first.
	for _, r := range slices.Concat(shownRecords, otherRecords) {
		text, err := json.Marshal(withoutHistograms(r))
		if err != nil {
			return fmt.Errorf("record of run %s: %w", r.RunID, err)
		}
		p.Records = append(p.Records, report.Record{Run: r.RunID, JSON: text})
	}
	return nil
}

// pageTimeline converts the timeline of a run to the data that the page's script plots.
func pageTimeline(name string, t *chart.Timeline) report.Run {
	units := map[chart.Unit]string{chart.Nanoseconds: "ns", chart.BytesPerSec: "B/s", chart.MsgsPerSec: "msg/s", chart.Bytes: "B"}
	run := report.Run{Name: name}
	for _, src := range t.Panels() {
		panel := report.Panel{Name: src.Name, Unit: units[src.Unit], Log: src.Log, Steps: src.Steps}
		for _, point := range src.Lines[0].Points { // a point is (time, value), and all lines share their times
			seconds := roundForChart(point[0])
			panel.X = append(panel.X, seconds)
			run.End = max(run.End, seconds)
		}
		for _, l := range src.Lines {
			line := report.Line{Name: cmp.Or(l.Name, src.Name)}
			for _, point := range l.Points {
				var y *float64 // nil if the value is unknown, or not positive on a logarithmic axis
				v := roundForChart(point[1])
				fitsAxis := v > 0 || !src.Log
				if optional.Finite(v) && fitsAxis {
					y = &v
				}
				line.Y = append(line.Y, y)
			}
			panel.Lines = append(panel.Lines, line)
		}
		run.Panels = append(run.Panels, panel)
	}
	return run
}

// roundForChart rounds v to four significant digits to make the page smaller. A chart cannot resolve more.
func roundForChart(v float64) float64 {
	short, err := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 4, 64), 64)
	if err != nil {
		return v
	}
	return short
}

// withoutHistograms returns a shallow copy of r without its encoded latency histograms, which are not human-readable.
func withoutHistograms(r *runrecord.Record) *runrecord.Record {
	withoutHDR := func(d *runrecord.Distribution) *runrecord.Distribution {
		if d == nil {
			return nil
		}
		stripped := *d
		stripped.HDR = nil
		return &stripped
	}
	stripped := *r
	latency := &stripped.Latency
	latency.EndToEnd, latency.Network = withoutHDR(latency.EndToEnd), withoutHDR(latency.Network)
	latency.PublishDelay, latency.AckRTT = withoutHDR(latency.PublishDelay), withoutHDR(latency.AckRTT)
	return &stripped
}
