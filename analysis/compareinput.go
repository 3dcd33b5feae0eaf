package main

import (
	"errors"
	"fmt"
	"strings"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

// findSession resolves a command-line name, such as "latest", a commit or SESSION@STATE, to a session (a recorded series of
// benchmark trials). It is load.Find with usage hints added to the errors.
func findSession(resultsDir, name string, say load.Say) (load.Found, error) {
	found, err := load.Find(resultsDir, name, say)
	var several *load.SeveralError
	switch {
	case errors.As(err, &several):
		return found, &cli.UsageError{Err: err, Hint: "copy one of these names from the list: SESSION@STATE"}
	case errors.Is(err, runrecord.ErrNoSession), errors.Is(err, runrecord.ErrAmbiguousSession):
		return found, &cli.UsageError{Err: err, Hint: compareHint + "; --results DIR names another directory of sessions"}
	}
	return found, err
}

// readNamed finds the named session and reads it as one side of a comparison.
func readNamed(resultsDir, name string, say load.Say) (compare.Side, error) {
	found, err := findSession(resultsDir, name, say)
	if err != nil {
		return compare.Side{}, err
	}
	return readSide(name, found, say)
}

// readOneState is like readNamed, but requires the side to have a single state: one build, or one arm (variant) of an A/B
// session. If a session has several states, the user must select one with SESSION@STATE.
func readOneState(resultsDir, name string, say load.Say) (compare.Side, error) {
	side, err := readNamed(resultsDir, name, say)
	if err != nil {
		return compare.Side{}, err
	}
	if states := compare.States(side.Cells); len(states) > 1 {
		return compare.Side{}, severalStatesError(name, side.Session, states)
	}
	return side, nil
}

// readSide reads the trials of a session and groups them into cells, one per benchmark case, build and machine. If found.State
// is set, only the cells of that state are returned. It fails if there are no cells.
func readSide(label string, found load.Found, say load.Say) (compare.Side, error) {
	side, err := readSideInto(cells.NewGrouper(), label, found, func(*load.Record) {}, say)
	if err == nil && len(side.Cells) == 0 {
		err = cli.Usagef("matrix ab --resume DIR goes on with a session", "%s has no trial that counts", label)
	}
	return side, err
}

// readSideInto is like readSide, but the caller supplies the grouper, for example to keep histograms, and a visit function
// that is called for each record. An empty result is not an error.
func readSideInto(
	grouper *cells.Grouper, label string, found load.Found, visit func(*load.Record), say load.Say,
) (compare.Side, error) {
	side, err := readCells(grouper, found.Session, visit, say)
	if err != nil {
		return side, fmt.Errorf("%s: %w", label, err)
	}
	side.Label = label
	if found.State != "" {
		side.Cells, err = cellsOfState(label, side.Cells, found.State)
		if err != nil {
			return side, err
		}
	}
	sayTrialCounts(side.Cells, say)
	return side, nil
}

// readCells groups the trials of a session into sorted cells and calls visit for each record. The returned side has no label.
func readCells(grouper *cells.Grouper, s *runrecord.Session, visit func(*load.Record), say load.Say) (compare.Side, error) {
	sessions := []*runrecord.Session{s}
	err := readSessions(sessions, func(r *load.Record) error {
		visit(r)
		grouper.Add(r.Record)
		return nil
	}, say)
	if err != nil {
		return compare.Side{}, err
	}
	all := compare.Fold(grouper.Cells()) // merges crashed trials into the cell of their case
	sortCells(all, sessions)
	return compare.Side{Session: s, Cells: all, Names: gridNames(sessions)}, nil
}

// cellsOfState returns the cells of the one state that matches name, which is an arm name or a prefix of a commit or digest.
func cellsOfState(label string, all []cells.Cell, name string) ([]cells.Cell, error) {
	var matching []compare.State
	var descriptions []string
	for _, s := range compare.States(all) {
		descriptions = append(descriptions, s.String())
		if s.Matches(name) {
			matching = append(matching, s)
		}
	}
	if len(matching) != 1 {
		return nil, cli.Usagef("write SESSION@ and the beginning of one tree, commit or binary, or the name of an arm",
			"%s: %q matches %d of the session's builds and arms: want one of %s",
			label, name, len(matching), strings.Join(descriptions, "; "))
	}
	return compare.CellsOf(all, matching[0]), nil
}

// severalStatesError returns a usage error that lists the states of a session and explains how to select one.
func severalStatesError(label string, s *runrecord.Session, states []compare.State) error {
	var descriptions []string
	allAreArms := true
	for _, state := range states {
		descriptions = append(descriptions, state.String())
		allAreArms = allAreArms && state.Arm != ""
	}
	id := runrecord.ShortID(s.SessionID)
	hint := fmt.Sprintf("choose one build as %s@TREE, @COMMIT or @BINARY", id)
	if allAreArms {
		hint = fmt.Sprintf("run analysis compare %s --by arm, or choose one as %s@%s", id, id, states[0].Arm)
	}
	return cli.Usagef(hint, "%s has %d different builds or arms: %s", label, len(states), strings.Join(descriptions, "; "))
}
