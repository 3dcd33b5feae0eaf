package grid

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// gridSpec is a parsed grid file. Each of its blocks lists benchmark parameters, called factors, and
// the values to measure, called levels. expand turns the spec into cases, one per
// combination: {payload: [256, 4096], batch: [1, 64]} gives four cases.
type gridSpec struct {
	file   string
	levels Levels // the valid levels of each factor
	blocks []blockSpec

	investigation *investigationSpec // may be nil

	// What Grid.Choose has added.
	flags   []Level
	only    []filter // a case must pass every filter
	server  *Server  // nil if the bench starts the servers of the cases
	changed bool     // by any of these, or by --set

	keepFloods bool // see Choice
}

// filter is one --only flag. It keeps the cases in which factor has one of the listed levels.
type filter struct {
	factor string
	levels []string
}

func (f filter) where() string { return "--only " + f.factor + "=" + strings.Join(f.levels, ",") }

// expandedCase is a case with the levels from which it was created.
type expandedCase struct {
	workload.PlannedCase
	block  int               // index in gridSpec.blocks
	stated map[string]string // factor -> level, both as spelled in the file, but with commands sealed
}

// presetFactor is the factor with named levels whose level is recorded in Case.Preset.
const presetFactor = "preset"

// expand creates and names the cases of all blocks.
//
// Duplicate cases are an error, unless s is changed: a flag or a server can make cases identical. In that case expand keeps
// the first of them. leftOut has a reason for each case that has no meaning against s.server.
func (s *gridSpec) expand() (cases []expandedCase, leftOut []string, err error) {
	if err := s.checkCount(); err != nil {
		return nil, nil, err
	}
	indexByKey := map[string]int{}
	hint := "choose another grid, or leave out the settings that only a server started by the bench has"
	for block := range s.blocks {
		for _, chosen := range s.blocks[block].combinations() {
			c, err := s.newCase(block, chosen)
			if err != nil {
				if errors.Is(err, errOtherSystem) || s.excludedByFilter(chosen) {
					continue // the case will not run, so it need not be valid
				}
				if _, ok := errors.AsType[meaningless](err); ok && !s.isSingle() {
					if usage, ok := errors.AsType[*cli.UsageError](err); ok && leftOut == nil {
						hint = usage.Hint
					}
					leftOut = append(leftOut, err.Error())
					continue
				}
				return nil, nil, err
			}
			key := c.Key()
			if first, duplicate := indexByKey[key]; duplicate {
				if err := s.checkDuplicate(&cases[first], &c); err != nil {
					return nil, nil, err
				}
				continue
			}
			indexByKey[key] = len(cases)
			cases = append(cases, c)
		}
	}
	if len(cases) == 0 && len(leftOut) > 0 {
		return nil, nil, NoCaseError{errorIn(s.file, hint, "no case has a meaning against this server: %s", leftOut[0])}
	}
	if len(cases) == 0 && len(s.only) == 0 && s.changed {
		const hint = "choose another system, or add a block for this one"
		return nil, nil, NoCaseError{errorIn(s.file, hint, "the key when of every block rules the system out")}
	}
	s.nameCases(cases)
	return cases, leftOut, nil
}

// NoCaseError says that a grid is sound, but has no case for its server.
type NoCaseError struct{ error }

func (e NoCaseError) Unwrap() error { return e.error }

// checkCount returns an error if the grid has too many cases.
func (s *gridSpec) checkCount() error {
	const maxCases = 10_000 // at 5 runs of 1 s per case, this is already more than half a day
	total := 0
	for block := range s.blocks {
		cases := 1
		for _, f := range s.blocks[block].factors {
			cases = min(cases*len(f.levels), maxCases+1) // clamped to prevent overflow
		}
		total += cases
		if total > maxCases {
			return errorIn(s.where(block), "give factors fewer levels", "more than %d cases", maxCases)
		}
	}
	return nil
}

// checkDuplicate returns an error unless second, which has the same key as first, may be left out.
func (s *gridSpec) checkDuplicate(first, second *expandedCase) error {
	if !s.changed {
		firstLine := s.blocks[first.block].line
		return errorIn(s.where(second.block), "remove the level from one of the blocks",
			"a case occurs twice, first in the block of line %d: %s", firstLine, second.Key())
	}
	if !slices.Equal(first.Sizes.Args(), second.Sizes.Args()) {
		return errorIn(s.where(second.block), "write a grid file in which the case occurs once",
			"two blocks define the same case with different sizes: %s", second.Key())
	}
	return nil
}

