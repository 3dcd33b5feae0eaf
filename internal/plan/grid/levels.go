package grid

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/small/typo"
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
	if l.isOfWorkload(factor) {
		_, err := workloadLevel(factor, level)
		return err
	}
	if factor == "profile" && len(l.profiles) > 0 {
		if err := checkOneOf(factor, level, l.profiles); err != nil {
			return err
		}
	}
	if factor == "topology" && level == workload.TopologyExternal.String() {
		return errors.New("topology external: a grid names no server: give matrix --broker URL or --target FILE")
	}
	if section, key := workload.SettingFactor(factor); section != nil {
		_, err := workload.SettingValue(section.Name, key, level)
		return err // the error already names the key
	}
	if strings.HasPrefix(factor, workload.VariablePrefix) { // its level may be a secret
		return new(workload.PlannedCase).Set(factor, level)
	}
	return checkLevelParses(factor, level)
}

// checkName returns an error if the factor does not exist. The error suggests the nearest name.
func (l Levels) checkName(factor string) error {
	section, key := workload.SettingFactor(factor)
	if section != nil && section.Name == workload.SystemSection && key != "" {
		return nil // a setting of a third-party system can only be checked when the benchmark runs
	}
	if name, ok := strings.CutPrefix(factor, workload.VariablePrefix); ok {
		if !workload.IsSettableVariable(name) {
			return fmt.Errorf("variable %q cannot be set", factor)
		}
		return nil
	}
	known := l.factorNames()
	if slices.Contains(known, factor) {
		return nil
	}
	if section != nil && typo.Nearest(factor, known) == "" { // the settings may know an equivalent
		if _, err := workload.SettingValue(section.Name, key, ""); err != nil {
			return err
		}
	}
	message := fmt.Sprintf("unknown factor %q", factor)
	return errors.New(withSuggestion(message, factor, known))
}

// factorNames returns every factor name that a grid may use.
func (l Levels) factorNames() []string {
	names := l.Factors()
	for i := range workload.Factors {
		names = append(names, workload.Factors[i].Name)
	}
	names = append(names, workload.SizeFactors...)
	names = append(names, workloadFactor, scaleFactor)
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

// checkLevelParses tries the level on a scratch case. The error has the form `factor "level": why`.
func checkLevelParses(factor, level string) error {
	var scratch workload.PlannedCase
	err := scratch.Set(factor, level)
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
	if l.isOfWorkload(factor) {
		canonical, _ := workloadLevel(factor, level)
		return canonical
	}
	if section, key := workload.SettingFactor(factor); section != nil {
		value, err := workload.SettingValue(section.Name, key, level)
		if err != nil {
			return level
		}
		return value
	}
	var scratch workload.PlannedCase
	if err := scratch.Set(factor, level); err != nil {
		return level
	}
	return scratch.Level(factor)
}

// ParseLevels parses a file of named levels that several grids can share. A named level is a
// shorthand that sets several benchmark parameters at once:
//
//	preset:                                  # a new factor
//	  P4_hash: {publishers: 4, pub_conns: 2} # one of its levels, and what that level sets
func ParseLevels(name string, data []byte) (Levels, error) {
	d := document{name}
	root, err := d.root(data)
	if err != nil {
		return Levels{}, err
	}
	return d.parseNamedLevels(root, Levels{})
}

// parseNamedLevels parses a mapping from new factors to their named levels. Redefining a level that
// exists in shared is an error.
func (d document) parseNamedLevels(n *yaml.Node, shared Levels) (Levels, error) {
	parsed := Levels{named: map[string]namedLevels{}}
	factors, err := d.mapping(n, "levels", nil)
	if err != nil {
		return Levels{}, err
	}
	for _, factor := range factors {
		isBuiltIn := workload.FindFactor(factor.key) != nil || slices.Contains(workload.SizeFactors, factor.key)
		hasSeparator := strings.ContainsAny(factor.key, "., =") // ambiguous in --set NAME=LEVEL,LEVEL
		if isBuiltIn || hasSeparator {
			return Levels{}, d.errorAt(factor.keyNode, "choose another name, as preset",
				"levels: %q cannot name a set of levels", factor.key)
		}
		levels, err := d.parseLevelsOf(factor, shared)
		if err != nil {
			return Levels{}, err
		}
		parsed.named[factor.key] = levels
	}
	return parsed, nil
}

// parseLevelsOf parses the named levels of one factor.
func (d document) parseLevelsOf(factor entry, shared Levels) (namedLevels, error) {
	levels, err := d.mapping(factor.value, "levels of "+factor.key, nil)
	if err != nil {
		return nil, err
	}
	parsed := namedLevels{}
	for _, level := range levels {
		if strings.ContainsAny(level.key, ", =") {
			return nil, d.errorAt(level.keyNode, "",
				"levels of %s: want a name without comma, equals sign and space, not %q", factor.key, level.key)
		}
		if _, taken := shared.named[factor.key][level.key]; taken {
			return nil, d.errorAt(level.keyNode, "give it another name",
				"levels of %s: the name %s is already used by a built-in level", factor.key, level.key)
		}
		assignments, err := d.parseAssignments(level, shared)
		if err != nil {
			return nil, err
		}
		parsed[level.key] = assignments
	}
	return parsed, nil
}

// parseAssignments parses what one named level sets, such as {publishers: 4, pub_conns: 2}.
func (d document) parseAssignments(named entry, shared Levels) ([]assignment, error) {
	entries, err := d.mapping(named.value, named.key, nil)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, d.errorAt(named.value, "", "%s: the level sets nothing", named.key)
	}
	builtIn := Levels{profiles: shared.profiles} // has no named levels, because they cannot be nested
	var assignments []assignment
	for _, e := range entries {
		level, err := d.scalar(e.value, e.key)
		if err != nil {
			return nil, err
		}
		level = d.locate(e.key, level, builtIn)
		if err := builtIn.check(e.key, level); err != nil {
			return nil, d.errorAt(e.keyNode, "", "%s: %v", named.key, err)
		}
		assignments = append(assignments, assignment{factor: e.key, level: level, where: d.position(e.keyNode)})
	}
	return assignments, nil
}

// withSuggestion appends a spelling suggestion to the error message, for example `unknown factor "paylod" (nearest:
// payload)`. It returns the message unchanged if no known name resembles unknownName.
func withSuggestion(message, unknownName string, known []string) string {
	suggestion := typo.Nearest(unknownName, known)
	if suggestion == "" {
		suggestion = findInOtherSection(unknownName, known)
	}
	if suggestion == "" {
		return message
	}
	return fmt.Sprintf("%s (nearest: %s)", message, suggestion)
}

// findInOtherSection handles a setting that was given with the wrong section: for "broker.KEY" it finds "client.KEY". It
// returns the first known name with a matching KEY, or "" if there is none.
func findInOtherSection(name string, known []string) string {
	_, key, hasSection := strings.Cut(name, ".")
	if !hasSection {
		return ""
	}
	for _, k := range known {
		if _, knownKey, ok := strings.Cut(k, "."); ok && knownKey == key {
			return k
		}
	}
	return ""
}
