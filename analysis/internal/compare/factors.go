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

// ArmFactor is the factor whose levels are the arms of an A/B session, which are the builds or
// settings that the session alternates between.
const ArmFactor = "arm"

// notInName is what cells.LevelInName returns for a factor that the name lacks.
const notInName = "-"

// levelOf returns c's level of a factor, and whether c has such a factor. The factor is the first of
// these that applies:
//   - ArmFactor
//   - a factor in the cell's name, such as preset
//   - a setting, as broker.KEY, client.KEY, transport.KEY or system.KEY
//   - a property of the benchmark case, such as payload
//   - an environment variable, in capital letters
func (s Side) levelOf(c *cells.Cell, factor string) (level string, ok bool) {
	if factor == ArmFactor {
		return c.Arm, c.Arm != ""
	}
	if level := cells.LevelInName(s.Names[c.Key], factor); level != notInName {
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
	if isEnvVar := factor == strings.ToUpper(factor); isEnvVar {
		return cmp.Or(c.Env[factor], "unset"), true
	}
	return "", false
}

// caseFactors returns the properties of c's case as a map from factor to level. It goes through JSON
// because the JSON names of the properties match the command-line flags that users know.
func caseFactors(c *cells.Cell) map[string]string {
	encoded, err := json.Marshal(c.Case.Case)
	if err != nil {
		return nil // unreachable: a case holds only numbers and strings
	}
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(encoded, &fields); err != nil {
		return nil // unreachable: a case is encoded as an object
	}
	levels := map[string]string{"rate": "none", "group_size": "1", "partitions": "1", "keys": "0"} // what the JSON omits
	levels["payload_file"] = cmp.Or(c.Case.PayloadFile.String(), "none")                           // its path is no property of the case
	levels["payload_random"], levels["payload_pool"], levels["mix_per_message"] = "1", "0", "false"
	levels["fault"] = "none"
	for name, value := range fields {
		isSettings := bytes.HasPrefix(value, []byte("{")) // each setting is a factor of its own
		if !isSettings {
			levels[name] = strings.Trim(string(value), `"`)
		}
	}
	return levels
}

// varyingFactors returns the sorted names of the factors that have more than one level in the session.
func varyingFactors(s Side) []string {
	// A cell that lacks another cell's setting or variable still has a level: "default" or "unset".
	sessionFactors := append(settingsAndEnvVars(s.Cells), ArmFactor)
	seen := levelSets{}
	for i := range s.Cells {
		c := &s.Cells[i]
		for factor, level := range caseFactors(c) {
			seen.add(factor, level)
		}
		for _, word := range strings.Fields(s.Names[c.Key]) {
			if factor, level, ok := strings.Cut(word, "="); ok {
				seen.add(factor, level)
			}
		}
		for _, factor := range sessionFactors {
			if level, ok := s.levelOf(c, factor); ok {
				seen.add(factor, level)
			}
		}
	}
	return seen.varying()
}

// settingsAndEnvVars returns the factor of every setting and environment variable that any cell sets.
// A factor may be listed more than once.
func settingsAndEnvVars(all []cells.Cell) []string {
	var factors []string
	for i := range all {
		c := &all[i]
		for _, section := range workload.Sections {
			for key := range *section.SettingsOf(&c.Case.Case) {
				factors = append(factors, section.Name+"."+key)
			}
		}
		factors = slices.AppendSeq(factors, maps.Keys(c.Env))
	}
	return factors
}

// levelSets holds the distinct levels of each factor.
type levelSets map[string][]string

func (sets levelSets) add(factor, level string) {
	if !slices.Contains(sets[factor], level) {
		sets[factor] = append(sets[factor], level)
	}
}

// varying returns the sorted factors that have more than one level.
func (sets levelSets) varying() []string {
	var factors []string
	for factor, levels := range sets {
		if len(levels) > 1 {
			factors = append(factors, factor)
		}
	}
	slices.Sort(factors)
	return factors
}

// factorsThatDefineArms returns the factors in the cells' names in which the arms differ by design.
// For example, if base always has preset=a and head always has preset=b, preset is such a factor.
func factorsThatDefineArms(s Side) []string {
	named := map[string]bool{}
	for i := range s.Cells {
		for _, word := range strings.Fields(s.nameOf(&s.Cells[i])) {
			factor, _, _ := strings.Cut(word, "=")
			named[factor] = true
		}
	}
	var factors []string
	for factor := range named {
		if !armsShareLevel(s, factor) {
			factors = append(factors, factor)
		}
	}
	return factors
}

// armsShareLevel reports whether some level of the factor occurs in more than one arm.
func armsShareLevel(s Side, factor string) bool {
	armByLevel := map[string]string{}
	for i := range s.Cells {
		c := &s.Cells[i]
		level := cells.LevelInName(s.nameOf(c), factor)
		if arm, seen := armByLevel[level]; seen && arm != c.Arm {
			return true
		}
		armByLevel[level] = c.Arm
	}
	return false
}

// confoundingFactors returns the case properties, other than comparedFactor, that differ between base
// and head in any match. One of them may be the real cause of a difference in the results.
func confoundingFactors(matched []Matched, comparedFactor string) []string {
	differing := map[string]bool{}
	for _, m := range matched {
		headLevels := caseFactors(m.Head)
		for factor, baseLevel := range caseFactors(m.Base) {
			if factor != comparedFactor && headLevels[factor] != baseLevel {
				differing[factor] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(differing))
}
