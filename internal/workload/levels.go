package workload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/settings"
)

// Levels validates the factors (benchmark parameters) and levels (their values) that a grid file uses.
//
// It also holds named levels, which are shorthands that set several factors at once. For example, preset=P4_hash can stand
// for four publishers on two connections.
type Levels struct {
	named    map[string]map[string][]assignment // factor -> level name -> the assignments that the name stands for
	profiles []string                           // valid levels of the "profile" factor; if empty, any name is accepted
}

// assignment sets one factor to one level.
type assignment struct {
	factor, level string
	where         string // position for error messages
}

// WithProfiles returns a copy of l that also accepts these profile names. If no names are registered, a grid may name any
// profile, and a wrong name is only detected when the benchmark runs.
func (l Levels) WithProfiles(names ...string) Levels {
	l.profiles = slices.Concat(l.profiles, names)
	return l
}

// ParseLevels parses a file of named levels that several grids can share, for example:
//
//	preset: {P4_hash: {publishers: 4, pub_conns: 2}}
func ParseLevels(name string, data []byte) (Levels, error) {
	d := document{name}
	root, err := d.root(data)
	if err != nil {
		return Levels{}, err
	}
	return d.levels(root, Levels{})
}

// levels parses a mapping of named levels. Redefining a level that exists in shared is an error.
func (d document) levels(n *yaml.Node, shared Levels) (Levels, error) {
	out := Levels{named: map[string]map[string][]assignment{}}
	factors, err := d.mapping(n, "levels", nil)
	if err != nil {
		return out, err
	}
	for _, f := range factors {
		isBuiltIn := findFactor(f.key) != nil || slices.Contains(SizeFactors, f.key)
		hasSeparator := strings.ContainsAny(f.key, "., =") // would be ambiguous in --set NAME=LEVEL,LEVEL
		if isBuiltIn || hasSeparator {
			return out, d.errorAt(f.keyNode, "choose another name, as preset", "levels: %q cannot name a set of levels",
				f.key)
		}
		levels, err := d.mapping(f.value, "levels of "+f.key, nil)
		if err != nil {
			return out, err
		}
		out.named[f.key] = map[string][]assignment{}
		for _, l := range levels {
			if strings.ContainsAny(l.key, ", =") {
				return out, d.errorAt(l.keyNode, "", "levels of %s: want a name without comma, equals sign and space, not %q",
					f.key, l.key)
			}
			if _, taken := shared.named[f.key][l.key]; taken {
				return out, d.errorAt(l.keyNode, "give it another name",
					"levels of %s: the name %s is already used by a built-in level", f.key, l.key)
			}
			if out.named[f.key][l.key], err = d.assignments(l, shared); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

// assignments parses the {factor: level} of one named level.
func (d document) assignments(l entry, shared Levels) ([]assignment, error) {
	entries, err := d.mapping(l.value, l.key, nil)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, d.errorAt(l.value, "", "%s: the level sets nothing", l.key)
	}
	var set []assignment
	for _, e := range entries {
		level, err := d.scalar(e.value, e.key)
		if err != nil {
			return nil, err
		}
		withoutNamed := Levels{profiles: shared.profiles} // named levels cannot be nested
		if err := withoutNamed.check(e.key, level); err != nil {
			return nil, d.errorAt(e.keyNode, "", "%s: %v", l.key, err)
		}
		set = append(set, assignment{e.key, level, d.position(e.keyNode)})
	}
	return set, nil
}

// merge returns the union of l and other, which must not have a named level in common.
func (l Levels) merge(other Levels) Levels {
	out := Levels{named: map[string]map[string][]assignment{}, profiles: slices.Concat(l.profiles, other.profiles)}
	for _, source := range []Levels{l, other} {
		for factor, levels := range source.named {
			if out.named[factor] == nil {
				out.named[factor] = map[string][]assignment{}
			}
			maps.Copy(out.named[factor], levels)
		}
	}
	return out
}

// Factors returns the factors that have named levels, in alphabetical order.
func (l Levels) Factors() []string { return slices.Sorted(maps.Keys(l.named)) }

// Of returns the named levels of a factor, in alphabetical order.
func (l Levels) Of(factor string) []string { return slices.Sorted(maps.Keys(l.named[factor])) }

// checkName returns an error if the factor does not exist. The error suggests the nearest name.
func (l Levels) checkName(factor string) error {
	if section, key := settingFactor(factor); section != nil && section.Name == systemSection && key != "" {
		return nil // a setting of a third-party system can only be checked when the benchmark runs
	}
	if names := l.factorNames(); !slices.Contains(names, factor) {
		return errors.New(withSuggestion(fmt.Sprintf("unknown factor %q", factor), factor, names))
	}
	return nil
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

// check returns an error if the factor does not exist or cannot have this level.
func (l Levels) check(factor, level string) error {
	if err := l.checkName(factor); err != nil {
		return err
	}
	if named := l.named[factor]; named != nil {
		if _, ok := named[level]; !ok {
			return unknownLevel(factor, level, l.Of(factor))
		}
		return nil
	}
	if factor == "profile" && len(l.profiles) > 0 && !slices.Contains(l.profiles, level) {
		return unknownLevel(factor, level, l.profiles)
	}
	if factor == "topology" && level == TopologyExternal.String() {
		return errors.New("topology external: a grid cannot use a running broker, because it starts its own brokers")
	}
	if section, key := settingFactor(factor); section != nil {
		_, err := settingValue(section.Name, key, level)
		return err // the error already names the key
	}
	if err := new(Cell).set(factor, level); err != nil {
		if strings.HasPrefix(err.Error(), fmt.Sprintf("%q: ", level)) { // some errors already begin with the level
			return fmt.Errorf("%s %w", factor, err)
		}
		return fmt.Errorf("%s %q: %w", factor, level, err)
	}
	return nil
}

func unknownLevel(factor, level string, known []string) error {
	return errors.New(withSuggestion(fmt.Sprintf("%s %q: want one of %s", factor, level, strings.Join(known, ", ")), level, known))
}

// canonical normalises the spelling of a level, so that 1e3 and 1000 compare equal. Invalid and named levels are returned
// unchanged.
func (l Levels) canonical(factor, level string) string {
	if l.named[factor] != nil {
		return level
	}
	if section, key := settingFactor(factor); section != nil {
		if v, err := settingValue(section.Name, key, level); err == nil {
			return v
		}
		return level
	}
	var c Cell
	if c.set(factor, level) != nil {
		return level
	}
	return c.level(factor)
}
