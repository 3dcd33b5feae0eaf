package compare

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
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
	var words []string
	add := func(name, id string, length int, suffix string) {
		if id != "" {
			words = append(words, name+" "+id[:min(len(id), length)]+suffix)
		}
	}
	add("commit", s.Commit, sourceIDLen, phrase.Either(s.Dirty, "-DIRTY", ""))
	add("tree", s.Tree, sourceIDLen, "")
	add("binary", s.Binary, binaryIDLen, "")
	build := cmp.Or(strings.Join(words, " "), "an unknown build")
	if s.Arm == "" {
		return build
	}
	return "arm " + s.Arm + ", " + build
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
func StateOf(c *bycase.MeasuredCase) State {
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
func States(all []bycase.MeasuredCase) []State {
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
func CellsOf(all []bycase.MeasuredCase, s State) []bycase.MeasuredCase {
	return filterCells(all, func(c *bycase.MeasuredCase) bool { return StateOf(c) == s })
}

// filterCells returns a copy of the cells for which keep is true.
func filterCells(all []bycase.MeasuredCase, keep func(*bycase.MeasuredCase) bool) []bycase.MeasuredCase {
	return slices.DeleteFunc(slices.Clone(all), func(c bycase.MeasuredCase) bool { return !keep(&c) })
}

// MergeCrashedTrials attributes crashed trials to the cell that they were meant for. It does not modify list.
//
// A cell holds the trials that share a benchmark case, an A/B arm and their effective settings. A
// crashed trial reports no settings, so it ends up in a stray cell without any result. Without MergeCrashedTrials,
// the intended cell would merely appear to have fewer trials.
//
// A stray cell is merged if exactly one cell of the same case and arm has a result. Otherwise the
// intended cell is unknown, and the stray cell is kept.
func MergeCrashedTrials(list []bycase.MeasuredCase) []bycase.MeasuredCase {
	cellsWithResult := map[armCase]int{}
	for _, c := range list {
		if hasResult(&c) {
			cellsWithResult[armCaseOf(&c)]++
		}
	}

	var kept []bycase.MeasuredCase
	strays := map[armCase][]bycase.MeasuredCase{}
	for _, c := range list {
		key := armCaseOf(&c)
		if !hasResult(&c) && cellsWithResult[key] == 1 {
			strays[key] = append(strays[key], c)
		} else {
			kept = append(kept, c)
		}
	}

	for i := range kept {
		intended := &kept[i]
		for _, stray := range strays[armCaseOf(intended)] {
			addTrials(intended, &stray)
		}
	}
	return kept
}

// armCase is what a stray cell has in common with the intended one.
type armCase struct{ arm, caseID string }

func armCaseOf(c *bycase.MeasuredCase) armCase {
	return armCase{arm: c.Arm, caseID: c.CaseID()}
}

// addTrials adds the trials of src, which has no result, to dst. It copies slices and maps before
// changing them, because dst shares them with the input of MergeCrashedTrials.
func addTrials(dst, src *bycase.MeasuredCase) {
	dst.Failed += src.Failed
	dst.Interrupted += src.Interrupted
	dst.Trials = slices.Concat(dst.Trials, src.Trials)
	dst.Reasons = maps.Clone(dst.Reasons)
	for reason, n := range src.Reasons {
		dst.Reasons[reason] += n
	}
	if src.Failed > 0 && !slices.Contains(dst.Marks, bycase.MarkFailed) {
		dst.Marks = append(slices.Clone(dst.Marks), bycase.MarkFailed)
		dst.Publishable = false
	}
}

// hasResult reports whether any trial of the cell ran to its end.
func hasResult(c *bycase.MeasuredCase) bool { return c.N > 0 || c.Invalid > 0 || c.Superseded > 0 }
