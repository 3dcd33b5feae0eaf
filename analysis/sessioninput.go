package main

import (
	"errors"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// resultsDirHint ends the hint of an error about a session that was not found.
const resultsDirHint = "--results DIR names another directory of sessions"

// source holds the flags with which a subcommand selects its input sessions. A session is a directory
// with the records of a series of benchmark trials.
type source struct {
	session    string // --session: "latest", "all", an id or a directory
	resultsDir string // --results: the directory that holds the sessions
}

func (s *source) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.session, "session", runrecord.Latest, "session: latest, all, an id, or a directory")
	f.StringVar(&s.resultsDir, "results", "results", "directory that holds the sessions")
}

// find returns the selected sessions. Skipped sessions are logged through say.
func (s *source) find(say load.Say) ([]*runrecord.Session, error) {
	sessions, err := load.Select(s.resultsDir, s.session, say)
	if errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, runrecord.ErrAmbiguousSession) {
		const hint = "give --session latest, all, or enough of an id to name one session; " + resultsDirHint
		return nil, &cli.UsageError{Err: err, Hint: hint}
	}
	return sessions, err
}

// read finds the selected sessions, passes their records to visit, and returns the sessions.
func (s *source) read(visit func(*load.Record) error, say load.Say) ([]*runrecord.Session, error) {
	sessions, err := s.find(say)
	if err != nil {
		return nil, err
	}
	return sessions, readSessions(sessions, visit, say)
}

// errNoRecord is returned if the sessions have no readable record.
var errNoRecord = errors.New("no record could be read")

// readSessions calls visit for each record of the sessions, and logs what it reads and skips.
//
// An A/B session runs its trials in pairs, one trial per build. Two kinds of pairs are skipped: the
// first pair, which only warms up the machine, and pairs that were interrupted and later rerun.
func readSessions(sessions []*runrecord.Session, visit func(*load.Record) error, say load.Say) error {
	superseded := map[*runrecord.Session][]string{} // ids of the runs in interrupted pairs
	for _, session := range sessions {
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
		return errNoRecord
	}
	planCheck.Report(sessions, say)
	return nil
}

// isWarmUpTrial reports whether r belongs to the first pair of its session.
func isWarmUpTrial(r *load.Record) bool {
	return r.Pair != nil && *r.Pair == 0
}

// supersededRunIDs returns the ids of the runs whose pair was interrupted and later rerun.
func supersededRunIDs(s *runrecord.Session) []string {
	if s.Kind != runrecord.SessionKindAB {
		return nil // only A/B sessions rerun pairs
	}
	experiment, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return nil // without the experiment file, no run is known to be superseded
	}
	return experiment.Superseded
}
