package main

import (
	"cmp"

	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/explain"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// explainSlow implements "analysis explain --slow". For each benchmark case of the named session, it
// compares the trials that were unusually slow with the fast ones. An empty name selects the latest grid
// session.
func explainSlow(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	side, err := readNamedSide(resultsDir, cmp.Or(name, runrecord.Latest), say)
	if err != nil {
		return nil, err
	}
	records, err := recordsByRunID(side.Session)
	if err != nil {
		return nil, err
	}
	var cases []explain.Trials
	for i := range side.Cells {
		cell := &side.Cells[i] // the trials of one case
		fast, slow := splitFastAndSlow(cell, records)
		if len(slow) == 0 {
			continue
		}
		// The main metric defines which trials are slow, so it is known to differ and needs no
		// significance test.
		mainMetric := cell.Case.ComparedMetrics()[0]
		cases = append(cases, explain.Trials{
			Name:         cell.Key,
			Case:         cell.Case,
			Base:         fast,
			Head:         slow,
			KnownWorse:   []runrecord.Metric{mainMetric},
			BaseProfiles: explain.ReadProfiles(side.Session, fast, say),
			HeadProfiles: explain.ReadProfiles(side.Session, slow, say),
			TakeProfiles: slowTrialProfileCommands(cell),
		})
	}
	if len(cases) == 0 {
		say("no trial is slow: none is more than %v times slower than the fastest tenth of its case",
			stat.SlowFactor)
	}
	return explain.Explain("the fast trials", "the slow ones", cases), nil
}

// splitFastAndSlow returns the records of the trials that count towards the cell's statistics, in two
// groups. records is keyed by run id.
func splitFastAndSlow(c *cells.Cell, records map[string]*runrecord.Record) (fast, slow []*runrecord.Record) {
	for i := range c.Trials {
		trial := &c.Trials[i]
		record := records[trial.RunID] // nil if the file changed after the cells were read
		if !trial.Used() || record == nil {
			continue
		}
		if trial.Slow {
			slow = append(slow, record)
		} else {
			fast = append(fast, record)
		}
	}
	return fast, slow
}

// slowTrialProfileCommands returns the shell commands that repeat the analysis of a cell with CPU
// profiles, or nil if the cell cannot be profiled.
func slowTrialProfileCommands(c *cells.Cell) []string {
	if !canProfile(c) {
		return nil
	}
	const profiledTrials = "30"
	return []string{
		profileCommand(c, profiledTrials, "results/profiled"),
		"analysis explain --slow results/profiled",
	}
}
