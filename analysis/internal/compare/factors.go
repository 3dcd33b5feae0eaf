package compare

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/workload"
)

// This file finds the factors by which a session's results can be compared. A factor is a property in which cells (the
// runs of one benchmark case) can differ, and a level is its value: in "payload=256", 256 is a level of the factor payload.

// armFactor is the factor whose levels are a session's arms: the builds or settings that an A/B session alternates between.
const armFactor = "arm"

// levelOf returns c's level of the named factor, and whether c has such a factor. The name is resolved in this order:
//   - armFactor
//   - a factor in the cell's name (see Side.Names), such as preset
//   - a setting, as broker.KEY, client.KEY, transport.KEY or system.KEY
//   - a property of the benchmark case, such as payload
//   - an environment variable, in capital letters
func (s Side) levelOf(c *cells.Cell, factor string) (level string, ok bool) {
	if factor == armFactor {
		return c.Arm, c.Arm != ""
	}
	if level := cells.LevelInName(s.Names[c.Key], factor); level != "-" {
		return level, true
	}
	for _, section := range workload.Sections {
		if key, ok := strings.CutPrefix(factor, section.Name+"."); ok {
			settings := *section.SettingsOf(&c.Case.Case)
			return cmp.Or(settings[key], "default"), true
		}
	}
	if level, ok := caseFactors(c)[factor]; ok {
		return level, true
	}
	if factor == strings.ToUpper(factor) {
		return cmp.Or(c.Env[factor], "unset"), true
	}
	return "", false
}

// caseFactors returns the properties of c's case as a map from factor to level. Factors are named after the JSON fields of
// the case, which match the command-line flags.
func caseFactors(c *cells.Cell) map[string]string {
	text, err := json.Marshal(c.Case.Case)
	if err != nil {
		return nil // unreachable: a case holds only numbers and strings
	}
	fields := map[string]json.RawMessage{}
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	levels := map[string]string{"rate": "none"} // the JSON omits the rate unless it is fixed
	for name, value := range fields {
		if !bytes.HasPrefix(value, []byte("{")) { // skip nested objects: they hold settings, which are separate factors
			levels[name] = strings.Trim(string(value), `"`)
		}
	}
	return levels
}

// varyingFactors returns the sorted names of the factors that have more than one level in the session.
func varyingFactors(s Side) []string {
	firstLevel := map[string]string{}
	varying := map[string]bool{}
	observe := func(factor, level string) {
		first, seen := firstLevel[factor]
		if !seen {
			firstLevel[factor] = level
		} else if level != first {
			varying[factor] = true
		}
	}
	// Collect the settings and environment variables of all cells first. A cell that lacks one of them still has a level for
	// it, "default" or "unset".
	optionalFactors := []string{armFactor}
	for i := range s.Cells {
		c := &s.Cells[i]
		for _, section := range workload.Sections {
			for key := range *section.SettingsOf(&c.Case.Case) {
				optionalFactors = append(optionalFactors, section.Name+"."+key)
			}
		}
		optionalFactors = slices.AppendSeq(optionalFactors, maps.Keys(c.Env))
	}
	for i := range s.Cells {
		c := &s.Cells[i]
		for factor, level := range caseFactors(c) {
			observe(factor, level)
		}
		for _, word := range strings.Fields(s.Names[c.Key]) {
			if factor, level, ok := strings.Cut(word, "="); ok {
				observe(factor, level)
			}
		}
		for _, factor := range optionalFactors {
			if level, ok := s.levelOf(c, factor); ok {
				observe(factor, level)
			}
		}
	}
	return slices.Sorted(maps.Keys(varying))
}

// armFactors returns the factors in which the arms differ by design. A factor in the cells' names qualifies if no two arms
// share a level of it.
func armFactors(s Side) []string {
	factors := map[string]bool{}
	for i := range s.Cells {
		for _, word := range strings.Fields(s.nameOf(&s.Cells[i])) {
			factor, _, _ := strings.Cut(word, "=")
			factors[factor] = true
		}
	}
	var differing []string
	for factor := range factors {
		armByLevel := map[string]string{}
		armsShareLevel := false
		for i := range s.Cells {
			c := &s.Cells[i]
			level := cells.LevelInName(s.nameOf(c), factor)
			if arm, seen := armByLevel[level]; seen && arm != c.Arm {
				armsShareLevel = true
			}
			armByLevel[level] = c.Arm
		}
		if !armsShareLevel {
			differing = append(differing, factor)
		}
	}
	return differing
}

// otherFactors returns the case properties, other than comparedFactor, that differ between base and head in any match.
func otherFactors(matched []Matched, comparedFactor string) []string {
	differing := map[string]bool{}
	for _, m := range matched {
		head := caseFactors(m.Head)
		for factor, level := range caseFactors(m.Base) {
			if factor != comparedFactor && head[factor] != level {
				differing[factor] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(differing))
}
