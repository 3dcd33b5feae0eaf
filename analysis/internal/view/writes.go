package view

import (
	"os"
	"slices"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
)

// writeCharts returns the charts of traced writes: those of the chosen runs, and of the latest such run of each other cell, up
// to MaxTimelineRuns in all.
func (s *Session) writeCharts(chosen []Run, say load.Say) ([]*chart.Writes, error) {
	runs := slices.DeleteFunc(slices.Clone(chosen), func(run Run) bool { return !run.hasWrites })
	for _, run := range slices.Backward(s.Runs) {
		sameCell := func(other Run) bool { return other.Name == run.Name }
		if run.hasWrites && len(runs) < MaxTimelineRuns && !slices.ContainsFunc(runs, sameCell) {
			runs = append(runs, run)
		}
	}
	if len(runs) == 0 {
		return nil, nil
	}
	records, err := s.FullRecords(runs)
	if err != nil {
		return nil, err
	}
	var charts []*chart.Writes
	for _, run := range runs {
		writes, err := chart.WritesOf(s.DirName(), run.Name, records[run.Line], os.DirFS(s.Session.RunDir(run.ID)))
		if err != nil {
			say("the writes of run %s are not drawn: %v", run.ID, err)
			continue
		}
		charts = append(charts, writes)
	}
	return charts, nil
}
