package workload

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/settings"
)

// gridSpec is a parsed grid file. It lists benchmark parameters (factors) and the values to measure (levels). expand turns
// the spec into cells, one benchmark case per combination: {payload: [256, 4096], batch: [1, 64]} gives four cells.
type gridSpec struct {
	file   string
	levels Levels // the valid levels of each factor
	blocks []blockSpec
	only   []filter // from --only; a cell must pass every filter
}

// blockSpec is one block of a grid. It stands for all combinations of its factors' levels.
type blockSpec struct {
	line        int // line number in the file
	why         string
	sizes       Sizes
	factors     []factorSpec     // the single-level factors of `base` come first; the first factor varies slowest
	answers     map[Trend]string // optional: the conclusion to draw from each trend in the results
	askedFactor string           // the factor that the answers are about
}

// factorSpec is one factor of a block, with its levels.
type factorSpec struct {
	name      string
	levels    []string          // as spelled in the file
	spellings map[string]string // canonical spelling -> spelling in the file
	where     string            // position for errors: "file:line", or the --set flag
}

// filter is one --only flag. It keeps the cells in which factor has one of the listed levels.
type filter struct {
	factor string
	levels []string
}

func (f filter) where() string { return "--only " + f.factor + "=" + strings.Join(f.levels, ",") }

// expandedCell is a cell with the levels from which it was created.
type expandedCell struct {
	Cell
	block  int               // index in gridSpec.blocks
	stated map[string]string // factor -> level, both as spelled in the file
}

// expand creates and names the cells of all blocks. Duplicate cells are an error, unless afterSelect is true: a --set flag
// can make cells identical. In that case expand keeps the first cell, provided that the duplicates agree in their Sizes.
func (s *gridSpec) expand(afterSelect bool) ([]expandedCell, error) {
	if err := s.checkCount(); err != nil {
		return nil, err
	}
	var cells []expandedCell
	byKey := map[string]int{} // index in cells
	for i := range s.blocks {
		for _, chosen := range s.blocks[i].combinations() {
			c, err := s.newCell(i, chosen)
			if err != nil && s.excludedByFilter(&c) {
				continue
			}
			if err != nil {
				return nil, err
			}
			key := c.Key()
			first, duplicate := byKey[key]
			switch {
			case !duplicate:
				byKey[key] = len(cells)
				cells = append(cells, c)
			case !afterSelect:
				what := fmt.Sprintf("a cell occurs twice, first in the block of line %d: %s",
					s.blocks[cells[first].block].line, key)
				return nil, &settings.Error{Where: s.where(i), What: what, Hint: "remove the level from one of the blocks"}
			case !slices.Equal(cells[first].Sizes.Args(), c.Sizes.Args()):
				return nil, &settings.Error{Where: s.where(i),
					What: fmt.Sprintf("two blocks define the same cell with different sizes: %s", key),
					Hint: "write a grid file in which the cell occurs once"}
			}
		}
	}
	s.nameCells(cells)
	return cells, nil
}

// checkCount returns an error if the grid has too many cells.
func (s *gridSpec) checkCount() error {
	const maxCells = 10_000 // at 5 runs of 1 s per cell, this is already more than half a day
	total := 0
	for i := range s.blocks {
		n := 1
		for _, f := range s.blocks[i].factors {
			n = min(n*len(f.levels), maxCells+1) // clamped to prevent overflow
		}
		if total += n; total > maxCells {
			return &settings.Error{Where: s.where(i), What: fmt.Sprintf("more than %d cells", maxCells),
				Hint: "give factors fewer levels"}
		}
	}
	return nil
}

func (s *gridSpec) where(block int) string {
	return fmt.Sprintf("%s:%d", s.file, s.blocks[block].line)
}

// combinations returns all combinations of the block's levels. The last factor varies fastest.
func (b *blockSpec) combinations() [][]assignment {
	all := [][]assignment{nil}
	for _, f := range b.factors {
		var extended [][]assignment
		for _, chosen := range all {
			for _, level := range f.levels {
				extended = append(extended, append(slices.Clone(chosen), assignment{f.name, level, f.where}))
			}
		}
		all = extended
	}
	return all
}

