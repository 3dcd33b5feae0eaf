package input

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
)

const CompareHint = "run analysis compare BASE HEAD [HEAD…], or analysis compare [SESSION] --by FACTOR"

// ReadSingleStateSides reads the sides that the names of a base and its heads select, and fails if one mixes several states.
func ReadSingleStateSides(resultsDir string, names []string, say load.Say) ([]compare.Side, error) {
	sides, err := readSides(resultsDir, names, say)
	for i := 0; i < len(sides) && err == nil; i++ {
		sides[i], err = withSingleState(names[i], sides[i])
	}
	return sides, err
}

func readSides(resultsDir string, names []string, say load.Say) ([]compare.Side, error) {
	found, err := FindSides(resultsDir, names, say)
	sides := make([]compare.Side, len(found))
	for i := 0; i < len(found) && err == nil; i++ {
		sides[i], err = ReadSide(names[i], found[i], say)
	}
	return sides, err
}

func withSingleState(name string, side compare.Side) (compare.Side, error) {
	return side, RequireSingleState(name, side)
}

// RequireSingleState fails if a session of the side mixes several states. The members of a joined session may have a build each.
func RequireSingleState(name string, side compare.Side) error {
	for _, member := range side.Session.Members() {
		if states := compare.States(cellsIn(member, side.Session, side.Cells)); len(states) > 1 {
			return severalStatesError(name, member, states)
		}
	}
	return nil
}

// cellsIn returns those cells of s that one of its members has measured.
func cellsIn(member, s *store.Session, all []bycase.MeasuredCase) []bycase.MeasuredCase {
	if !s.IsJoined() {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(c bycase.MeasuredCase) bool { return s.MemberWith(c.Key) != member })
}

// ReadNamedSide reads the side that name selects, which may mix several states.
func ReadNamedSide(resultsDir, name string, say load.Say) (compare.Side, error) {
	found, err := FindSession(resultsDir, name, say)
	if err != nil {
		return compare.Side{}, err
	}
	return ReadSide(name, found, say)
}

// FindSession resolves a name, such as "latest", a commit or SESSION@STATE, to a session. It is load.Find
// with usage hints added to the errors.
func FindSession(resultsDir, name string, say load.Say) (load.Found, error) {
	found, err := load.Find(resultsDir, name, say)
	return found, withHint(err)
}

// FindSides is load.FindSides with usage hints added to the errors.
func FindSides(resultsDir string, names []string, say load.Say) ([]load.Found, error) {
	found, err := load.FindSides(resultsDir, names, say)
	return found, withHint(err)
}

func withHint(err error) error {
	var several *lookup.AmbiguousError
	switch {
	case errors.As(err, &several):
		return &cli.UsageError{Err: err, Hint: "copy one of these names from the list"}
	case errors.Is(err, store.ErrNoSession), errors.Is(err, store.ErrAmbiguousSession):
		return &cli.UsageError{Err: err, Hint: CompareHint + "; " + ResultsDirHint}
	}
	return err
}

// RequireWhole fails if s, which the user has called name, stands for one run or a file of records.
func RequireWhole(name string, s *store.Session) error {
	switch {
	case s.OnlyRun != "":
		return fmt.Errorf("%s is one run of session %s: want a whole session", name, store.ShortID(s.SessionID))
	case s.OnlyFile != "":
		return fmt.Errorf("%s is a file of records: want a whole session", name)
	}
	return nil
}

// ReadSide reads a side whose session has already been found. It fails if the side has no cells.
func ReadSide(label string, found load.Found, say load.Say) (compare.Side, error) {
	side, err := ReadSideWithGrouper(bycase.NewGrouper(), label, found, IgnoreRecord, say)
	if err != nil {
		return side, err
	}
	if len(side.Cells) == 0 {
		const hint = "matrix ab --resume DIR goes on with a session"
		return side, cli.Usagef(hint, "%s has no trial that counts", label)
	}
	return side, nil
}

