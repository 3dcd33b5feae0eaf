package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// source holds the flags with which a subcommand selects its input sessions. A session is a directory with the records of a
// series of benchmark trials.
type source struct {
	session    string // --session: "latest", "all", an id or a directory
	resultsDir string // --results: the directory that holds the sessions
}

func (s *source) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.session, "session", runrecord.Latest,
		"session: latest, all, an id, or a directory")
	f.StringVar(&s.resultsDir, "results", "results", "directory that holds the sessions")
}

// find returns the selected sessions. Skipped sessions are logged through say.
func (s *source) find(say load.Say) ([]*runrecord.Session, error) {
	sessions, err := load.Select(s.resultsDir, s.session, say)
	if errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, runrecord.ErrAmbiguousSession) {
		return nil, &cli.UsageError{Err: err,
			Hint: "give --session latest, all, or enough of an id to name one session; --results DIR names another directory of sessions"}
	}
	return sessions, err
}

// read calls visit for each record of the selected sessions (see readSessions), and returns the sessions.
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
// An A/B session runs its trials in pairs, one trial per build. Two kinds of pairs are skipped: the first pair, which only
// warms up the machine, and pairs that were interrupted and later rerun.
func readSessions(sessions []*runrecord.Session, visit func(*load.Record) error, say load.Say) error {
	superseded := map[*runrecord.Session][]string{} // ids of the runs in interrupted pairs
	for _, session := range sessions {
		say("%s", load.Describe(session))
		superseded[session] = supersededRunIDs(session)
	}
	planCheck := load.NewPlanCheck() // finds trials that were planned, but have no record
	warmUps := 0
	tally, err := load.Read(sessions, func(r *load.Record) error {
		planCheck.Add(r)
		if slices.Contains(superseded[r.Session], r.RunID) {
			return nil
		}
		if r.Pair != nil && *r.Pair == 0 {
			warmUps++
			return nil
		}
		return visit(r)
	}, say)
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

// sayTrialCounts logs how many trials the statistics are based on and how many were excluded. A cell groups the trials of one
// benchmark case. For example:
//
//	4 cells of 19 valid trials, 1 invalid (1 trials are not in the figures)
func sayTrialCounts(all []cells.Cell, say load.Say) {
	var valid, invalid, failed, interrupted, repeated int
	for i := range all {
		c := &all[i]
		valid += c.N
		invalid += c.Invalid
		failed += c.Failed
		interrupted += c.Interrupted
		repeated += c.Superseded
	}
	text := fmt.Sprintf("%d cells of %d valid trials", len(all), valid)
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
		text += fmt.Sprintf(" (%d trials are not in the figures)", leftOut)
	}
	say("%s", text)
}

// sortCells sorts cells for display. The cells of a single session follow the order of its grid (the list of cases that it
// measured). Without a grid, or with several sessions, cells are sorted by their parameters.
func sortCells(all []cells.Cell, sessions []*runrecord.Session) {
	var keys []string // case keys in grid order; nil sorts by parameters
	if len(sessions) == 1 && sessions[0].Grid != nil {
		for _, c := range sessions[0].Grid.Cells {
			keys = append(keys, c.Key)
		}
	}
	cells.InOrder(all, keys)
}

// gridNames maps case keys to the display names defined by the sessions' grids. It omits cases with conflicting names.
func gridNames(sessions []*runrecord.Session) map[string]string {
	names := map[string]string{}
	ambiguous := map[string]bool{}
	for _, s := range sessions {
		if s.Grid == nil {
			continue
		}
		for _, c := range s.Grid.Cells {
			if name, ok := names[c.Key]; ok && name != c.Name {
				ambiguous[c.Key] = true
			}
			names[c.Key] = c.Name
		}
	}
	for key := range ambiguous {
		delete(names, key)
	}
	return names
}
