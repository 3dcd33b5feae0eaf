package cells

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/workload"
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
	sharedWords := wordsInAll(names)
	isShared := func(word string) bool { return slices.Contains(sharedWords, word) }
	short = eachWithoutWords(names, isShared)

	if slices.ContainsFunc(short, isLongName) {
		shorter := eachWithoutWords(short, isDefault)
		if countDistinct(shorter) == countDistinct(short) {
			short = shorter
		}
	}
	return short, strings.Join(sharedWords, " ")
}

func isLongName(name string) bool { return len(name) > longNameLen }

// wordsInAll returns the words that occur in every name, in the order of the first name.
func wordsInAll(names []string) []string {
	common := strings.Fields(names[0])
	for _, name := range names[1:] {
		words := strings.Fields(name)
		common = slices.DeleteFunc(common, func(word string) bool { return !slices.Contains(words, word) })
	}
	return common
}

func eachWithoutWords(names []string, remove func(word string) bool) []string {
	out := make([]string, len(names))
	for i, name := range names {
		out[i] = withoutWords(name, remove)
	}
	return out
}

// withoutWords returns name without the words for which remove is true, or "(defaults)" if no word remains.
func withoutWords(name string, remove func(word string) bool) string {
	words := slices.DeleteFunc(strings.Fields(name), remove)
	if len(words) == 0 {
		return "(defaults)"
	}
	return strings.Join(words, " ")
}

// isDefault reports whether a word such as "fanout=1" sets a parameter to its default value. The
// "system" parameter never counts as a default, so that a comparison of messaging systems names
// every system.
func isDefault(word string) bool {
	name, value, ok := strings.Cut(word, "=")
	if !ok || name == "system" {
		return false
	}
	defaults := workload.NewCase()
	return slices.ContainsFunc(workload.Factors, func(parameter workload.Factor) bool {
		return parameter.Name == name && parameter.Default(&defaults) == value
	})
}

func countDistinct(names []string) int {
	distinct := map[string]bool{}
	for _, name := range names {
		distinct[name] = true
	}
	return len(distinct)
}

// Qualify extends name with anything that sets the cell apart from a normal measurement:
//
//   - the prefix "probe=KIND" if a probe, a minimal stand-in, was measured instead of the broker;
//   - the suffix "perturbed=A+B" if instruments A and B, such as profilers, slowed the runs down.
func (c *Cell) Qualify(name string) string {
	qualified := name
	isProbe := c.Kind != "" && c.Kind != "case" // "case" is the kind of a real broker
	if isProbe && !strings.Contains(name, "probe=") {
		qualified = "probe=" + c.Kind + " " + name
	}
	if len(c.Perturbed) > 0 {
		instruments := strings.Join(c.Perturbed, "+")
		qualified += " perturbed=" + strings.ReplaceAll(instruments, " ", "_") // keep it one word
	}
	return qualified
}

// LevelInName returns the level of a factor in a name such as "payload=256 fanout=10", or "-" if the
// factor is absent.
func LevelInName(name, factorName string) string {
	for _, word := range strings.Fields(name) {
		if level, ok := strings.CutPrefix(word, factorName+"="); ok {
			return level
		}
	}
	return NoLevel
}

// NoLevel is the level of a factor that is not set or does not apply.
const NoLevel = "-"

// WithoutDefaults returns name without the parameters that have their default value, or "(defaults)"
// if no word remains.
func WithoutDefaults(name string) string { return withoutWords(name, isDefault) }

// SortByKeys sorts cells, the rows of a results table, into the order in which keys lists their
// Cell.Key. Benchmarks run in random order, so callers pass the keys of the plan to restore the
// planned order.
//
// Cells that are not listed come last. Ties are broken by the workload parameters, and the sort is
// stable.
func SortByKeys(cells []Cell, keys []string) {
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
	slices.SortStableFunc(cells, func(a, b Cell) int {
		if order := cmp.Compare(position(a.Key), position(b.Key)); order != 0 {
			return order
		}
		return compareParameters(&a, &b)
	})
}

// compareParameters orders two cells by the first workload parameter in which they differ. If they
// differ in none, it orders them by their side of an A/B comparison.
func compareParameters(a, b *Cell) int {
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
