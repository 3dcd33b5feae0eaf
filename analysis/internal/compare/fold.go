package compare

import (
	"maps"
	"slices"

	"felix/internal/cells"
)

// Fold merges cells without any result into the cell with the same case and arm. A trial that crashed has no effective
// settings, so it ends up in a cell of its own. Without Fold, a session that crashes would look like one with fewer
// trials. If several cells could be the right one, Fold leaves the trials where they are.
func Fold(list []cells.Cell) []cells.Cell {
	type armCase struct{ arm, caseID string }
	measured := map[armCase][]*cells.Cell{}
	sameCase := func(c *cells.Cell) []*cells.Cell { return measured[armCase{c.Arm, c.CaseID()}] }
	folds := func(c cells.Cell) bool { return !hasResult(&c) && len(sameCase(&c)) == 1 }
	out := slices.Clone(list)
	for i := range out {
		if c := &out[i]; hasResult(c) {
			measured[armCase{c.Arm, c.CaseID()}] = append(sameCase(c), c)
		}
	}
	for _, c := range list {
		if folds(c) {
			addTrials(sameCase(&c)[0], &c)
		}
	}
	return slices.DeleteFunc(out, folds)
}

// addTrials adds the trials of a cell without any result to another cell. It copies the lists and maps that it changes.
func addTrials(into, from *cells.Cell) {
	into.Failed += from.Failed
	into.Interrupted += from.Interrupted
	into.Trials = slices.Concat(into.Trials, from.Trials)
	into.Reasons = maps.Clone(into.Reasons)
	for reason, n := range from.Reasons {
		into.Reasons[reason] += n
	}
	if from.Failed > 0 && !slices.Contains(into.Marks, cells.MarkFailed) {
		into.Marks = append(slices.Clone(into.Marks), cells.MarkFailed)
		into.Publishable = false
	}
}

// hasResult reports whether any trial of the cell ran to its end.
func hasResult(c *cells.Cell) bool { return c.N > 0 || c.Invalid > 0 || c.Superseded > 0 }
