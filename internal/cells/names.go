package cells

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/workload"
)

// longName is the length above which ShortNames also removes default values.
const longName = 45

// ShortNames shortens the names of cells (the rows of a results table) by factoring out the words that all names share. For
// example, "payload=256 fanout=1" and "payload=256 fanout=10" become "fanout=1" and "fanout=10", and shared is
// "payload=256". If all names are equal, they are returned unchanged.
//
// If any name is still long, ShortNames also removes the parameters that have their default value, unless doing so would
// make two different names equal.
func ShortNames(names []string) (short []string, shared string) {
	differ := slices.ContainsFunc(names, func(name string) bool { return name != names[0] })
	if !differ {
		return names, ""
	}
	sharedWords := strings.Fields(names[0])
	for _, name := range names {
		words := strings.Fields(name)
		sharedWords = slices.DeleteFunc(sharedWords, func(w string) bool { return !slices.Contains(words, w) })
	}
	for _, name := range names {
		short = append(short, withoutWords(name, func(w string) bool { return slices.Contains(sharedWords, w) }))
	}
	if slices.ContainsFunc(short, func(name string) bool { return len(name) > longName }) {
		var shorter []string
		for _, name := range short {
			shorter = append(shorter, withoutWords(name, isDefault))
		}
		if countDistinct(shorter) == countDistinct(short) {
			short = shorter
		}
	}
	return short, strings.Join(sharedWords, " ")
}

// withoutWords returns name without the words for which remove is true, or "(defaults)" if no word remains.
func withoutWords(name string, remove func(word string) bool) string {
	words := slices.DeleteFunc(strings.Fields(name), remove)
	return cmp.Or(strings.Join(words, " "), "(defaults)")
}

// isDefault reports whether a word such as "fanout=1" sets a parameter to its default value. The "system" parameter never
// counts as a default, so that a comparison of messaging systems names every system.
func isDefault(word string) bool {
	name, level, ok := strings.Cut(word, "=")
	if !ok || name == "system" {
		return false
	}
	defaults := workload.NewCase()
	return slices.ContainsFunc(workload.Factors, func(f workload.Factor) bool {
		return f.Name == name && f.Default(&defaults) == level
	})
}

func countDistinct(names []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(names))))
}

// Qualify extends name with anything that sets the cell apart from a normal measurement. It prepends "probe=KIND" if a probe
// (a minimal stand-in for the broker) was measured. It appends "perturbed=..." if instruments such as a profiler slowed the
// runs down.
func (c *Cell) Qualify(name string) string {
	isProbe := c.Kind != "" && c.Kind != "case"
	if isProbe && !strings.Contains(name, "probe=") {
		name = "probe=" + c.Kind + " " + name
	}
	if len(c.Perturbed) > 0 {
		name += " perturbed=" + strings.ReplaceAll(strings.Join(c.Perturbed, "+"), " ", "_")
	}
	return name
}
