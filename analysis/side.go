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

// findSession finds a session, which is a series of benchmark trials, by any name that load.Find accepts. It adds a hint to the
// errors.
func findSession(results, name string, say load.Say) (load.Found, error) {
	found, err := load.Find(results, name, say)
	var several *load.SeveralError
	switch {
	case errors.As(err, &several):
		return found, &cli.UsageError{Err: err, Hint: "copy one of these names from the list: SESSION@STATE"}
	case errors.Is(err, runrecord.ErrNoSession), errors.Is(err, runrecord.ErrAmbiguousSession):
		return found, &cli.UsageError{Err: err, Hint: compareHint + "; --results DIR names another directory of sessions"}
	}
	return found, err
}

// readNamed finds a session by its name and reads it, as readSide does.
func readNamed(results, name string, say load.Say) (compare.Side, error) {
	found, err := findSession(results, name, say)
	if err != nil {
		return compare.Side{}, err
	}
	return readSide(name, found, say)
}

// readOneState finds and reads a session. It returns an error if the session has several states, and the user did not choose
// one by SESSION@STATE. A state is a build, or an arm: one of the sides of an A/B session.
func readOneState(results, name string, say load.Say) (compare.Side, error) {
	side, err := readNamed(results, name, say)
	if err != nil {
		return compare.Side{}, err
	}
	if states := compare.States(side.Cells); len(states) > 1 {
		return compare.Side{}, severalStatesError(name, side.Session, states)
	}
	return side, nil
}

// readSide reads the trials of a session for a comparison, and groups them into cells: one per case, build and machine. If
// the user chose a state, it returns only the cells of this state.
func readSide(label string, found load.Found, say load.Say) (compare.Side, error) {
	side, err := readSideInto(cells.NewGrouper(), label, found, func(*load.Record) {}, say)
	if err == nil && len(side.Cells) == 0 {
		err = cli.Usagef("matrix ab --resume DIR goes on with a session", "%s has no trial that counts", label)
	}
	return side, err
}

// readSideInto is readSide for callers that need more than the cells. Their grouper may keep histograms, and visit is called
// with the record of every trial. A session without trials is no error here.
func readSideInto(
	g *cells.Grouper, label string, found load.Found, visit func(*load.Record), say load.Say,
) (compare.Side, error) {
	side, err := readCells(g, found.Session, visit, say)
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
	sayFigures(side.Cells, say)
	return side, nil
}

// readCells reads the trials of a session, groups them into cells, and calls visit with each record. The side has no label yet.
func readCells(g *cells.Grouper, s *runrecord.Session, visit func(*load.Record), say load.Say) (compare.Side, error) {
	sessions := []*runrecord.Session{s}
	err := readSessions(sessions, func(r *load.Record) error {
		visit(r)
		g.Add(r.Record)
		return nil
	}, say)
	if err != nil {
		return compare.Side{}, err
	}
	all := compare.Fold(g.Cells()) // a trial that crashed goes to the cell of its case
	sortCells(all, sessions)
	return compare.Side{Session: s, Cells: all, Names: gridNames(sessions)}, nil
}

// cellsOfState returns the cells of the state that the user named: by its arm, or by the beginning of a commit or digest.
func cellsOfState(label string, all []cells.Cell, name string) ([]cells.Cell, error) {
	var matching []compare.State
	var list []string
	for _, s := range compare.States(all) {
		list = append(list, s.String())
		if s.Matches(name) {
			matching = append(matching, s)
		}
	}
	if len(matching) != 1 {
		return nil, cli.Usagef("write SESSION@ and the beginning of one tree, commit or binary, or the name of an arm",
			"%s: %q matches %d of the session's builds and arms: want one of %s", label, name, len(matching), strings.Join(list, "; "))
	}
	return compare.CellsOf(all, matching[0]), nil
}

// severalStatesError returns the error for a session with several builds or arms, where one is needed. It lists them.
func severalStatesError(label string, s *runrecord.Session, states []compare.State) error {
	var list []string
	haveArms := true
	for _, state := range states {
		list = append(list, state.String())
		haveArms = haveArms && state.Arm != ""
	}
	id := runrecord.ShortID(s.SessionID)
	hint := fmt.Sprintf("choose one build as %s@TREE, @COMMIT or @BINARY", id)
	if haveArms {
		hint = fmt.Sprintf("run analysis compare %s --by arm, or choose one as %s@%s", id, id, states[0].Arm)
	}
	return cli.Usagef(hint, "%s has %d different builds or arms: %s", label, len(states), strings.Join(list, "; "))
}
