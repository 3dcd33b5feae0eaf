package why

import (
	"cmp"
	"fmt"
	"time"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/explain"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Slow implements "analysis explain --slow". For each benchmark case of the named session, it
// compares the trials that were unusually slow with the fast ones. An empty name selects the latest grid
// session.
func Slow(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	side, err := input.ReadNamedSide(resultsDir, cmp.Or(name, store.Latest), say)
	if err != nil {
		return nil, err
	}
	records, err := input.RecordsByRunID(side.Session)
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
func splitFastAndSlow(c *bycase.MeasuredCase, records map[string]*runrecord.Record) (fast, slow []*runrecord.Record) {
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
func slowTrialProfileCommands(c *bycase.MeasuredCase) []string {
	if !canProfile(c) {
		return nil
	}
	const profiledTrials = "30"
	return []string{
		profileCommand(c, explain.ProfileKinds(false), profiledTrials, "results/profiled"),
		"analysis explain --slow results/profiled",
	}
}

// profileCommand returns a shell command that reruns a benchmark case with CPU profiling, for
// "analysis explain" to suggest. The cell c holds the case and the environment that it was measured in.
func profileCommand(c *bycase.MeasuredCase, kinds, numTrials, sessionDir string) string {
	var argv []string
	if len(c.Env) > 0 {
		argv = append(argv, "env")
	}
	argv = append(argv, phrase.Assignments(c.Env)...)
	argv = append(argv, "latencydemo")
	argv = append(argv, c.Case.Args()...)
	if total := c.Case.Total; total != nil {
		argv = append(argv, "--total", fmt.Sprint(*total))
	}
	if ns := c.Case.DurationNs; ns != nil {
		argv = append(argv, "--duration", time.Duration(*ns).String())
	}
	if warmup := c.Case.WarmupText(); warmup != "" {
		argv = append(argv, "--warmup", warmup)
	}
	argv = append(argv, "--pprof", kinds, "--trials", numTrials, "--session", sessionDir)
	return phrase.Shell(argv...)
}

// canProfile reports whether latencydemo can profile the cell's broker. The broker must be Felix and be
// started by latencydemo.
func canProfile(c *bycase.MeasuredCase) bool {
	topology := c.Case.Topology
	startsBroker := topology != workload.TopologyExternal && topology != workload.TopologyCluster
	return c.Case.System == workload.SystemFelix && startsBroker
}
