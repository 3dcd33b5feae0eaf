package grid

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
)

// Select adapts a grid to the --set and --only flags of the matrix command, so that the user need
// not edit the grid file. Each argument names a factor, or benchmark parameter, and lists its levels:
//   - "--set payload=256,4096" replaces the payload levels in every block of the file. Of cases that
//     become identical, one is kept.
//   - "--only fanout=1,10" keeps the cases whose fanout is 1 or 10. A case must pass every --only.
//
// An invalid combination of levels is not an error if an --only excludes it. Every error is a
// *settings.Error and leaves the grid unchanged.
func (g *Grid) Select(set, only []string) error {
	if len(set) == 0 && len(only) == 0 {
		return nil
	}
	return g.Choose(Choice{Set: set, Only: only})
}

// Choice is what a command line says about the cases of a grid.
type Choice struct {
	Server    *Server  // see Against; nil keeps that of the grid
	Flags     []Level  // for every case, in place of what the file says
	Set, Only []string // see Select; Set overrides Flags
	// KeepFloods lets the automatic load flood any system, unless Server.Saturate is set. The cases then have the keys by
	// which gate files name them.
	KeepFloods bool
	// BuiltIn says that the file is not the user's. The case of an investigation then holds only if no flag describes one.
	BuiltIn bool
}

// describesCase reports whether the flag says what to measure, and is neither the length of a trial nor a change that may be undone.
func (spec *investigationSpec) describesCase(flag Level) bool {
	return !spec.undoes(flag.Factor) && !slices.Contains(workload.SizeFactors, flag.Factor)
}

// Choose adds c to the earlier choices, and makes the cases of the grid. Each case is checked only as it then is. After an
// error the grid is unchanged.
func (g *Grid) Choose(c Choice) (err error) {
	if g.spec == nil {
		return errors.New("only a grid that was read from a file can be changed")
	}
	spec := g.spec.withFlags(c.Flags)
	if c.BuiltIn && spec.investigation != nil && slices.ContainsFunc(c.Flags, spec.investigation.describesCase) {
		spec.blocks = slices.Clone(spec.blocks)
		spec.blocks[0].factors = nil
	}
	spec.server = cmp.Or(c.Server, spec.server)
	spec.keepFloods = spec.keepFloods || c.KeepFloods
	spec.changed = spec.changed || c.Server != nil || len(c.Flags)+len(c.Set)+len(c.Only) > 0
	for _, arg := range c.Set {
		if spec, err = spec.withSetFlag(arg); err != nil {
			return err
		}
	}
	for _, arg := range c.Only {
		if spec, err = spec.withOnlyFlag(arg); err != nil {
			return err
		}
	}
	chosen := *g
	chosen.spec = spec
	if err := chosen.build(); err != nil {
		return err
	}
	*g = chosen
	return nil
}

// withSetFlag returns a copy of the spec in which every block has the levels of one --set flag.
func (s *gridSpec) withSetFlag(arg string) (*gridSpec, error) {
	flag := "--set " + arg
	name, levels, err := s.parseSelection(arg)
	if err != nil {
		return nil, flagError(flag, err)
	}
	factor := factorSpec{name: name, where: flag, bySet: true}
	for _, level := range levels {
		if err := cmp.Or(s.levels.check(name, level), factor.add(level, s.levels)); err != nil {
			return nil, flagError(flag, err)
		}
	}
	next := *s
	next.flags = slices.DeleteFunc(slices.Clone(s.flags), func(l Level) bool { return l.Factor == name })
	next.blocks = slices.Clone(s.blocks)
	for i, block := range s.blocks {
		next.blocks[i].factors = withFactor(block.factors, factor)
	}
	return &next, nil
}

// withFactor returns a copy of factors that includes factor, in place of any with the same name.
func withFactor(factors []factorSpec, factor factorSpec) []factorSpec {
	result := slices.Clone(factors)
	for i := range result {
		if result[i].name == factor.name {
			result[i] = factor
			return result
		}
	}
	return append(result, factor)
}

// withOnlyFlag returns a copy of the spec with the filter of one --only flag added.
func (s *gridSpec) withOnlyFlag(arg string) (*gridSpec, error) {
	factor, levels, err := s.parseSelection(arg)
	if err != nil {
		return nil, flagError("--only "+arg, err)
	}
	next := *s
	next.only = append(slices.Clone(s.only), filter{factor: factor, levels: levels})
	return &next, nil
}

// parseSelection splits factor=level[,level] and checks that the factor exists.
func (s *gridSpec) parseSelection(arg string) (factor string, levels []string, err error) {
	factor, list, ok := strings.Cut(arg, "=")
	if !ok || factor == "" || list == "" {
		return "", nil, errors.New("want factor=level[,level]")
	}
	if err := s.levels.checkName(factor); err != nil {
		return "", nil, err
	}
	seen := map[string]bool{} // by canonical spelling
	for _, item := range workload.JoinSteps(factor, strings.Split(list, ",")) {
		level := strings.TrimSpace(item)
		canonical := s.levels.canonical(factor, level)
		if level == "" || seen[canonical] {
			return "", nil, errors.New("a level is empty or given twice")
		}
		seen[canonical] = true
		levels = append(levels, level)
	}
	return factor, levels, nil
}

// flagError attributes err to a flag, such as "--only fanout=1,10".
func flagError(flag string, err error) error {
	return errorIn(flag, "matrix run --dry-run lists the cases of a grid", "%v", err)
}

// filtered returns the cases of a grid that pass one --only flag. For "--only fanout=1,10", these are
// the benchmark cases whose factor "fanout" has the level 1 or 10.
//
// It is an error if any level of the filter matches no case.
func (s *gridSpec) filtered(cases []expandedCase, f filter) ([]expandedCase, error) {
	existing := s.distinctLevels(cases, f.factor)
	passes := map[string]bool{}  // by level, as the cases spell it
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

	return slices.DeleteFunc(slices.Clone(cases), func(c expandedCase) bool { return !passes[s.displayLevel(&c, f.factor)] }), nil
}

// distinctLevels returns the levels of the factor that occur in cases, in order of appearance. A case
// that does not set the factor has the level "".
func (s *gridSpec) distinctLevels(cases []expandedCase, factor string) []string {
	var levels []string
	for i := range cases {
		level := s.displayLevel(&cases[i], factor)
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
		if s.levels.canonical(f.factor, candidate) == canonical || s.label(f.factor, candidate) == s.label(f.factor, level) {
			return candidate, true
		}
	}
	return "", false
}

// missingLevelError reports that no case has the wanted level, and lists the levels that do exist.
func missingLevelError(factor, wanted string, existing []string) error {
	choices := slices.DeleteFunc(slices.Clone(existing), func(level string) bool { return level == "" })
	if len(choices) == 0 {
		return fmt.Errorf("no case has the factor %s", factor)
	}
	message := fmt.Sprintf("no case has %s=%s: there are %s", factor, wanted, strings.Join(choices, ", "))
	return errors.New(withSuggestion(message, wanted, choices))
}
