package bycase

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
)

// longNameLen is the length above which ShortNames also removes default values.
const longNameLen = 45

// ShortNames shortens the row names of a results table by factoring out the words that all names
// share. For example, "payload=256 fanout=1" and "payload=256 fanout=10" become "fanout=1" and
// "fanout=10", and shared is "payload=256". If all names are equal, they are returned unchanged.
//
// If any name is still long, ShortNames also removes the parameters that have their default value,
// unless doing so would make two different names equal.
func ShortNames(names []string) (short []string, shared string) {
	if countDistinct(names) <= 1 {
		return names, ""
	}
	common, own := casekey.Split(parseAll(names)...)
	short = namesOf(own, func(k casekey.Key) casekey.Key { return k })
	if slices.ContainsFunc(short, func(name string) bool { return len(name) > longNameLen }) {
		if shorter := namesOf(own, withoutDefaults); countDistinct(shorter) == countDistinct(short) {
			short = shorter
		}
	}
	return short, common.String()
}

func parseAll(names []string) (keys []casekey.Key) {
	for _, name := range names {
		keys = append(keys, casekey.ParseKey(name))
	}
	return keys
}

// AllDefaults is the name of a case of which nothing remains to be said.
const AllDefaults = "(defaults)"

func namesOf(keys []casekey.Key, shorten func(casekey.Key) casekey.Key) (names []string) {
	for _, k := range keys {
		names = append(names, cmp.Or(shorten(k).String(), AllDefaults))
	}
	return names
}

// ShortName prints k without the parameters that have their default value.
func ShortName(k casekey.Key) string { return cmp.Or(withoutDefaults(k).String(), AllDefaults) }

// withoutDefaults drops terms such as "fanout=1". The "system" parameter never counts as a default, so that a
// comparison of messaging systems names every system.
func withoutDefaults(k casekey.Key) casekey.Key {
	defaults := workload.NewCase()
	return k.Except(func(t casekey.Term) bool {
		parameter := workload.FindFactor(t.Factor)
		return parameter != nil && !t.Bare && t.Factor != "system" && parameter.Default(&defaults) == t.Level
	})
}

func countDistinct(names []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(names))))
}

// Qualify extends name with anything that sets the case apart from a normal measurement:
//
//   - the prefix "probe=KIND" if a probe, a minimal stand-in, was measured instead of the broker;
//   - the suffix "perturbed=A+B" if instruments A and B, such as profilers, slowed the runs down.
func (c *MeasuredCase) Qualify(name string) string {
	qualified := name
	isProbe := c.Kind != "" && c.Kind != "case" // "case" is the kind of a real broker
	if isProbe && casekey.ParseKey(name).Level(workload.ProbeWord) == "" {
		qualified = "probe=" + c.Kind + " " + name
	}
	if len(c.Perturbed) > 0 {
		instruments := strings.Join(c.Perturbed, "+")
		qualified += " perturbed=" + strings.ReplaceAll(instruments, " ", "_") // keep it one word
	}
	return qualified
}

// System names what the case measured. A probe must never pass for Felix, which is the system of its case.
func (c *MeasuredCase) System() string {
	if c.Case.Probe != workload.ProbeNone {
		return "probe " + c.Case.Probe.String()
	}
	return c.Case.System.String()
}

// UsesQUIC reports whether the version of quic-go has a part in the figures.
func (c *MeasuredCase) UsesQUIC() bool { return c.Case.System == workload.SystemFelix }

// Levels returns the level of every factor of the case: first all of workload.Factors, with "" for those that
// are not set; then what only the key knows, which are run sizes and the factors of newer releases; then the settings.
func (c *MeasuredCase) Levels() casekey.Key {
	var parameters casekey.Key
	for i := range workload.Factors {
		f := &workload.Factors[i]
		parameters = append(parameters, casekey.Term{Factor: f.Name, Level: f.Level(&c.Case.Case)})
	}
	var settings casekey.Key
	for _, section := range workload.Sections {
		for _, t := range casekey.KeyOf(*section.SettingsOf(&c.Case.Case)) {
			settings = settings.With(section.Name+"."+t.Factor, t.Level)
		}
	}
	others := casekey.ParseKey(c.Key).Without(casekey.FactorsOf(parameters, settings)...)
	return slices.Concat(parameters, others.Except(func(t casekey.Term) bool { return t.Bare }), settings)
}

// DefaultLevel is what every report calls the level of a factor, setting or variable that nobody has set.
const DefaultLevel = "default"

// LevelIfUnset returns the level of a setting or environment variable in the cases that do not set it, and "" for any
// other factor.
func LevelIfUnset(factor string) string {
	isVariable := factor == strings.ToUpper(factor) || strings.HasPrefix(factor, workload.VariablePrefix)
	if section, _ := workload.SettingFactor(factor); section != nil || isVariable {
		return DefaultLevel
	}
	return ""
}

// SortByKeys sorts cases, the rows of a results table, into the order in which keys lists their
// MeasuredCase.Key. Benchmarks run in random order, so callers pass the keys of the plan to restore the
// planned order.
//
// Cases that are not listed come last. Ties are broken by the workload parameters, and the sort is
// stable.
func SortByKeys(cases []MeasuredCase, keys []string) {
	firstIndex := make(map[string]int, len(keys))
	for i, key := range keys {
		if _, duplicate := firstIndex[key]; !duplicate {
			firstIndex[key] = i
		}
	}
	position := func(key string) int {
		if i, listed := firstIndex[key]; listed {
			return i
		}
		return len(keys)
	}
	slices.SortStableFunc(cases, func(a, b MeasuredCase) int {
		if order := cmp.Compare(position(a.Key), position(b.Key)); order != 0 {
			return order
		}
		return compareParameters(&a, &b)
	})
}

// compareParameters orders two cases by the first workload parameter in which they differ. If they
// differ in none, it orders them by their side of an A/B comparison.
func compareParameters(a, b *MeasuredCase) int {
	workloadA, workloadB := &a.Case.Case, &b.Case.Case
	for i := range workload.Factors {
		parameter := &workload.Factors[i]
		order := compareValues(parameter.Level(workloadA), parameter.Level(workloadB))
		if order != 0 {
			return order
		}
	}
	return cmp.Compare(a.Arm, b.Arm)
}

// compareValues sorts numbers numerically, so "64" comes before "256". Other values follow the
// numbers, in alphabetical order.
func compareValues(a, b string) int {
	if order := cmp.Compare(numberOrInfinity(a), numberOrInfinity(b)); order != 0 {
		return order
	}
	return cmp.Compare(a, b)
}

func numberOrInfinity(value string) float64 {
	number, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return math.Inf(1)
	}
	return number
}
