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

// mostRuns is how many typical runs a page shows over time at most. Some special ones, such as a slow run, are added.
const mostRuns = 24

// addRuns adds some runs over time, and the records of all runs. A run is one trial of a session.
func (x *sessionReport) addRuns(p *report.Page, say load.Say) error {
	var shownRecords, otherRecords []*runrecord.Record
	for _, s := range x.sessions {
		records, err := s.fullRecords(s.runs)
		if err != nil {
			return err
		}
		var shown []sessionRun
		var names []string
		isShown := map[int]bool{} // by the line of the record
		for _, run := range slices.Concat(s.tellingRuns(), s.typicalRuns(mostRuns/len(x.sessions))) {
			if !isShown[run.line] {
				isShown[run.line] = true
				shown, names = append(shown, run), append(names, run.name)
			}
		}
		names, _ = cells.ShortNames(names)
		for i, run := range shown {
			files := os.DirFS(s.Session.RunDir(run.id))
			drawn, err := chart.FromRecord(filepath.Base(s.Session.Dir), run.name, records[run.line], files)
			if err != nil {
				say("%v", err) // the run is still shown, without the file that cannot be read
			}
			role := strings.ToLower(cmp.Or(run.role, "a typical run"))
			if overTime := runOverTime(role+": "+names[i], &drawn.Timeline); len(overTime.Panels) > 0 {
				p.Runs = append(p.Runs, overTime)
			}
			shownRecords = append(shownRecords, records[run.line])
		}
		for _, run := range s.runs {
			if !isShown[run.line] {
				otherRecords = append(otherRecords, records[run.line])
			}
		}
	}
	for _, r := range slices.Concat(shownRecords, otherRecords) { // a full page leaves out the last ones
		text, err := json.Marshal(withoutHistograms(r))
		if err != nil {
			return fmt.Errorf("record of run %s: %w", r.RunID, err)
		}
		p.Records = append(p.Records, report.Record{Run: r.RunID, JSON: text})
	}
	return nil
}

// runOverTime converts the time line of a run for the page, whose script draws it.
func runOverTime(name string, t *chart.Timeline) report.Run {
	units := map[chart.Unit]string{chart.Nanoseconds: "ns", chart.BytesPerSec: "B/s", chart.MsgsPerSec: "msg/s", chart.Bytes: "B"}
	run := report.Run{Name: name}
	for _, from := range t.Panels() {
		panel := report.Panel{Name: from.Name, Unit: units[from.Unit], Log: from.Log, Steps: from.Steps}
		for _, point := range from.Lines[0].Points { // all lines have the same times
			seconds := rounded(point[0])
			panel.X = append(panel.X, seconds)
			run.End = max(run.End, seconds)
		}
		for _, l := range from.Lines {
			line := report.Line{Name: cmp.Or(l.Name, from.Name)}
			for _, point := range l.Points {
				var y *float64 // nil if the value is unknown, or has no place on a logarithmic axis
				if v := rounded(point[1]); optional.Finite(v) && (v > 0 || !from.Log) {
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

// rounded returns v with four digits, which is more than a chart shows. It makes the page smaller.
func rounded(v float64) float64 {
	short, err := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 4, 64), 64)
	if err != nil {
		return v
	}
	return short
}

// withoutHistograms returns a copy of a record without its latency histograms, which nobody can read.
func withoutHistograms(r *runrecord.Record) *runrecord.Record {
	remove := func(d *runrecord.Distribution) *runrecord.Distribution {
		if d == nil {
			return nil
		}
		short := *d
		short.HDR = nil
		return &short
	}
	short := *r
	l := &short.Latency
	l.EndToEnd, l.Network = remove(l.EndToEnd), remove(l.Network)
	l.PublishDelay, l.AckRTT = remove(l.PublishDelay), remove(l.AckRTT)
	return &short
}
