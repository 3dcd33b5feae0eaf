package compare

import (
	"fmt"
	"slices"

	"felix/internal/cells"
)

// Matched is a benchmark case that was measured on both sides of a comparison. Base and Head are the cells that hold each
// side's runs of the case.
type Matched struct {
	Name       string // human-readable name of the case
	Base, Head *cells.Cell
}

// Match returns the cases that both sides measured. As a special case, if each side has exactly one cell, the two cells
// match even if their cases differ.
func Match(base, head Side) []Matched {
	if len(base.Cells) == 1 && len(head.Cells) == 1 {
		return []Matched{{commonName(&base.Cells[0], base, head), &base.Cells[0], &head.Cells[0]}}
	}
	matched, _ := match(base, head)
	return matched
}

// match pairs up the cells of base and head that have the same case. If either side has several cells of a case, their
// settings must be equal too. Cells without a counterpart are returned as missing.
func match(base, head Side) (matched []Matched, missing []Missing) {
	const otherSettings = "not with these settings or instruments in "
	addMissing := func(c *cells.Cell, why string) {
		missing = append(missing, Missing{Cell: commonName(c, base, head), Key: c.Key, Why: why})
	}
	basesByCase, baseCases := byCase(base.Cells)
	headsByCase, _ := byCase(head.Cells)
	for _, caseID := range baseCases {
		bases, heads := basesByCase[caseID], headsByCase[caseID]
		if len(bases) == 1 && len(heads) == 1 { // settings may differ here, so that users can compare settings
			matched = append(matched, Matched{commonName(bases[0], base, head), bases[0], heads[0]})
			continue
		}
		for _, b := range bases {
			i := slices.IndexFunc(heads, func(h *cells.Cell) bool { return settingsKey(h) == settingsKey(b) })
			switch {
			case i >= 0:
				matched = append(matched, Matched{commonName(b, base, head), b, heads[i]})
				heads = slices.Delete(heads, i, i+1)
			case len(headsByCase[caseID]) == 0:
				addMissing(b, "not in "+head.Label)
			default:
				addMissing(b, otherSettings+head.Label)
			}
		}
		for _, h := range heads { // only unmatched head cells remain
			addMissing(h, otherSettings+base.Label)
		}
	}
	for i := range head.Cells {
		if c := &head.Cells[i]; basesByCase[c.CaseID()] == nil {
			addMissing(c, "not in "+base.Label)
		}
	}
	return matched, missing
}

// byCase groups cells by CaseID. It also returns the IDs in order of first appearance.
func byCase(all []cells.Cell) (groups map[string][]*cells.Cell, caseIDs []string) {
	groups = map[string][]*cells.Cell{}
	for i := range all {
		id := all[i].CaseID()
		if groups[id] == nil {
			caseIDs = append(caseIDs, id)
		}
		groups[id] = append(groups[id], &all[i])
	}
	return groups, caseIDs
}

// settingsKey returns a key that is equal for cells with the same settings, environment and instruments, such as a profiler.
func settingsKey(c *cells.Cell) string {
	return fmt.Sprintf("%q %q %q %q", c.Perturbed, c.Env, c.Lossless, c.Config) // fmt sorts the keys of a map
}