// excludedByFilter reports whether an --only flag rejects one of the cell's stated levels. An excluded cell is allowed to
// be an invalid case.
func (s *gridSpec) excludedByFilter(c *expandedCell) bool {
	for _, f := range s.only {
		level, stated := c.stated[f.factor]
		if !stated {
			continue
		}
		if _, kept := s.match(f, level); !kept {
			return true
		}
	}
	return false
}

// newCell creates the cell for one combination of levels and resolves its case. Even on error, the returned cell has all of
// its stated levels, because excludedByFilter needs them.
func (s *gridSpec) newCell(block int, chosen []assignment) (expandedCell, error) {
	b := &s.blocks[block]
	c := expandedCell{Cell: Cell{Case: NewCase(), Sizes: b.sizes, Why: b.why}, block: block, stated: map[string]string{}}
	for _, a := range chosen {
		c.stated[a.factor] = a.level
	}
	setBy := map[string]assignment{} // factor -> the chosen assignment that set it
	for _, a := range chosen {
		effects := []assignment{a}
		if named := s.levels.named[a.factor]; named != nil { // a named level sets several factors
			effects = named[a.level]
			if a.factor == "preset" {
				c.Preset = a.level
			}
		}
		for _, effect := range effects {
			if first, duplicate := setBy[effect.factor]; duplicate {
				what := fmt.Sprintf("%s is set twice: by %s=%s and by %s=%s", effect.factor, first.factor, first.level,
					a.factor, a.level)
				return c, &settings.Error{Where: a.where, What: what, Hint: "leave one of them out of the block"}
			}
			setBy[effect.factor] = a
			if err := c.set(effect.factor, effect.level); err != nil {
				return c, &settings.Error{Where: effect.where, What: fmt.Sprintf("%s: %v", effect.factor, err)}
			}
		}
	}
	resolved, err := c.Case.Resolve()
	if err != nil {
		return c, s.invalidCellError(block, chosen, setBy, err)
	}
	c.Case = resolved
	return c, nil
}

// invalidCellError adds a position to an error from Case.Resolve: the position of the offending factor if the message
// names one that the block sets, otherwise the position of the block.
func (s *gridSpec) invalidCellError(block int, chosen []assignment, setBy map[string]assignment, err error) error {
	where := s.where(block)
	if flag := leadingFlag.FindStringSubmatch(err.Error()); flag != nil {
		if a, ok := setBy[strings.ReplaceAll(flag[1], "-", "_")]; ok {
			where = a.where
		}
	}
	var words []string
	for _, a := range chosen {
		words = append(words, a.factor+"="+a.level)
	}
	return &settings.Error{Where: where, What: fmt.Sprintf("cell %s: %v", strings.Join(words, " "), err),
		Hint: "move the cell to a block of its own, with levels that fit together"}
}

// leadingFlag matches the flag at the start of most Case.Resolve errors, such as "--batch".
var leadingFlag = regexp.MustCompile(`^--([a-z-]+)( |$)`)

// nameCells names each cell after the factors that differ between cells, in file order, for example "payload=256 batch=64".
// The names are unique, because cells can differ only in factors that the file lists.
func (s *gridSpec) nameCells(cells []expandedCell) {
	var differing []string
	for _, b := range s.blocks {
		for _, f := range b.factors {
			if !slices.Contains(differing, f.name) && s.differs(cells, f.name) {
				differing = append(differing, f.name)
			}
		}
	}
	for i := range cells {
		var words []string
		for _, factor := range differing {
			if level := s.displayLevel(&cells[i], factor); level != "" {
				words = append(words, factor+"="+level)
			}
		}
		cells[i].Name = strings.Join(words, " ")
		if len(words) == 0 {
			cells[i].Name = cells[i].Key()
		}
	}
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

// displayLevel returns the factor's level as it appears in cell names, or "" if the cell does not set the factor.
func (s *gridSpec) displayLevel(c *expandedCell, factor string) string {
	if s.levels.named[factor] != nil {
		return c.stated[factor]
	}
	return c.level(factor)
}