// excludedByFilter reports whether an --only flag rejects one of the chosen levels.
func (s *gridSpec) excludedByFilter(chosen combination) bool {
	levels := chosen.levelsByFactor()
	for _, f := range s.only {
		level, stated := levels[f.factor]
		if !stated {
			continue
		}
		if _, kept := s.match(f, level); !kept {
			return true
		}
	}
	return false
}

// newCase creates the case for one combination of a block's levels, and resolves it.
func (s *gridSpec) newCase(block int, chosen combination) (expandedCase, error) {
	b := &s.blocks[block]
	planned := workload.PlannedCase{Case: workload.NewCase(), Sizes: b.sizes, Why: b.why}
	setBy, err := s.applyLevels(&planned, chosen)
	if err != nil {
		return expandedCase{}, err
	}
	reading, err := s.applyWorkload(&planned, setBy)
	if err != nil {
		return expandedCase{}, err
	}
	if !b.when.adapt(&planned.Case, s.server.systemOf(&planned.Case, setBy.states), s.server != nil && s.server.NamedStream) {
		return expandedCase{}, errOtherSystem
	}
	planned.Parallel = planned.Case.CPUs == workload.CPUsSeveral
	planned.Case, err = s.resolve(planned.Case, setBy)
	if _, leftOut := errors.AsType[meaningless](err); leftOut || err != nil && s.isSingle() {
		return expandedCase{}, err
	}
	if err != nil && reading != nil {
		err = reading.Blame(err)
	}
	if err != nil {
		hint := "move the case to a block of its own, with levels that fit together"
		if len(s.flags) > 0 {
			hint = "a flag sets its level in every case: change it, or choose the cases with --only"
		}
		return expandedCase{}, errorIn(s.whereInvalid(block, setBy, err), hint, "case %s: %v", chosen, err)
	}
	stated := chosen.levelsByFactor()
	for name, value := range planned.Env {
		factor := workload.VariablePrefix + name
		if label := s.label(factor, value); label != value {
			if planned.Label(name, label); stated[factor] != "" {
				stated[factor] = label
			}
		}
	}
	return expandedCase{PlannedCase: planned, block: block, stated: stated}, nil
}

// origins maps each factor that a case sets to the choice that has set it.
type origins map[string]assignment

func (o origins) states(factor string) bool { _, ok := o[factor]; return ok }

// gives reports whether the case must have the level of the factor. The payload of a file gives way to the sizes of a command line.
func (o origins) gives(factor string) bool {
	typed := func(factor string) bool { return o[factor].ofFlag || o[factor].bySet }
	givesWay := factor == "payload" && !typed(factor) && (typed("payload_mix") || typed("payload_file"))
	return o.states(factor) && !givesWay
}

// inGrid reports whether the level of the factor is that of the file or of --set, and not of a flag of the case.
func (o origins) inGrid(factor string) bool { return o.states(factor) && !o[factor].ofFlag }

// applyLevels sets the flags and the chosen levels in case. A named level, such as preset=P2, can set several factors.
func (s *gridSpec) applyLevels(planned *workload.PlannedCase, chosen combination) (origins, error) {
	setBy, err := s.applyFlags(planned)
	if err != nil {
		return nil, err
	}
	for _, choice := range chosen {
		if choice.factor == presetFactor {
			planned.Preset = choice.level
		}
		for _, effect := range s.levels.effectsOf(choice) {
			if s.flagsReplace(effect.factor) && effect != choice {
				continue
			}
			if earlier, duplicate := setBy[effect.factor]; duplicate {
				return nil, errorIn(choice.where, "leave one of them out of the block",
					"%s is set twice: by %s and by %s", effect.factor, earlier, choice)
			}
			if effect.factor == workloadFactor || effect.factor == scaleFactor { // left to applyWorkload
				setBy[effect.factor] = effect
				continue
			}
			setBy[effect.factor] = choice
			if err := planned.Set(effect.factor, effect.level); err != nil {
				return nil, &settings.Error{Where: effect.where, What: fmt.Sprintf("%s: %v", effect.factor, err)}
			}
		}
	}
	return setBy, nil
}

// whereInvalid returns the position to report for an error from Case.Resolve. If the error blames a
// factor that the block sets, that is the factor's position. Otherwise it is the block's.
func (s *gridSpec) whereInvalid(block int, setBy origins, err error) string {
	if choice, ok := setBy[workload.BlamedFactor(err)]; ok {
		return choice.where
	}
	return s.where(block)
}

