package workload

import (
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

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
		isBuiltIn := findFactor(factor.key) != nil || slices.Contains(SizeFactors, factor.key)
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
		if err := builtIn.check(e.key, level); err != nil {
			return nil, d.errorAt(e.keyNode, "", "%s: %v", named.key, err)
		}
		assignments = append(assignments, assignment{factor: e.key, level: level, where: d.position(e.keyNode)})
	}
	return assignments, nil
}
