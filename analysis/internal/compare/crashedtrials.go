package compare

import (
	"maps"
	"slices"

	"felix/internal/cells"
)

// Fold attributes crashed trials (benchmark runs) to the cell they were meant for. Trials are grouped into cells partly by
// their effective settings. A crashed trial reports no settings, so it ends up in a cell of its own. Without Fold, a session
// with crashes would merely appear to have fewer trials.
//
// Fold merges each cell that has no result into the cell with the same case (workload) and arm (side of an A/B comparison).
// If there are several such cells, or none, the cell is left as it is. The input is not modified.
func Fold(list []cells.Cell) []cells.Cell {
	type armCase struct{ arm, caseID string }
	measured := map[armCase][]*cells.Cell{} // cells that have a result
	targetsOf := func(c *cells.Cell) []*cells.Cell { return measured[armCase{c.Arm, c.CaseID()}] }
	shouldFold := func(c cells.Cell) bool { return !hasResult(&c) && len(targetsOf(&c)) == 1 }
	out := slices.Clone(list)
	for i := range out {
		if c := &out[i]; hasResult(c) {
			measured[armCase{c.Arm, c.CaseID()}] = append(targetsOf(c), c)
		}
	}
	for _, c := range list {
		if shouldFold(c) {
			addTrials(targetsOf(&c)[0], &c)
		}
	}
	return slices.DeleteFunc(out, shouldFold)
}

// addTrials adds the trials of src, which has no result, to dst. It copies slices and maps before changing them, because dst
// shares them with the input of Fold.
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
