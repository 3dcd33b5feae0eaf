package main

import (
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/explain"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

// explainSide is one of the two sets of benchmark trials that "analysis explain A B" compares: a single
// run, or one build or variant of a recorded session.
type explainSide struct {
	compare.Side                              // summaries of the trials, in one cell per benchmark case
	records      map[string]*runrecord.Record // full records by run id
}

// explainTwo compares two sides named by the user, in every benchmark case that they have in common.
func explainTwo(resultsDir, baseName, headName string, say load.Say) (*explain.Explanation, error) {
	base, err := readExplainSide(resultsDir, baseName, say)
	if err != nil {
		return nil, err
	}
	head, err := readExplainSide(resultsDir, headName, say)
	if err != nil {
		return nil, err
	}
	if ranInPairs(base, head) { // a paired comparison is more informative
		return gate.Explain(base.Session, base.arm(), head.arm(), say)
	}

	var cases []explain.Trials
	for _, match := range compare.Match(base.Side, head.Side) {
		trials := explain.Trials{
			Name: match.Name,
			Case: match.Base.Case,
			Base: base.usedRecords(match.Base),
			Head: head.usedRecords(match.Head),
		}
		if canProfile(match.Base) && canProfile(match.Head) {
			const profiledTrials = "5"
			trials.TakeProfiles = []string{
				profileCommand(match.Base, profiledTrials, "results/before") + " # with the build of " + baseName,
				profileCommand(match.Head, profiledTrials, "results/after") + " # with the build of " + headName,
				"analysis explain results/before results/after",
			}
		}
		trials.BaseProfiles = explain.ReadProfiles(base.Session, trials.Base, say)
		trials.HeadProfiles = explain.ReadProfiles(head.Session, trials.Head, say)
		cases = append(cases, trials)
	}
	if len(cases) == 0 {
		return nil, cli.Usagef(explainHint, "%s and %s have no case in common", baseName, headName)
	}
	return explain.Explain(baseName, headName, cases), nil
}

// readExplainSide reads the run or session that name selects.
func readExplainSide(resultsDir, name string, say load.Say) (explainSide, error) {
	if side, ok := readSingleRun(resultsDir, name, say); ok {
		return side, nil
	}
	side, err := readSingleStateSide(resultsDir, name, say)
	if err != nil {
		return explainSide{}, err
	}
	records, err := recordsByRunID(side.Session)
	return explainSide{Side: side, records: records}, err
}

// readSingleRun returns a side that holds only the run with this id. It reports false if it finds no such
// run, for whatever reason: the caller then tries id as the name of a session.
func readSingleRun(resultsDir, id string, say load.Say) (explainSide, bool) {
	const uuidLength = 36 // run ids and session ids are both UUIDs
	if len(id) != uuidLength {
		return explainSide{}, false
	}
	session, found, err := findRecords(resultsDir, []string{id}, say)
	if err != nil || len(found) != 1 || found[0].RunID != id {
		return explainSide{}, false
	}
	return explainSide{
		Side:    compare.Side{Label: id, Session: session, Cells: cells.Group(found)},
		records: map[string]*runrecord.Record{id: found[0]},
	}, true
}

// recordsByRunID reads the full records of a session whose cells have already been read. It logs nothing,
// because unreadable lines were reported then.
func recordsByRunID(s *runrecord.Session) (map[string]*runrecord.Record, error) {
	all, err := runrecord.NewSessionReader(sayNothing).All(s, runrecord.RecordsFile)
	records := map[string]*runrecord.Record{}
	for _, r := range all {
		records[r.RunID] = r
	}
	return records, err
}

// ranInPairs reports whether base and head are two whole arms of one A/B session.
func ranInPairs(base, head explainSide) bool {
	sameSession := base.Session.SessionID == head.Session.SessionID
	isAB := base.Session.Kind == runrecord.SessionKindAB
	differentArms := base.arm() != head.arm()
	singleTrial := len(base.Cells[0].Trials) == 1 // probably a run that the user named, not a whole arm
	return sameSession && isAB && differentArms && !singleTrial
}

// arm returns the variant of an A/B session that the side measured. All its cells have the same one.
func (s explainSide) arm() string { return s.Cells[0].Arm }

// usedRecords returns the records of the trials that count towards the cell's statistics.
func (s explainSide) usedRecords(c *cells.Cell) []*runrecord.Record {
	var used []*runrecord.Record
	for i := range c.Trials {
		trial := &c.Trials[i]
		if record := s.records[trial.RunID]; trial.Used() && record != nil {
			used = append(used, record)
		}
	}
	return used
}
