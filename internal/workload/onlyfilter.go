package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// filtered returns the cells of a grid that pass one --only flag. For "--only fanout=1,10", these are
// the benchmark cases whose factor "fanout" has the level 1 or 10.
//
// It is an error if any level of the filter matches no cell.
func (s *gridSpec) filtered(cells []expandedCell, f filter) ([]expandedCell, error) {
	existing := s.distinctLevels(cells, f.factor)
	passes := map[string]bool{}  // by level, as the cells spell it
	matched := map[string]bool{} // by level, as the filter spells it
	for _, level := range existing {
		if wanted, ok := s.match(f, level); ok {
			passes[level] = true
			matched[wanted] = true
		}
	}
	for _, wanted := range f.levels {
		if !matched[wanted] {
			return nil, flagError(f.where(), missingLevelError(f.factor, wanted, existing))
		}
	}

	var kept []expandedCell
	for i := range cells {
		if passes[s.displayLevel(&cells[i], f.factor)] {
			kept = append(kept, cells[i])
		}
	}
	return kept, nil
}

// distinctLevels returns the levels of the factor that occur in cells, in order of appearance. A cell
// that does not set the factor has the level "".
func (s *gridSpec) distinctLevels(cells []expandedCell, factor string) []string {
	var levels []string
	for i := range cells {
		level := s.displayLevel(&cells[i], factor)
		if !slices.Contains(levels, level) {
			levels = append(levels, level)
		}
	}
	return levels
}

// match returns the filter's level that is equivalent to level, if there is one. The spellings may
// differ, as in 1e3 and 1000.
func (s *gridSpec) match(f filter, level string) (wanted string, ok bool) {
	canonical := s.levels.canonical(f.factor, level)
	for _, candidate := range f.levels {
		if s.levels.canonical(f.factor, candidate) == canonical {
			return candidate, true
		}
	}
	return "", false
}

// missingLevelError reports that no cell has the wanted level, and lists the levels that do exist.
func missingLevelError(factor, wanted string, existing []string) error {
	var choices []string
	for _, level := range existing {
		if level != "" {
			choices = append(choices, level)
		}
	}
	if len(choices) == 0 {
		return fmt.Errorf("no cell has the factor %s", factor)
	}
	message := fmt.Sprintf("no cell has %s=%s: there are %s", factor, wanted, strings.Join(choices, ", "))
	return errors.New(withSuggestion(message, wanted, choices))
}
