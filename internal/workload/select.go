package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"felix/internal/settings"
)

// Select implements the --set and --only flags of the matrix command, which adapt a grid (a set of benchmark cases, or
// cells) without editing its file. Each argument has the form factor=level[,level]: a parameter and its values.
//   - "--set payload=256,4096" replaces the payload levels in every block of the file. Of cells that become identical, one
//     is kept.
//   - "--only fanout=1,10" keeps the cells whose fanout is 1 or 10. A cell must pass every --only.
//
// An invalid combination of levels is not an error if an --only excludes it. Every error is a *settings.Error and leaves
// the grid unchanged.
func (g *Grid) Select(set, only []string) error {
	if len(set)+len(only) == 0 {
		return nil
	}
	before := *g
	err := g.changeSpec(set, only)
	if err == nil {
		err = g.build(true)
	}
	if err != nil {
		*g = before
	}
	return err
}

// changeSpec applies the flags to a copy of g.spec and installs the copy. It must not modify the old spec, because Select
// restores it on error.
func (g *Grid) changeSpec(set, only []string) error {
	for _, text := range set {
		factor, levels, err := g.parseSelection("--set", text)
		if err != nil {
			return err
		}
		f := factorSpec{name: factor, where: "--set " + text}
		for _, l := range levels {
			if err := g.spec.levels.check(factor, l); err != nil {
				return flagError(f.where, err)
			}
			if err := f.add(l, g.spec.levels); err != nil {
				return flagError(f.where, err)
			}
		}
		g.spec = g.spec.withFactor(f)
	}
	for _, text := range only {
		factor, levels, err := g.parseSelection("--only", text)
		if err != nil {
			return err
		}
		next := *g.spec
		next.only = append(slices.Clone(next.only), filter{factor, levels})
		g.spec = &next
	}
	return nil
}

// withFactor returns a copy of the spec in which f is added to every block, replacing any factor of the same name.
func (s *gridSpec) withFactor(f factorSpec) *gridSpec {
	next := *s
	next.blocks = slices.Clone(s.blocks)
	for i := range next.blocks {
		b := &next.blocks[i]
		b.factors = slices.Clone(b.factors)
		if j := slices.IndexFunc(b.factors, func(x factorSpec) bool { return x.name == f.name }); j >= 0 {
			b.factors[j] = f
		} else {
			b.factors = append(b.factors, f)
		}
	}
	return &next
}

// filtered returns the cells that pass one --only filter. It is an error if any level of the filter matches no cell; the
// message then lists the levels that do exist.
func (s *gridSpec) filtered(cells []expandedCell, f filter) ([]expandedCell, error) {
	var existing []string // the distinct levels among the cells; "" for cells without the factor
	for i := range cells {
		if level := s.displayLevel(&cells[i], f.factor); !slices.Contains(existing, level) {
			existing = append(existing, level)
		}
	}
	kept := map[string]bool{}    // existing levels that pass the filter
	matched := map[string]bool{} // filter levels that at least one cell has
	for _, level := range existing {
		if want, ok := s.match(f, level); ok {
			kept[level], matched[want] = true, true
		}
	}
	existing = slices.DeleteFunc(existing, func(level string) bool { return level == "" })
	for _, want := range f.levels {
		if matched[want] {
			continue
		}
		if len(existing) == 0 {
			return nil, flagError(f.where(), fmt.Errorf("no cell has the factor %s", f.factor))
		}
		message := fmt.Sprintf("no cell has %s=%s: there are %s", f.factor, want, strings.Join(existing, ", "))
		return nil, flagError(f.where(), errors.New(withSuggestion(message, want, existing)))
	}
	rejected := func(c expandedCell) bool { return !kept[s.displayLevel(&c, f.factor)] }
	return slices.DeleteFunc(slices.Clone(cells), rejected), nil
}

// match returns the filter's level that is equivalent to level, if there is one. The spellings may differ, as in 1e3 and
// 1000.
func (s *gridSpec) match(f filter, level string) (want string, ok bool) {
	canonical := s.levels.canonical(f.factor, level)
	for _, want := range f.levels {
		if s.levels.canonical(f.factor, want) == canonical {
			return want, true
		}
	}
	return "", false
}

// parseSelection splits factor=level[,level] and checks that the factor exists.
func (g *Grid) parseSelection(flag, text string) (factor string, levels []string, err error) {
	flag += " " + text
	if g.spec == nil {
		return "", nil, flagError(flag, errors.New("only a grid that was read from a file can be changed"))
	}
	factor, list, ok := strings.Cut(text, "=")
	if !ok || factor == "" || list == "" {
		return "", nil, flagError(flag, errors.New("want factor=level[,level]"))
	}
	if err := g.spec.levels.checkName(factor); err != nil {
		return "", nil, flagError(flag, err)
	}
	seen := map[string]bool{} // by canonical spelling
	for l := range strings.SplitSeq(list, ",") {
		l = strings.TrimSpace(l)
		canonical := g.spec.levels.canonical(factor, l)
		if l == "" || seen[canonical] {
			return "", nil, flagError(flag, errors.New("a level is empty or given twice"))
		}
		seen[canonical] = true
		levels = append(levels, l)
	}
	return factor, levels, nil
}

func flagError(flag string, err error) error {
	return &settings.Error{Where: flag, What: err.Error(), Hint: "matrix run --dry-run lists the cells of a grid"}
}
