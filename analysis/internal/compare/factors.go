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

// armFactor is the factor whose levels are the arms of a session: the builds or settings that took turns in it.
const armFactor = "arm"

// levelOf returns the cell's level of a factor: its value of a property in which cells can differ. Ok is false if the cell has
// no such factor. The name of a factor is looked up in this order:
//   - armFactor
//   - a word in the name that the grid gives the cell, such as preset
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

// caseFactors returns the levels of all properties of the case, by factor. The factors have the names of the JSON fields,
// which are also those of the flags.
func caseFactors(c *cells.Cell) map[string]string {
	text, err := json.Marshal(c.Case.Case)
	if err != nil {
		return nil // unreachable: a case holds only numbers and texts
	}
	fields := map[string]json.RawMessage{}
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	levels := map[string]string{"rate": "none"} // the JSON has a rate only if it is fixed
	for name, value := range fields {
		if !bytes.HasPrefix(value, []byte("{")) { // objects hold the settings, which are factors of their own
			levels[name] = strings.Trim(string(value), `"`)
		}
	}
	return levels
}

// varyingFactors returns the factors with several levels in the session.
func varyingFactors(s Side) []string {
	firstLevel := map[string]string{}
	varying := map[string]bool{}
	add := func(factor, level string) {
		first, seen := firstLevel[factor]
		if !seen {
			firstLevel[factor] = level
		} else if level != first {
			varying[factor] = true
		}
	}
	// Cells that lack a setting or variable of other cells still have a level of it: "default" or "unset".
	lookedUp := []string{armFactor}
	for i := range s.Cells {
		c := &s.Cells[i]
		for _, section := range workload.Sections {
			for key := range *section.SettingsOf(&c.Case.Case) {
				lookedUp = append(lookedUp, section.Name+"."+key)
			}
		}
		lookedUp = slices.AppendSeq(lookedUp, maps.Keys(c.Env))
	}
	for i := range s.Cells {
		c := &s.Cells[i]
		for factor, level := range caseFactors(c) {
			add(factor, level)
		}
		for _, word := range strings.Fields(s.Names[c.Key]) {
			if factor, level, ok := strings.Cut(word, "="); ok {
				add(factor, level)
			}
		}
		for _, factor := range lookedUp {
			if level, ok := s.levelOf(c, factor); ok {
				add(factor, level)
			}
		}
	}
	return slices.Sorted(maps.Keys(varying))
}

// armFactors returns the factors in which the arms differ on purpose. These are the words in the cells' names of which no two
// arms share a level.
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
		armAt := map[string]string{} // by level
		shared := false
		for i := range s.Cells {
			c := &s.Cells[i]
			level := cells.LevelInName(s.nameOf(c), factor)
			if arm, seen := armAt[level]; seen && arm != c.Arm {
				shared = true
			}
			armAt[level] = c.Arm
		}
		if !shared {
			differing = append(differing, factor)
		}
	}
	return differing
}

// otherFactors returns the properties of the case that differ between the matched cells, besides the compared factor.
func otherFactors(matched []Matched, compared string) []string {
	differing := map[string]bool{}
	for _, m := range matched {
		head := caseFactors(m.Head)
		for factor, level := range caseFactors(m.Base) {
			if factor != compared && head[factor] != level {
				differing[factor] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(differing))
}