// where returns the position of a block, as "file:line".
func (s *gridSpec) where(block int) string {
	return fmt.Sprintf("%s:%d", s.file, s.blocks[block].line)
}

// assignment sets one benchmark parameter, the factor, to one value, the level.
type assignment struct {
	factor string
	level  string
	where  string // position for error messages
	ofFlag bool   // it is one of Choice.Flags
	bySet  bool   // it is one of Choice.Set
}

// String returns, for example, "payload=256".
func (a assignment) String() string { return a.factor + "=" + a.level }

// combination chooses one level for each factor of a block. It describes one benchmark case.
type combination []assignment

// String returns, for example, "payload=256 batch=64".
func (c combination) String() string {
	return strings.Join(phrase.Each(c, assignment.String), " ")
}

func (c combination) levelsByFactor() map[string]string {
	levels := map[string]string{}
	for _, a := range c {
		levels[a.factor] = secret.Level(a.factor, a.level)
	}
	return levels
}

// combinations returns all combinations of the block's levels. The last factor varies fastest, so
// {payload: [256, 4096], batch: [1, 64]} gives:
//
//	payload=256 batch=1
//	payload=256 batch=64
//	payload=4096 batch=1
//	payload=4096 batch=64
func (b *blockSpec) combinations() []combination {
	all := []combination{nil} // one empty combination, which each factor extends
	for _, f := range b.factors {
		var extended []combination
		for _, prefix := range all {
			for _, level := range f.levels {
				choice := assignment{factor: f.name, level: level, where: f.where, bySet: f.bySet}
				extended = append(extended, append(slices.Clone(prefix), choice))
			}
		}
		all = extended
	}
	return all
}

// nameCases names each case of a grid after the factors that differ between the cases, for example
// "payload=256 batch=64". The names are unique, because cases can differ only in factors that the
// grid file lists. A case that sets none of these factors is named by its key.
func (s *gridSpec) nameCases(cases []expandedCase) {
	factors := s.differingFactors(cases)
	if slices.ContainsFunc(cases, func(c expandedCase) bool { return c.Parallel }) {
		// Waivers and --case select by name, so one such case must not put this machine's CPUs into the names of all. Nor
		// may the name of a scout depend on the connections that it has with one system.
		factors = s.withoutNeedless(cases, s.withoutNeedless(cases, factors, "cpus"), "sub_conns")
	}
	for i := range cases {
		cases[i].Name = s.caseName(&cases[i], factors)
	}
}

// withoutNeedless returns the factors without the given one, if the others tell the cases apart.
func (s *gridSpec) withoutNeedless(cases []expandedCase, factors []string, factor string) []string {
	others := slices.DeleteFunc(slices.Clone(factors), func(f string) bool { return f == factor })
	names := map[string]bool{}
	for i := range cases {
		names[s.caseName(&cases[i], others)] = true
	}
	if len(others) == 0 || len(names) < len(cases) {
		return factors
	}
	return others
}

// differingFactors returns the factors whose level is not the same in all cases, in file order.
func (s *gridSpec) differingFactors(cases []expandedCase) []string {
	var differing []string
	for _, b := range s.blocks {
		for _, f := range b.factors {
			if !slices.Contains(differing, f.name) && s.differs(cases, f.name) {
				differing = append(differing, f.name)
			}
		}
	}
	return differing
}

// differs reports whether the factor has different levels in different cases.
func (s *gridSpec) differs(cases []expandedCase, factor string) bool {
	return slices.ContainsFunc(cases, func(c expandedCase) bool {
		return s.displayLevel(&c, factor) != s.displayLevel(&cases[0], factor)
	})
}

func (s *gridSpec) caseName(c *expandedCase, factors []string) string {
	var words []string
	for _, factor := range factors {
		if level := s.displayLevel(c, factor); level != "" {
			words = append(words, workload.Word(factor, level))
		}
	}
	if len(words) == 0 {
		return c.Key()
	}
	return strings.Join(words, " ")
}

// displayLevel returns the factor's level as it appears in case names, or "" if the case does not
// set the factor.
func (s *gridSpec) displayLevel(c *expandedCase, factor string) string {
	if s.levels.hasNamedLevels(factor) {
		return c.stated[factor] // the name, rather than the levels that it stands for
	}
	// The case holds no workload file, and no level that only spells another, as rate=max does.
	if level := c.stated[factor]; level != "" && (s.levels.isOfWorkload(factor) || c.Level(factor) == "") {
		return s.levels.canonical(factor, level)
	}
	return c.Level(factor)
}
