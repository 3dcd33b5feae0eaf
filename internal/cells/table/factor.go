package table

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/cells"
)

// factor is a property that can distinguish the rows of a results table, such as the payload size or
// the commit.
//
// The factors of a table come from four functions: caseFactors (what was measured), otherFactors
// (how it was measured), configFactors and gridFactors.
type factor struct {
	name          string
	head          string // column heading; defaults to name
	levelOf       func(*cells.Cell) string
	describesCase bool   // true for workload parameters, false for circumstances such as build and host
	usual         string // default level, which is not printed if all cells have it
}

// orNoLevel returns level, or NoLevel if level is empty.
func orNoLevel(level string) string { return cmp.Or(level, cells.NoLevel) }

// gridFactors returns the factors that appear in the names of the cells. For example, the name
// "payload=256 preset=P1_hash" yields payload and preset. The names come from a grid, which is a
// planned list of cases, and are keyed by Cell.Key. The result is nil unless every cell has a name
// of this form.
func gridFactors(list []cells.Cell, names map[string]string) []factor {
	var factors []factor
	seen := map[string]bool{}
	for i := range list {
		cellName, ok := names[list[i].Key]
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
				levelOf: func(c *cells.Cell) string { return cells.LevelInName(names[c.Key], factorName) },
			})
		}
	}
	return factors
}

// configFactors returns a factor for each setting or version that distinguishes cells whose known factors are
// all equal. Such cells arise, for example, when a settings file changes between sessions.
func configFactors(list []cells.Cell, known []factor) []factor {
	firstWith := map[string]*cells.Cell{} // first cell seen for each combination of known levels
	differing := map[string]bool{}        // set of setting names
	for i := range list {
		c := &list[i]
		knownLevels := levelsOf(c, known)
		if first := firstWith[knownLevels]; first != nil {
			addDifferingSettings(differing, settingsAndVersions(first), settingsAndVersions(c))
		} else {
			firstWith[knownLevels] = c
		}
	}
	var factors []factor
	for _, setting := range slices.Sorted(maps.Keys(differing)) {
		factors = append(factors, factor{
			name:    setting,
			levelOf: func(c *cells.Cell) string { return valueOr(settingsAndVersions(c), setting, cells.NoLevel) },
		})
	}
	return factors
}

// settingsAndVersions returns c.Config and, if they are known, the versions of another system as "server" and "client".
func settingsAndVersions(c *cells.Cell) map[string]string {
	all := map[string]string{}
	maps.Copy(all, c.Config)
	for name, version := range map[string]*string{"server": c.Versions.Server, "client": c.Versions.Client} {
		if version != nil {
			all[name] = *version
		}
	}
	return all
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
func sharedAndVarying(list []cells.Cell, factors []factor) (shared, varying []factor) {
	for _, f := range factors {
		if differs(list, f) {
			varying = append(varying, f)
		} else {
			shared = append(shared, f)
		}
	}
	return shared, varying
}

// differs reports whether the cells have more than one level of f.
func differs(list []cells.Cell, f factor) bool {
	for i := range list {
		if f.levelOf(&list[i]) != f.levelOf(&list[0]) {
			return true
		}
	}
	return false
}

// impliedLevel says that every cell with sourceLevel of one factor has level of another.
type impliedLevel struct{ sourceLevel, level string }

// determines reports whether a cell's level of source determines its level of f. If so, it also
// returns the mapping between the levels, in order of appearance.
func determines(list []cells.Cell, source, f factor) (mapping []impliedLevel, ok bool) {
	levelAt := map[string]string{} // level of source -> level of f
	for i := range list {
		sourceLevel := source.levelOf(&list[i])
		level := f.levelOf(&list[i])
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
func unionOfKeys(list []cells.Cell, mapOf func(*cells.Cell) map[string]string) []string {
	all := map[string]bool{}
	for i := range list {
		for k := range mapOf(&list[i]) {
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
