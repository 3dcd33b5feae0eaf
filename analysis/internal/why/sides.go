// Package why selects the trials that "analysis explain" and the HTML report explain: two sides, the slow and
// the fast trials of a session, or the levels in the questions of a grid. Packages explain and compare do
// the statistics.
package why

import (
	"fmt"
	"os"
	"path/filepath"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

const Hint = "run analysis explain [A] [B]; each can be a run, a session, a commit, or SESSION@ARM"

// Arms compares the two arms of an A/B session, which are the builds or settings under test.
// An empty name selects the newest A/B session.
func Arms(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	s, experiment, err := input.FindABSession(resultsDir, name, say)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: Hint}
	}
	arms := phrase.Each(experiment.Arms, func(a gate.Arm) string { return a.Name })
	if experiment.Kind == gate.KindRank {
		return firstAndLast(s, say)
	}
	if len(arms) < 2 {
		return nil, cli.Usagef(Hint, "%s has %d arms: want two", s.Dir, len(arms))
	}
	if len(arms) > 2 {
		id := store.ShortID(s.SessionID)
		hint := fmt.Sprintf("run analysis explain %s@%s %s@%s", id, arms[0], id, arms[len(arms)-1])
		return nil, cli.Usagef(hint, "%s has %d arms: want two of them", s.Dir, len(arms))
	}
	say("session %s in %s", s.SessionID, s.Dir)
	return gate.Explain(s, arms[0], arms[1], say)
}

// Again is Arms for a session that has explained its verdict. For any other it returns nil.
func Again(resultsDir, name string, say load.Say) *explain.Explanation {
	s, _, err := input.FindABSession(resultsDir, name, load.SayNothing)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(s.Dir, gate.ExplanationFile)); err != nil {
		return nil
	}
	x, err := Arms(resultsDir, name, load.SayNothing)
	if err != nil {
		say("no explanation: %v", err)
	}
	return x
}

// Runs tells what happened in the runs of a session, which may stand for one run or a file.
func Runs(s *store.Session, say load.Say) (*explain.Explanation, error) {
	for _, member := range s.Members() {
		say("%s", load.Describe(member))
	}
	records, err := store.NewSessionReader(say).Lean(s)
	if err != nil {
		return nil, err
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("%s: %w", s.Name(), input.ErrNoRecord)
	}
	return explain.OfRuns(s, records, say), nil
}

// Two compares two sides named by the user, in every benchmark case that they have in common.
func Two(resultsDir, baseName, headName string, say load.Say) (*explain.Explanation, error) {
	sides, err := input.ReadSingleStateSides(resultsDir, []string{baseName, headName}, say)
	if err != nil {
		return nil, err
	}
	return OfSides(resultsDir, sides[0], sides[1], say)
}

// OfSides is Two for sides that have been read.
func OfSides(resultsDir string, base, head compare.Side, say load.Say) (*explain.Explanation, error) {
	baseName, headName := base.Label, head.Label
	if ranInPairs(base, head) { // a paired comparison is more informative
		return gate.Explain(base.Session, armOf(base), armOf(head), say)
	}

	compared, err := input.Compare(resultsDir, base, head, say)
	if err != nil { // two different cases have an explanation, but no comparison
		compared = &compare.Comparison{}
	}
	var cases []explain.Trials
	for _, match := range compare.Match(base, head) {
		trials, err := compare.TrialsOf(match, base, head)
		if err != nil {
			return nil, err
		}
		trials.Sessions = compared.Findings(match.Base)
		if canProfile(match.Base) && canProfile(match.Head) {
			const profiledTrials = "5"
			kinds := explain.ProfileKinds(trials.Sessions.MemoryChanged())
			trials.TakeProfiles = []string{
				profileCommand(match.Base, kinds, profiledTrials, "results/before") + " # with the build of " + baseName,
				profileCommand(match.Head, kinds, profiledTrials, "results/after") + " # with the build of " + headName,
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
	baseName, headName = compare.ShortLabels(base, head)
	x := explain.Explain(baseName, headName, cases)
	x.Overall = compared.Pooled()
	return x, nil
}

// ranInPairs reports whether base and head are two whole arms of one A/B session.
func ranInPairs(base, head compare.Side) bool {
	sameSession := base.Session.SessionID == head.Session.SessionID && !base.Session.IsJoined() && !head.Session.IsJoined()
	isAB := base.Session.Kind == store.SessionKindAB && head.Session.Kind == store.SessionKindAB
	differentArms := armOf(base) != armOf(head)
	return sameSession && isAB && differentArms
}

// armOf returns the variant of an A/B session that the side measured. All its cells have the same one.
func armOf(s compare.Side) string { return s.Cells[0].Arm }
