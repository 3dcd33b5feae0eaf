package compare

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
)

// State identifies the version of the software that a cell of benchmark results was measured on. A
// session that compares several builds or settings holds several states, and users select one by name.
type State struct {
	// Each of these is "" if unknown.
	Commit string // commit ID
	Tree   string // digest of the source files
	Binary string // digest of the executable

	Dirty bool   // whether the source had uncommitted changes
	Arm   string // side of an A/B session, such as "base" or "head"; "" in other sessions
}

// String returns a description such as "arm head, commit 1a2b3c4d5 tree 6e7f8a9b0 binary 0c1d2e3f4a5b".
func (s State) String() string {
	const (
		sourceIDLen = 9
		binaryIDLen = 12
	)
	commit := shortID(s.Commit, sourceIDLen)
	if s.Dirty {
		commit += "-DIRTY"
	}
	tree := shortID(s.Tree, sourceIDLen)
	binary := shortID(s.Binary, binaryIDLen)
	build := fmt.Sprintf("commit %s tree %s binary %s", commit, tree, binary)
	if s.Arm == "" {
		return build
	}
	return "arm " + s.Arm + ", " + build
}

// shortID returns the first n characters of id, or "unknown" if id is empty.
func shortID(id string, n int) string {
	if id == "" {
		return "unknown"
	}
	return id[:min(len(id), n)]
}

// Matches reports whether word selects the state: whether it is the arm, or a prefix of one of the IDs.
func (s State) Matches(word string) bool {
	if word == "" {
		return false
	}
	return s.Arm == word ||
		strings.HasPrefix(s.Tree, word) ||
		strings.HasPrefix(s.Commit, word) ||
		strings.HasPrefix(s.Binary, word)
}

// StateOf returns the state that the cell measured.
func StateOf(c *cells.Cell) State {
	return State{
		Commit: optional.OrZero(c.Build.Commit),
		Tree:   optional.OrZero(c.Build.TreeDigest),
		Binary: optional.OrZero(c.Build.BinarySHA256),
		Dirty:  optional.OrZero(c.Build.Dirty),
		Arm:    c.Arm,
	}
}

// States returns the distinct states of the cells, in order of appearance. It skips cells without a
// result, because a trial that crashed may not have reported its build. If no cell has a result, it
// uses all cells.
func States(all []cells.Cell) []State {
	measured := filterCells(all, hasResult)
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

// CellsOf returns the cells that measured state s.
func CellsOf(all []cells.Cell, s State) []cells.Cell {
	return filterCells(all, func(c *cells.Cell) bool { return StateOf(c) == s })
}

// filterCells returns a copy of the cells for which keep is true.
func filterCells(all []cells.Cell, keep func(*cells.Cell) bool) []cells.Cell {
	return slices.DeleteFunc(slices.Clone(all), func(c cells.Cell) bool { return !keep(&c) })
}
