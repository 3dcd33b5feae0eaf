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
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// loadedSession is a session, which is a series of benchmark trials, with all that charts and reports need of it.
type loadedSession struct {
	compare.Side // the session, and its trials grouped into cells: one per case, build and machine
	runs         []sessionRun
}

// sessionRun is one trial of the session, and tells where its whole record is.
type sessionRun struct {
	id   string
	line int    // of its record
	name string // of the run's cell
	role string // why it is drawn: "A slow run"; "" if the user asked for it
}

// loadSession reads the trials of a session, with their latency histograms.
func loadSession(n load.Found, say load.Say) (*loadedSession, error) {
	g := cells.NewGrouper()
	g.KeepHistograms = true
	s := &loadedSession{}
	var err error
	s.Side, err = readSideInto(g, filepath.Base(n.Session.Dir), n, func(r *load.Record) {
		name := cmp.Or(r.Cell, r.Case.Key)
		if r.Arm != nil { // the side of a comparison
			name += " " + *r.Arm
		}
		s.runs = append(s.runs, sessionRun{id: r.RunID, line: r.Line, name: name})
	}, say)
	return s, err
}

// chartData returns what to draw of the session. Words are the values of the flag --run, which select runs to draw over
// time.
func (s *loadedSession) chartData(words []string, say load.Say) (chart.SessionData, error) {
	name := filepath.Base(s.Session.Dir)
	data := chart.SessionData{Name: name, Cells: s.Cells, Names: s.Names}
	chosen, err := s.chooseRuns(words, say)
	if err != nil {
		return data, err
	}
	typical := s.typicalRuns(chart.MostRows)
	records, err := s.fullRecords(slices.Concat(typical, chosen))
	if err != nil {
		return data, err
	}
	for _, run := range typical {
		record := records[run.line]
		if record.Case.Overload {
			continue // another picture shows what became of its messages
		}
		if stages, ok := chart.StagesOf(name, run.name, record); ok {
			data.Stages = append(data.Stages, stages)
		}
	}
	for _, run := range chosen {
		drawn, err := chart.FromRecord(name, run.name, records[run.line], os.DirFS(s.Session.RunDir(run.id)))
		if err != nil {
			say("%v", err) // the run is still drawn, without that file
		}
		if run.role != "" { // the user did not ask for this run, so it must have something to show
			if !drawn.Drawable() {
				continue
			}
			drawn.Timeline.Title = run.role + strings.TrimPrefix(drawn.Timeline.Title, "A run")
		}
		data.Runs = append(data.Runs, drawn)
	}
	if s.Session.Kind == runrecord.SessionKindAB {
		for _, c := range s.compareArms(say) {
			data.Comparisons = append(data.Comparisons, forestOf(c))
		}
	}
	return data, nil
}

// compareArms compares the arms of an A/B session, which are the builds or settings that it measured in turns.
func (s *loadedSession) compareArms(say load.Say) []*compare.Comparison {
	comparisons, _, err := compare.Levels(s.Side, armFactor, "")
	if err != nil {
		say("not compared: %v", err)
	}
	return comparisons
}

// fullRecords reads the whole records of some runs, and returns them by their lines.
func (s *loadedSession) fullRecords(runs []sessionRun) (map[int]*runrecord.Record, error) {
	var lines []int
	for _, run := range runs {
		lines = append(lines, run.line)
	}
	return load.FullRecords(s.Session, lines)
}

// chooseRuns returns the runs that the values of --run select, each once.
func (s *loadedSession) chooseRuns(words []string, say load.Say) ([]sessionRun, error) {
	var chosen []sessionRun
	for _, word := range words {
		var found []sessionRun
		switch word {
		case runsNone, "":
		case runsTelling:
			found = s.tellingRuns()
		case runsMedian, runsSlowest:
			if len(s.Cells) > mostRunsOverTime {
				say("drawing runs of the first %d of %d cells over time; choose others with --run", mostRunsOverTime, len(s.Cells))
			}
			if word == runsMedian {
				found = s.typicalRuns(mostRunsOverTime)
			} else {
				found = s.runPerCell(mostRunsOverTime, (*cells.Cell).SlowestTrial)
			}
		default:
			for _, run := range s.runs {
				if strings.HasPrefix(run.id, word) || strings.HasSuffix(run.id, word) {
					found = append(found, run)
				}
			}
			if len(found) != 1 {
				return nil, cli.Usagef("give the beginning or the end of one run id, or telling, median, slowest or none",
					"--run %s matches %d of the session's %d runs: want one", word, len(found), len(s.runs))
			}
		}
		for _, run := range found {
			if !slices.ContainsFunc(chosen, func(c sessionRun) bool { return c.line == run.line }) {
				chosen = append(chosen, run)
			}
		}
	}
	return chosen, nil
}

// typicalRuns returns the run of each cell that is nearest to its median, up to most runs.
func (s *loadedSession) typicalRuns(most int) []sessionRun {
	return s.runPerCell(most, (*cells.Cell).TypicalTrial)
}

// runPerCell returns the run that pick chooses of each cell, up to most runs. Pick returns nil if the cell has no result.
func (s *loadedSession) runPerCell(most int, pick func(*cells.Cell) *cells.Trial) (runs []sessionRun) {
	for i := range s.Cells {
		if t := pick(&s.Cells[i]); t != nil && len(runs) < most {
			runs = append(runs, s.runOfTrial(t, ""))
		}
	}
	return runs
}

// runOfTrial returns the run of a trial, which is always among s.runs, and gives it a role.
func (s *loadedSession) runOfTrial(t *cells.Trial, role string) sessionRun {
	run := s.runs[slices.IndexFunc(s.runs, func(r sessionRun) bool { return r.id == t.RunID })]
	run.role = role
	return run
}

// tellingRuns returns the runs that tell most over time: one of the highest rate, one of a case that is sometimes slow, and
// up to three that dropped the most messages.
func (s *loadedSession) tellingRuns() (runs []sessionRun) {
	var fastest, slow *cells.Cell
	var lossy []*cells.Cell
	for i := range s.Cells {
		c := &s.Cells[i]
		// Probes, capacity searches, overload and empty messages have rates that cannot be compared with the others.
		ordinary := c.Case.Probe == workload.ProbeNone && c.Case.Ramp == 0 && !c.Case.Overload && c.Case.Payload > 0
		if c.Throughput && ordinary && c.Main.N > 0 && (fastest == nil || c.Main.Median > fastest.Main.Median) {
			fastest = c
		}
		if slow == nil && c.SlowModes.K > 0 && !c.Case.Overload { // K trials were much slower than the others
			slow = c
		}
		if t := c.TypicalTrial(); t != nil && t.Dropped() > 0 {
			lossy = append(lossy, c)
		}
	}
	slices.SortStableFunc(lossy, func(a, b *cells.Cell) int { // most drops first
		return cmp.Compare(b.TypicalTrial().Dropped(), a.TypicalTrial().Dropped())
	})
	if fastest != nil {
		runs = append(runs, s.runOfTrial(fastest.TypicalTrial(), "A typical run"))
	}
	if slow != nil {
		runs = append(runs, s.runOfTrial(slow.SlowestTrial(), "A slow run"))
	}
	for _, c := range lossy[:min(len(lossy), 3)] {
		runs = append(runs, s.runOfTrial(c.TypicalTrial(), "A run with losses"))
	}
	return runs
}
