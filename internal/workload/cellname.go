package workload

import (
	"slices"
	"strings"
)

// nameCells names each cell of a grid after the factors that differ between the cells, for example
// "payload=256 batch=64". The names are unique, because cells can differ only in factors that the
// grid file lists. A cell that sets none of these factors is named by its key.
func (s *gridSpec) nameCells(cells []expandedCell) {
	factors := s.differingFactors(cells)
	for i := range cells {
		cells[i].Name = s.cellName(&cells[i], factors)
	}
}

// differingFactors returns the factors whose level is not the same in all cells, in file order.
func (s *gridSpec) differingFactors(cells []expandedCell) []string {
	var differing []string
	for _, b := range s.blocks {
		for _, f := range b.factors {
			if !slices.Contains(differing, f.name) && s.differs(cells, f.name) {
				differing = append(differing, f.name)
			}
		}
	}
	return differing
}

// differs reports whether the factor has different levels in different cells.
func (s *gridSpec) differs(cells []expandedCell, factor string) bool {
	for i := range cells {
		if s.displayLevel(&cells[i], factor) != s.displayLevel(&cells[0], factor) {
			return true
		}
	}
	return false
}

func (s *gridSpec) cellName(c *expandedCell, factors []string) string {
	var words []string
	for _, factor := range factors {
		if level := s.displayLevel(c, factor); level != "" {
			words = append(words, factor+"="+level)
		}
	}
	if len(words) == 0 {
		return c.Key()
	}
	return strings.Join(words, " ")
}

// displayLevel returns the factor's level as it appears in cell names, or "" if the cell does not
// set the factor.
func (s *gridSpec) displayLevel(c *expandedCell, factor string) string {
	if s.levels.hasNamedLevels(factor) {
		return c.stated[factor] // the name, rather than the levels that it stands for
	}
	return c.level(factor)
}
