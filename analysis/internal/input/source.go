package input

import (
	"errors"
	"fmt"
	"slices"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// ResultsDirHint ends the hint of an error about a session that was not found.
const ResultsDirHint = "--results DIR names another directory of sessions"

// Source holds the flags with which a subcommand selects its input sessions.
type Source struct {
	Session    string // --session: "all", or the name of a session
	ResultsDir string // --results: the directory that holds the sessions
}

// Find returns the selected sessions. Skipped sessions are logged through say.
func (s *Source) Find(say load.Say) ([]*store.Session, error) {
	sessions, err := load.Select(s.ResultsDir, s.Session, say)
	if errors.Is(err, store.ErrNoSession) || errors.Is(err, store.ErrAmbiguousSession) {
		const hint = "give latest, all, or a name that matrix sessions list shows; " + ResultsDirHint
		return nil, &cli.UsageError{Err: err, Hint: hint}
	}
	return sessions, err
}

// ErrNoRecord is returned if the sessions have no readable record.
var ErrNoRecord = errors.New("no record could be read")

// ReadSessions calls visit for each record of the sessions, and logs what it reads and skips.
//
// An A/B session runs its trials in pairs, one trial per build. Two kinds of pairs are skipped: the
// first pair, which only warms up the machine, and pairs that were interrupted and later rerun.
func ReadSessions(sessions []*store.Session, visit func(*load.Record) error, say load.Say) error {
	superseded := map[*store.Session][]string{} // ids of the runs in interrupted pairs
	var members []*store.Session
	for _, s := range sessions {
		members = append(members, s.Members()...)
	}
	for _, session := range members {
		say("%s", load.Describe(session))
		superseded[session] = supersededRunIDs(session)
	}

	planCheck := load.NewPlanCheck() // finds trials that were planned, but have no record
	warmUps := 0
	visitUnlessSkipped := func(r *load.Record) error {
		planCheck.Add(r)
		if slices.Contains(superseded[r.Session], r.RunID) {
			return nil
		}
		if isWarmUpTrial(r) {
			warmUps++
			return nil
		}
		return visit(r)
	}
	tally, err := load.Read(sessions, visitUnlessSkipped, say)
	if err != nil {
		return err
	}

	if warmUps > 0 {
		say("left out %s of the first pair, which only warms up the machine", phrase.Count(warmUps, "trial"))
	}
	if tally.Records == 0 {
		return ErrNoRecord
	}
	planCheck.Report(members, say)
	return nil
}

// isWarmUpTrial reports whether r belongs to the first pair of its session.
func isWarmUpTrial(r *load.Record) bool {
	return r.Pair != nil && *r.Pair == 0
}

// supersededRunIDs returns the ids of the runs whose pair was interrupted and later rerun.
func supersededRunIDs(s *store.Session) []string {
	if s.Kind != store.SessionKindAB {
		return nil // only A/B sessions rerun pairs
	}
	experiment, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return nil // without the experiment file, no run is known to be superseded
	}
	return experiment.Superseded
}

// SortCells sorts the cells of a single session in the order of its grid. Without a grid, or with several
// sessions, joined or not, it sorts them by their parameters.
func SortCells(all []bycase.MeasuredCase, sessions []*store.Session) {
	var keys []string // case keys in grid order; nil sorts by parameters
	if len(sessions) == 1 && !sessions[0].IsJoined() {
		keys = sessions[0].Grid.Keys()
	}
	bycase.SortByKeys(all, keys)
}

// GridNames maps case keys to the display names that the sessions' grids define. It omits cases with
// conflicting names.
func GridNames(sessions []*store.Session) map[string]string {
	names := map[string]string{}
	ambiguous := map[string]bool{}
	for _, s := range sessions {
		for key, name := range s.Grid.Names() {
			if earlier, ok := names[key]; ok && earlier != name {
				ambiguous[key] = true
			}
			names[key] = name
		}
	}
	for key := range ambiguous {
		delete(names, key)
	}
	return names
}

// SayTrialCounts logs how many trials the statistics are based on and how many were excluded:
//
//	4 cases of 19 valid trials, 1 invalid (1 trial is not in the figures)
func SayTrialCounts(all []bycase.MeasuredCase, say load.Say) {
	var valid, invalid, failed, interrupted, repeated int
	for i := range all {
		c := &all[i]
		valid += c.N
		invalid += c.Invalid
		failed += c.Failed
		interrupted += c.Interrupted
		repeated += c.Superseded
	}
	text := phrase.Count(len(all), "case") + " of " + phrase.Count(valid, "valid trial")
	add := func(n int, label string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, label)
		}
	}
	add(invalid, "invalid")
	add(failed, "failed")
	add(interrupted, "interrupted")
	add(repeated, "repeated because of noise")
	if leftOut := invalid + failed + interrupted + repeated; leftOut > 0 {
		text += " (" + phrase.Plural(leftOut, "trial is", "trials are") + " not in the figures)"
	}
	say("%s", text)
}
