package compare

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
)

// State identifies what a cell measured: a state of the source code, or one arm of a session that compares several builds or
// settings. A session can hold several states.
type State struct {
	Commit, Tree, Binary string // digests; "" if unknown
	Dirty                bool   // whether the source had changes that are in no commit
	Arm                  string
}

// String describes the state for people.
func (s State) String() string {
	text := "commit " + beginning(s.Commit, 9)
	if s.Dirty {
		text += "-DIRTY"
	}
	text += fmt.Sprintf(" tree %s binary %s", beginning(s.Tree, 9), beginning(s.Binary, 12))
	if s.Arm != "" {
		text = "arm " + s.Arm + ", " + text
	}
	return text
}

// beginning returns the first n characters of an id, or "unknown" for "".
func beginning(id string, n int) string {
	if id == "" {
		return "unknown"
	}
	return id[:min(len(id), n)]
}

// Matches reports whether word names the state: by its arm, or by the beginning of its tree, commit or binary.
func (s State) Matches(word string) bool {
	return word != "" &&
		(s.Arm == word || strings.HasPrefix(s.Tree, word) || strings.HasPrefix(s.Commit, word) || strings.HasPrefix(s.Binary, word))
}

// StateOf returns the state that the cell measured.
func StateOf(c *cells.Cell) State {
	return State{
		Commit: optional.OrZero(c.Build.Commit), Tree: optional.OrZero(c.Build.TreeDigest), Binary: optional.OrZero(c.Build.BinarySHA256),
		Dirty: optional.OrZero(c.Build.Dirty), Arm: c.Arm,
	}
}

// States returns the State of each cell, in order of appearance and without repetitions. It skips cells without any
// result, because a trial that crashed may not have told its build. If no cell has a result, it skips none.
func States(all []cells.Cell) []State {
	measured := slices.DeleteFunc(slices.Clone(all), func(c cells.Cell) bool { return !hasResult(&c) })
	if len(measured) == 0 {
		measured = all
	}
	var states []State
	for i := range measured {
		if s := StateOf(&measured[i]); !slices.Contains(states, s) {
			states = append(states, s)
		}
	}
	return states
}

// CellsOf returns the cells with this state.
func CellsOf(all []cells.Cell, s State) []cells.Cell {
	return slices.DeleteFunc(slices.Clone(all), func(c cells.Cell) bool { return StateOf(&c) != s })
}
