package compare

import (
	"fmt"
	"slices"

	"felix/internal/cells"
)

// Matched is a benchmark case that both sides measured. Each cell holds the trials of one side.
type Matched struct {
	Name       string // of the case, for people
	Base, Head *cells.Cell
}

// Match returns the cases that both sides have. If each side has only one cell, the two match even if their cases differ.
func Match(base, head Side) []Matched {
	if len(base.Cells) == 1 && len(head.Cells) == 1 {
		return []Matched{{commonName(&base.Cells[0], base, head), &base.Cells[0], &head.Cells[0]}}
	}
	matched, _ := match(base, head)
	return matched
}

// match finds the cells of both sides that have the same case. If a side has several cells of a case, only cells with the
// same settings match. The remaining cells are missing.
func match(base, head Side) (matched []Matched, missing []Missing) {
	const otherSettings = "not with these settings or instruments in "
	miss := func(c *cells.Cell, why string) {
		missing = append(missing, Missing{Cell: commonName(c, base, head), Key: c.Key, Why: why})
	}
	basesByCase, baseCases := byCase(base.Cells)
	headsByCase, _ := byCase(head.Cells)
	for _, key := range baseCases {
		bases, heads := basesByCase[key], headsByCase[key]
		if len(bases) == 1 && len(heads) == 1 { // their settings may differ, so that users can compare settings
			matched = append(matched, Matched{commonName(bases[0], base, head), bases[0], heads[0]})
			continue
		}
		for _, b := range bases {
			i := slices.IndexFunc(heads, func(h *cells.Cell) bool { return settingsKey(h) == settingsKey(b) })
			switch {
			case i >= 0:
				matched = append(matched, Matched{commonName(b, base, head), b, heads[i]})
				heads = slices.Delete(heads, i, i+1)
			case len(headsByCase[key]) == 0:
				miss(b, "not in "+head.Label)
			default:
				miss(b, otherSettings+head.Label)
			}
		}
		for _, h := range heads { // those that matched were deleted
			miss(h, otherSettings+base.Label)
		}
	}
	for i := range head.Cells {
		if c := &head.Cells[i]; basesByCase[c.CaseID()] == nil {
			miss(c, "not in "+base.Label)
		}
	}
	return matched, missing
}

// byCase groups cells by their CaseID. It also returns the keys, in the order in which they first appear.
func byCase(all []cells.Cell) (groups map[string][]*cells.Cell, keys []string) {
	groups = map[string][]*cells.Cell{}
	for i := range all {
		key := all[i].CaseID()
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], &all[i])
	}
	return groups, keys
}

// settingsKey returns a text that is the same for all cells with the same settings, environment and instruments, such as a
// profiler.
func settingsKey(c *cells.Cell) string {
	return fmt.Sprintf("%q %q %q %q", c.Perturbed, c.Env, c.Lossless, c.Config) // fmt sorts the keys of a map
}
