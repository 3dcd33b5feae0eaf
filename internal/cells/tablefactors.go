package cells

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// factor is a property that can distinguish the rows of a results table, such as the payload size or
// the commit. Each row shows one Cell. A cell's value of a factor is called its level: in
// "payload=256", the factor is payload and the level is 256.
//
// The factors of a table come from four functions: caseFactors (what was measured), otherFactors
// (how it was measured), configFactors and gridFactors.
type factor struct {
	name          string
	head          string // column heading; defaults to name
	levelOf       func(*Cell) string
	describesCase bool   // true for workload parameters, false for circumstances such as build and host
	usual         string // default level, which is not printed if all cells have it
}

// noLevel is the level of a factor that is not set or does not apply.
const noLevel = "-"

// orNoLevel returns level, or noLevel if level is empty.
func orNoLevel(level string) string { return cmp.Or(level, noLevel) }

// gridFactors returns the factors that appear in the names of the cells. For example, the name
// "payload=256 preset=P1_hash" yields payload and preset. The names come from a grid, which is a
// planned list of cases, and are keyed by Cell.Key. The result is nil unless every cell has a name
// of this form.
func gridFactors(cells []Cell, names map[string]string) []factor {
	var factors []factor
	seen := map[string]bool{}
	for i := range cells {
		cellName, ok := names[cells[i].Key]
		if !ok {
			return nil
		}
		for _, word := range strings.Fields(cellName) {
			factorName, _, ok := strings.Cut(word, "=")
			if !ok {
				return nil
			}
			if seen[factorName] {
				continue
			}
			seen[factorName] = true
			factors = append(factors, factor{
				name:    factorName,
				levelOf: func(c *Cell) string { return LevelInName(names[c.Key], factorName) },
			})
		}
	}
	return factors
}

// LevelInName returns the level of a factor in a name such as "payload=256 fanout=10", or "-" if the
// factor is absent.
func LevelInName(name, factorName string) string {
	for _, word := range strings.Fields(name) {
		if level, ok := strings.CutPrefix(word, factorName+"="); ok {
			return level
		}
	}
	return noLevel
}

// configFactors returns a factor for each setting that distinguishes cells whose known factors are
// all equal. Such cells arise, for example, when a settings file changes between sessions.
func configFactors(cells []Cell, known []factor) []factor {
	firstWith := map[string]*Cell{} // first cell seen for each combination of known levels
	differing := map[string]bool{}  // set of setting names
	for i := range cells {
		c := &cells[i]
		knownLevels := levelsOf(c, known)
		if first := firstWith[knownLevels]; first != nil {
			addDifferingSettings(differing, first.Config, c.Config)
		} else {
			firstWith[knownLevels] = c
		}
	}
	var factors []factor
	for _, setting := range slices.Sorted(maps.Keys(differing)) {
		factors = append(factors, factor{
			name:    setting,
			levelOf: func(c *Cell) string { return valueOr(c.Config, setting, noLevel) },
		})
	}
	return factors
}

// addDifferingSettings adds to set the names of the settings in which a and b differ. A missing
// setting counts as equal to an empty one.
func addDifferingSettings(set map[string]bool, a, b map[string]string) {
	for _, config := range []map[string]string{a, b} {
		for setting := range config {
			if orNoLevel(a[setting]) != orNoLevel(b[setting]) {
				set[setting] = true
			}
		}
	}
}

// sharedAndVarying divides the factors into those that all cells share and those in which cells differ.
func sharedAndVarying(cells []Cell, factors []factor) (shared, varying []factor) {
	for _, f := range factors {
		if differs(cells, f) {
			varying = append(varying, f)
		} else {
			shared = append(shared, f)
		}
	}
	return shared, varying
}

// differs reports whether the cells have more than one level of f.
func differs(cells []Cell, f factor) bool {
	for i := range cells {
		if f.levelOf(&cells[i]) != f.levelOf(&cells[0]) {
			return true
		}
	}
	return false
}

// impliedLevel says that every cell with sourceLevel of one factor has level of another.
type impliedLevel struct{ sourceLevel, level string }

// determines reports whether a cell's level of source determines its level of f. If so, it also
// returns the mapping between the levels, in order of appearance.
func determines(cells []Cell, source, f factor) (mapping []impliedLevel, ok bool) {
	levelAt := map[string]string{} // level of source -> level of f
	for i := range cells {
		sourceLevel := source.levelOf(&cells[i])
		level := f.levelOf(&cells[i])
		earlier, seen := levelAt[sourceLevel]
		if !seen {
			levelAt[sourceLevel] = level
			mapping = append(mapping, impliedLevel{sourceLevel: sourceLevel, level: level})
		} else if earlier != level {
			return nil, false
		}
	}
	return mapping, true
}

// unionOfKeys returns the sorted union of the keys of mapOf(c) over all cells.
func unionOfKeys(cells []Cell, mapOf func(*Cell) map[string]string) []string {
	all := map[string]bool{}
	for i := range cells {
		for k := range mapOf(&cells[i]) {
			all[k] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// valueOr returns m[key] for display, or fallback if the key is missing. An empty value is shown as two quotes.
func valueOr(m map[string]string, key, fallback string) string {
	value, ok := m[key]
	switch {
	case !ok:
		return fallback
	case value == "":
		return `""`
	}
	return value
}
