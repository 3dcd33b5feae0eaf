// Package why selects the trials that "analysis explain" and the HTML report explain: two sides, the slow and
// the fast trials of a session, or the levels in the questions of a grid. Packages explain and compare do
// the statistics.
package why

import (
	"fmt"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/explain"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

const Hint = "run analysis explain [A] [B]; each can be a run, a session, a commit, or SESSION@ARM"

// Arms compares the two arms of an A/B session, which are the builds or settings under test.
// An empty name selects the newest A/B session.
func Arms(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	s, experiment, err := input.FindABSession(resultsDir, name, say)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: Hint}
	}
	var arms []string
	for _, a := range experiment.Arms {
		arms = append(arms, a.Name)
	}
	if len(arms) < 2 {
		return nil, cli.Usagef(Hint, "%s has %d arms: want two", s.Dir, len(arms))
	}
	if len(arms) > 2 {
		id := runrecord.ShortID(s.SessionID)
		hint := fmt.Sprintf("run analysis explain %s@%s %s@%s", id, arms[0], id, arms[len(arms)-1])
		return nil, cli.Usagef(hint, "%s has %d arms: want two of them", s.Dir, len(arms))
	}
	say("session %s in %s", s.SessionID, s.Dir)
	return gate.Explain(s, arms[0], arms[1], say)
}

// Run describes the run with this id. It returns nil if there is none.
func Run(resultsDir, id string) *explain.Explanation {
	if side, ok := readSingleRun(resultsDir, id, load.SayNothing); ok {
		return explain.OfRun(side.records[id])
	}
	return nil
}

// explainSide is one of the two sets of benchmark trials that "analysis explain A B" compares: a single
// run, or one build or variant of a recorded session.
type explainSide struct {
	compare.Side                              // summaries of the trials, in one cell per benchmark case
	records      map[string]*runrecord.Record // full records by run id
}

// Two compares two sides named by the user, in every benchmark case that they have in common.
func Two(resultsDir, baseName, headName string, say load.Say) (*explain.Explanation, error) {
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
		return nil, cli.Usagef(Hint, "%s and %s have no case in common", baseName, headName)
	}
	return explain.Explain(baseName, headName, cases), nil
}

// readExplainSide reads the run or session that name selects.
func readExplainSide(resultsDir, name string, say load.Say) (explainSide, error) {
	if side, ok := readSingleRun(resultsDir, name, say); ok {
		return side, nil
	}
	side, err := input.ReadSingleStateSide(resultsDir, name, say)
	if err != nil {
		return explainSide{}, err
	}
	records, err := input.RecordsByRunID(side.Session)
	return explainSide{Side: side, records: records}, err
}

// readSingleRun returns a side that holds only the run with this id. It reports false if it finds no such
// run, for whatever reason: the caller then tries id as the name of a session.
func readSingleRun(resultsDir, id string, say load.Say) (explainSide, bool) {
	const uuidLength = 36 // run ids and session ids are both UUIDs
	if len(id) != uuidLength {
		return explainSide{}, false
	}
	session, found, err := input.FindRecords(resultsDir, []string{id}, say)
	if err != nil || len(found) != 1 || found[0].RunID != id {
		return explainSide{}, false
	}
	return explainSide{
		Side:    compare.Side{Label: id, Session: session, Cells: cells.Group(found)},
		records: map[string]*runrecord.Record{id: found[0]},
	}, true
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
