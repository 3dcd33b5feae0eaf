package compare

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
)

// State identifies the version of the software that a cell (the runs of one benchmark case) measured. A session that
// compares several builds or settings holds several states, and users select one by name; see Matches.
type State struct {
	Commit, Tree, Binary string // commit ID, source tree digest and binary digest; "" if unknown
	Dirty                bool   // whether the source had uncommitted changes
	Arm                  string // side of an A/B session, such as "base" or "head"; "" in other sessions
}

// String returns a human-readable description, such as "arm head, commit 1a2b3c4d5 tree 6e7f8a9b0 binary 0c1d2e3f4a5b".
func (s State) String() string {
	const sourceIDLen, binaryIDLen = 9, 12
	text := "commit " + shortID(s.Commit, sourceIDLen)
	if s.Dirty {
		text += "-DIRTY"
	}
	text += fmt.Sprintf(" tree %s binary %s", shortID(s.Tree, sourceIDLen), shortID(s.Binary, binaryIDLen))
	if s.Arm != "" {
		text = "arm " + s.Arm + ", " + text
	}
	return text
}

// shortID returns the first n characters of id, or "unknown" if id is empty.
func shortID(id string, n int) string {
	if id == "" {
		return "unknown"
	}
	return id[:min(len(id), n)]
}

// Matches reports whether word is the state's arm, or a prefix of its tree digest, commit ID or binary digest.
func (s State) Matches(word string) bool {
	if word == "" {
		return false
	}
	isIDPrefix := strings.HasPrefix(s.Tree, word) || strings.HasPrefix(s.Commit, word) || strings.HasPrefix(s.Binary, word)
	return s.Arm == word || isIDPrefix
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

// States returns the distinct states of the cells, in order of appearance. It skips cells without a result, because a run
// that crashed may not have reported its build. If no cell has a result, it uses all cells.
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

// CellsOf returns the cells that measured state s.
func CellsOf(all []cells.Cell, s State) []cells.Cell {
	return slices.DeleteFunc(slices.Clone(all), func(c cells.Cell) bool { return StateOf(&c) != s })
}
