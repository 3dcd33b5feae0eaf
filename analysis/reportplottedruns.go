package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// maxTypicalRuns is the maximum number of typical benchmark runs whose timelines the HTML report
// shows. Notable runs, such as an unusually slow run, are shown in addition.
const maxTypicalRuns = 24

// addRuns adds the timelines of the notable and typical runs to the page, and embeds the JSON
// records of all runs.
func (sr *sessionReport) addRuns(p *report.Page, say load.Say) error {
	typicalPerSession := maxTypicalRuns / len(sr.sessions)
	var plottedRecords, otherRecords []*runrecord.Record
	for _, s := range sr.sessions {
		records, err := s.fullRecords(s.runs)
		if err != nil {
			return err
		}
		plotted := s.runsToPlot(typicalPerSession)
		p.Runs = append(p.Runs, s.pageTimelines(plotted, records, say)...)

		for _, run := range plotted {
			plottedRecords = append(plottedRecords, records[run.line])
		}
		for _, run := range s.runs {
			if !includesRun(plotted, run) {
				otherRecords = append(otherRecords, records[run.line])
			}
		}
	}
	// An oversized page drops records from the end, so the records of the plotted runs come first.
	return embedRecords(p, slices.Concat(plottedRecords, otherRecords))
}

// runsToPlot returns the notable runs, followed by up to maxTypical typical runs, without duplicates.
func (s *loadedSession) runsToPlot(maxTypical int) []sessionRun {
	var runs []sessionRun
	for _, run := range slices.Concat(s.notableRuns(), s.typicalRuns(maxTypical)) {
		if !includesRun(runs, run) {
			runs = append(runs, run)
		}
	}
	return runs
}

// includesRun reports whether run is in list. Its line in the session's records file identifies it.
func includesRun(list []sessionRun, run sessionRun) bool {
	return slices.ContainsFunc(list, func(other sessionRun) bool { return other.line == run.line })
}

// pageTimelines returns the timeline of each run that has something to plot. A title says why the
// run is shown and names its case: "a slow run: payload=256".
func (s *loadedSession) pageTimelines(runs []sessionRun, records recordsByLine, say load.Say) []report.Run {
	var names []string
	for _, run := range runs {
		names = append(names, run.name)
	}
	shortNames, _ := cells.ShortNames(names)

	var timelines []report.Run
	for i, run := range runs {
		files := os.DirFS(s.Session.RunDir(run.id))
		charts, err := chart.FromRecord(s.dirName(), run.name, records[run.line], files)
		if err != nil {
			say("%v", err) // the run is still shown, without the file that cannot be read
		}
		reason := "a typical run"
		if run.reason != "" {
			reason = strings.ToLower(run.reason)
		}
		timeline := pageTimeline(reason+": "+shortNames[i], &charts.Timeline)
		if len(timeline.Panels) > 0 {
			timelines = append(timelines, timeline)
		}
	}
	return timelines
}

// embedRecords adds the records to the page as JSON, in the given order.
func embedRecords(p *report.Page, records []*runrecord.Record) error {
	for _, r := range records {
		encoded, err := json.Marshal(withoutHistograms(r))
		if err != nil {
			return fmt.Errorf("record of run %s: %w", r.RunID, err)
		}
		p.Records = append(p.Records, report.Record{Run: r.RunID, JSON: encoded})
	}
	return nil
}

// withoutHistograms returns a shallow copy of r without its encoded latency histograms, which are
// not human-readable.
func withoutHistograms(r *runrecord.Record) *runrecord.Record {
	stripped := *r
	stripped.Latency.EndToEnd = withoutHDR(r.Latency.EndToEnd)
	stripped.Latency.Network = withoutHDR(r.Latency.Network)
	stripped.Latency.PublishDelay = withoutHDR(r.Latency.PublishDelay)
	stripped.Latency.AckRTT = withoutHDR(r.Latency.AckRTT)
	return &stripped
}

func withoutHDR(d *runrecord.Distribution) *runrecord.Distribution {
	if d == nil {
		return nil
	}
	stripped := *d
	stripped.HDR = nil
	return &stripped
}
