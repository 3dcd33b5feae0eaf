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
	measured := map[string][]int{}
	out := slices.Clone(list)
	for i := range out {
		if hasResult(&out[i]) {
			k := out[i].Arm + "\x00" + out[i].CaseID()
			measured[k] = append(measured[k], i)
		}
	}
	folded := map[int]bool{}
	for i := range out {
		c := &out[i]
		if hasResult(c) {
			continue
		}
		if at := measured[c.Arm+"\x00"+c.CaseID()]; len(at) == 1 {
			into := &out[at[0]]
			into.Failed += c.Failed
			into.Interrupted += c.Interrupted
			into.Trials = append(slices.Clone(into.Trials), c.Trials...)
			into.Reasons = maps.Clone(into.Reasons)
			if into.Reasons == nil {
				into.Reasons = map[string]int{}
			}
			for reason, n := range c.Reasons {
				into.Reasons[reason] += n
			}
			if c.Failed > 0 && !slices.Contains(into.Marks, cells.MarkFailed) {
				into.Marks = append(slices.Clone(into.Marks), cells.MarkFailed)
				into.Publishable = false
			}
			folded[i] = true
		}
	}
	var kept []cells.Cell
	for i := range out {
		if !folded[i] {
			kept = append(kept, out[i])
		}
	}
	return kept
}

// hasResult reports whether any trial of the cell ran to its end.
func hasResult(c *cells.Cell) bool { return c.N > 0 || c.Invalid > 0 || c.Superseded > 0 }
