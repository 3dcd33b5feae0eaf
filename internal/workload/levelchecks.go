package workload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/settings"
)

// Levels knows which benchmark parameters a grid file may use, and which values they may have. A
// parameter is called a factor, and a value a level. The zero value accepts the built-in factors.
//
// Levels also holds named levels, which are shorthands that set several factors at once. For
// example, preset=P4_hash can stand for four publishers on two connections. See ParseLevels.
type Levels struct {
	named    map[string]namedLevels // by factor, such as "preset"
	profiles []string               // valid levels of the "profile" factor; empty = any name
}

// namedLevels maps the name of a level, such as "P4_hash", to the assignments that it stands for.
type namedLevels map[string][]assignment

// WithProfiles returns a copy of l that also accepts these profile names. If no names are registered,
// a grid may name any profile, and a wrong name is only detected when the benchmark runs.
func (l Levels) WithProfiles(names ...string) Levels {
	l.profiles = slices.Concat(l.profiles, names)
	return l
}

// Factors returns the factors that have named levels, in alphabetical order.
func (l Levels) Factors() []string { return slices.Sorted(maps.Keys(l.named)) }

// NamedLevelsOf returns the named levels of a factor, in alphabetical order.
func (l Levels) NamedLevelsOf(factor string) []string {
	return slices.Sorted(maps.Keys(l.named[factor]))
}

func (l Levels) hasNamedLevels(factor string) bool { return l.named[factor] != nil }

// effectsOf returns the assignments that a stands for: those of its named level, or else a itself.
func (l Levels) effectsOf(a assignment) []assignment {
	if l.hasNamedLevels(a.factor) {
		return l.named[a.factor][a.level]
	}
	return []assignment{a}
}

// merge returns the union of l and other, which must not have a named level in common.
func (l Levels) merge(other Levels) Levels {
	union := Levels{
		named:    map[string]namedLevels{},
		profiles: slices.Concat(l.profiles, other.profiles),
	}
	for _, source := range []Levels{l, other} {
		for factor, levels := range source.named {
			if union.named[factor] == nil {
				union.named[factor] = namedLevels{}
			}
			maps.Copy(union.named[factor], levels)
		}
	}
	return union
}

// check returns an error if the factor does not exist or cannot have this level.
func (l Levels) check(factor, level string) error {
	if err := l.checkName(factor); err != nil {
		return err
	}
	if l.hasNamedLevels(factor) {
		return checkOneOf(factor, level, l.NamedLevelsOf(factor))
	}
	if factor == "profile" && len(l.profiles) > 0 {
		if err := checkOneOf(factor, level, l.profiles); err != nil {
			return err
		}
	}
	if factor == "topology" && level == TopologyExternal.String() {
		return errors.New("topology external: a grid cannot use a running broker, because it starts its own brokers")
	}
	if section, key := settingFactor(factor); section != nil {
		_, err := settingValue(section.Name, key, level)
		return err // the error already names the key
	}
	return checkLevelParses(factor, level)
}

// checkName returns an error if the factor does not exist. The error suggests the nearest name.
func (l Levels) checkName(factor string) error {
	section, key := settingFactor(factor)
	if section != nil && section.Name == systemSection && key != "" {
		return nil // a setting of a third-party system can only be checked when the benchmark runs
	}
	known := l.factorNames()
	if slices.Contains(known, factor) {
		return nil
	}
	message := fmt.Sprintf("unknown factor %q", factor)
	return errors.New(withSuggestion(message, factor, known))
}

// factorNames returns every factor name that a grid may use.
func (l Levels) factorNames() []string {
	names := l.Factors()
	for i := range Factors {
		names = append(names, Factors[i].Name)
	}
	names = append(names, SizeFactors...)
	for _, k := range settings.Keys() {
		names = append(names, k.Section+"."+k.Name)
	}
	return names
}

// checkOneOf returns an error if level is not in known. The error suggests the nearest level.
func checkOneOf(factor, level string, known []string) error {
	if slices.Contains(known, level) {
		return nil
	}
	message := fmt.Sprintf("%s %q: want one of %s", factor, level, strings.Join(known, ", "))
	return errors.New(withSuggestion(message, level, known))
}

// checkLevelParses tries the level on a scratch cell. The error has the form `factor "level": why`.
func checkLevelParses(factor, level string) error {
	var scratch Cell
	err := scratch.set(factor, level)
	if err == nil {
		return nil
	}
	alreadyQuotesLevel := strings.HasPrefix(err.Error(), fmt.Sprintf("%q: ", level))
	if alreadyQuotesLevel {
		return fmt.Errorf("%s %w", factor, err)
	}
	return fmt.Errorf("%s %q: %w", factor, level, err)
}

// canonical normalises the spelling of a level, so that 1e3 and 1000 compare equal. Named and
// invalid levels are returned unchanged; reporting the invalid ones is left to check.
func (l Levels) canonical(factor, level string) string {
	if l.hasNamedLevels(factor) {
		return level
	}
	if section, key := settingFactor(factor); section != nil {
		value, err := settingValue(section.Name, key, level)
		if err != nil {
			return level
		}
		return value
	}
	var scratch Cell
	if err := scratch.set(factor, level); err != nil {
		return level
	}
	return scratch.level(factor)
}