// IgnoreRecord is the visit function for callers that need only the cells.
func IgnoreRecord(*load.Record) {}

// ReadSideWithGrouper reads the cells of found.Session and keeps those of found.State, if it is set. The
// grouper decides what the cells retain, such as histograms, and visit is called for each record. The
// result may have no cells.
func ReadSideWithGrouper(
	grouper *bycase.Grouper, label string, found load.Found, visit func(*load.Record), say load.Say,
) (compare.Side, error) {
	side, err := ReadCells(grouper, found.Session, visit, say)
	if err != nil {
		return side, fmt.Errorf("%s: %w", label, err)
	}
	side.Label, side.Commit, side.Edited, side.Unread = label, found.Commit, found.Edited, found.Unread
	if found.State != "" {
		var chosen []bycase.MeasuredCase
		for _, member := range found.Session.Members() {
			cells, err := cellsOfState(label, cellsIn(member, found.Session, side.Cells), found.State)
			if err != nil {
				return side, err
			}
			chosen = append(chosen, cells...)
		}
		side.Cells = chosen
		if len(side.Beside) > 0 && side.Cells[0].Arm != side.Beside[0].Head.Arm {
			side.Beside = nil // the user asks for the base itself
		}
	}
	SayTrialCounts(side.Cells, say)
	return side, nil
}

// ReadCells groups the trials of a session into sorted cells and calls visit for each record.
// The returned side has no label.
func ReadCells(
	grouper *bycase.Grouper, s *store.Session, visit func(*load.Record), say load.Say,
) (compare.Side, error) {
	sessions := []*store.Session{s}
	err := ReadSessions(sessions, func(r *load.Record) error {
		visit(r)
		grouper.Add(r.Record)
		return nil
	}, say)
	if err != nil {
		return compare.Side{}, err
	}
	all := compare.MergeCrashedTrials(grouper.Cases()) // merges crashed trials into the cell of their case
	SortCells(all, sessions)
	side := compare.Side{Session: s, Cells: all, Names: GridNames(sessions)}
	side.Records = sync.OnceValues(func() (map[string]*runrecord.Record, error) { return RecordsByRunID(s) })
	for _, member := range s.Members() {
		if x := BesideBase(member); x != nil {
			side.Beside = append(side.Beside, compare.CasesBeside(member, x, cellsIn(member, s, all))...)
		}
	}
	return side, nil
}

// cellsOfState returns the cells of the one state that matches name, which is an arm name or a prefix of
// a commit or digest.
func cellsOfState(label string, all []bycase.MeasuredCase, name string) ([]bycase.MeasuredCase, error) {
	states := compare.States(all)
	var matching []compare.State
	for _, state := range states {
		if state.Matches(name) {
			matching = append(matching, state)
		}
	}
	if len(matching) != 1 {
		const hint = "write SESSION@ and the beginning of one tree, commit or binary, or the name of an arm"
		return nil, cli.Usagef(hint, "%s: %q matches %d of the session's builds and arms: want one of %s",
			label, name, len(matching), describeStates(states))
	}
	return compare.CellsOf(all, matching[0]), nil
}

// severalStatesError returns a usage error that lists the states of a session and says how to select one.
func severalStatesError(label string, s *store.Session, states []compare.State) error {
	id := store.ShortID(s.SessionID)
	hint := fmt.Sprintf("choose one build as %s@TREE, @COMMIT or @BINARY", id)
	allAreArms := !slices.ContainsFunc(states, func(state compare.State) bool { return state.Arm == "" })
	if allAreArms {
		hint = fmt.Sprintf("run analysis compare %s --by arm, or choose one as %s@%s", id, id, states[0].Arm)
	}
	return cli.Usagef(hint, "%s has %d different builds or arms: %s",
		label, len(states), describeStates(states))
}

func describeStates(states []compare.State) string {
	return strings.Join(phrase.Each(states, compare.State.String), "; ")
}
