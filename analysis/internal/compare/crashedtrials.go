package compare

import (
	"maps"
	"slices"

	"felix/internal/cells"
)

// MergeCrashedTrials attributes crashed trials to the cell that they were meant for. It does not modify list.
//
// A cell holds the trials that share a benchmark case, an A/B arm and their effective settings. A
// crashed trial reports no settings, so it ends up in a stray cell without any result. Without MergeCrashedTrials,
// the intended cell would merely appear to have fewer trials.
//
// A stray cell is merged if exactly one cell of the same case and arm has a result. Otherwise the
// intended cell is unknown, and the stray cell is kept.
func MergeCrashedTrials(list []cells.Cell) []cells.Cell {
	cellsWithResult := map[armCase]int{}
	for _, c := range list {
		if hasResult(&c) {
			cellsWithResult[armCaseOf(&c)]++
		}
	}

	var kept []cells.Cell
	strays := map[armCase][]cells.Cell{}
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

func armCaseOf(c *cells.Cell) armCase {
	return armCase{arm: c.Arm, caseID: c.CaseID()}
}

// addTrials adds the trials of src, which has no result, to dst. It copies slices and maps before
// changing them, because dst shares them with the input of MergeCrashedTrials.
func addTrials(dst, src *cells.Cell) {
	dst.Failed += src.Failed
	dst.Interrupted += src.Interrupted
	dst.Trials = slices.Concat(dst.Trials, src.Trials)
	dst.Reasons = maps.Clone(dst.Reasons)
	for reason, n := range src.Reasons {
		dst.Reasons[reason] += n
	}
	if src.Failed > 0 && !slices.Contains(dst.Marks, cells.MarkFailed) {
		dst.Marks = append(slices.Clone(dst.Marks), cells.MarkFailed)
		dst.Publishable = false
	}
}

// hasResult reports whether any trial of the cell ran to its end.
func hasResult(c *cells.Cell) bool { return c.N > 0 || c.Invalid > 0 || c.Superseded > 0 }
