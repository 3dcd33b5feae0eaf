package workload

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/settings"
)

// Lint returns an error if the grid varies a factor (benchmark parameter) that has no effect: two cells (cases) of a block
// differ only in that factor, yet run with identical configurations. The error names the factor and both of its levels
// (values).
//
// describe must return the complete effective configuration of a cell: all settings and factors, in canonical spelling.
func (g *Grid) Lint(describe func(*Cell) (string, error)) error {
	if g.spec == nil { // only a grid file has blocks
		return nil
	}
	// A variation records everything about a cell except its level of one factor. If two cells have equal variations, that
	// factor has no effect.
	type variation struct {
		block       int
		factor      string
		otherLevels string // the levels of all other factors
		description string // from describe
	}
	seen := map[variation]*expandedCell{}
	for i := range g.expanded {
		c := &g.expanded[i]
		description, err := describe(&c.Cell)
		if err != nil {
			return &settings.Error{Where: g.spec.where(c.block), What: fmt.Sprintf("cell %s: %v", c.Name, err)}
		}
		factors := g.spec.blocks[c.block].factors
		for _, f := range factors {
			var others []string
			for _, other := range factors {
				if other.name != f.name {
					others = append(others, other.name+"="+c.stated[other.name])
				}
			}
			v := variation{block: c.block, factor: f.name, otherLevels: strings.Join(others, " "), description: description}
			if twin := seen[v]; twin != nil {
				message := fmt.Sprintf("%s has no effect: %s and %s run the same", f.name, twin.stated[f.name], c.stated[f.name])
				if v.otherLevels != "" {
					message += " with " + v.otherLevels
				}
				return &settings.Error{Where: f.where, What: message,
					Hint: "leave the factor out of the block, or give it levels that differ"}
			}
			seen[v] = c
		}
	}
	return nil
}

// checkUnusedLevels returns an error if the grid file defines a named level (a shorthand for several factors) that no block
// uses.
func (s *gridSpec) checkUnusedLevels(defined Levels) error {
	for _, factor := range defined.Factors() {
		for _, level := range defined.Of(factor) {
			if s.uses(factor, level) {
				continue
			}
			where := defined.named[factor][level][0].where // a named level sets at least one factor
			return &settings.Error{Where: where, What: fmt.Sprintf("levels: no block uses %s %s", factor, level),
				Hint: "use it, or leave it out"}
		}
	}
	return nil
}

// uses reports whether any block lists this level of the factor.
func (s *gridSpec) uses(factor, level string) bool {
	for _, b := range s.blocks {
		for _, f := range b.factors {
			if f.name == factor && slices.Contains(f.levels, level) {
				return true
			}
		}
	}
	return false
}
