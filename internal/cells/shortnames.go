package cells

import (
	"slices"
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
