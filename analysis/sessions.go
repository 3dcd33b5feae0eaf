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

// source holds the flags that select sessions. A session is a series of benchmark trials, with a record of each.
type source struct {
	session string
	results string
}

func (s *source) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.session, "session", runrecord.Latest,
		"session: latest, all, an id, or a directory")
	f.StringVar(&s.results, "results", "results", "directory that holds the sessions")
}

// find returns the selected sessions, and reports what it leaves out.
func (s *source) find(say load.Say) ([]*runrecord.Session, error) {
	sessions, err := load.Select(s.results, s.session, say)
	if errors.Is(err, runrecord.ErrNoSession) || errors.Is(err, runrecord.ErrAmbiguousSession) {
		return nil, &cli.UsageError{Err: err,
			Hint: "give --session latest, all, or enough of an id to name one session; --results DIR names another directory of sessions"}
	}
	return sessions, err
}

// read finds the selected sessions, passes their records to each as readSessions does, and returns the sessions.
func (s *source) read(each func(*load.Record) error, say load.Say) ([]*runrecord.Session, error) {
	sessions, err := s.find(say)
	if err != nil {
		return nil, err
	}
	return sessions, readSessions(sessions, each, say)
}

// errNoRecord is returned if the sessions have no readable record.
var errNoRecord = errors.New("no record could be read")

// readSessions passes the records of the sessions to each, and reports what it reads and leaves out.
//
// A session that compares builds runs their trials in pairs. Its first pair does not count, because it only warms up the
// machine. Nor does a pair that was interrupted and run again.
func readSessions(sessions []*runrecord.Session, each func(*load.Record) error, say load.Say) error {
	repeated := map[*runrecord.Session][]string{} // ids of the runs in interrupted pairs
	for _, session := range sessions {
		say("%s", load.Describe(session))
		repeated[session] = repeatedRuns(session)
	}
	missing := load.NewPlanCheck() // finds trials that were planned, but have no record
	warmUps := 0
	tally, err := load.Read(sessions, func(r *load.Record) error {
		missing.Add(r)
		if slices.Contains(repeated[r.Session], r.RunID) {
			return nil
		}
		if r.Pair != nil && *r.Pair == 0 {
			warmUps++
			return nil
		}
		return each(r)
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
	missing.Report(sessions, say)
	return nil
}

// repeatedRuns returns the ids of the runs in interrupted pairs, which were run again.
func repeatedRuns(s *runrecord.Session) []string {
	if s.Kind != runrecord.SessionKindAB {
		return nil // only sessions that compare builds have pairs that are run again
	}
	x, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return nil // without its description, no run of the session is known to be repeated
	}
	return x.Superseded
}

// sayFigures reports how many trials the figures of the cells come from, and how many were left out. A cell sums up the trials
// of one case.
func sayFigures(all []cells.Cell, say load.Say) {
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
	add := func(n int, what string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, what)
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

// sortCells sorts the cells of a single session in the order of its grid, and others by their factors.
func sortCells(all []cells.Cell, sessions []*runrecord.Session) {
	var keys []string // of the cases; without them, the factors decide
	if len(sessions) == 1 && sessions[0].Grid != nil {
		for _, c := range sessions[0].Grid.Cells {
			keys = append(keys, c.Key)
		}
	}
	cells.InOrder(all, keys)
}

// gridNames returns the names that the grids of the sessions give their cases, by case key. It leaves out cases with two
// different names.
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
