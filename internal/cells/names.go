package cells

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/workload"
)

// ShortNames shortens the names of cells, such as "payload=256 fanout=10". It removes the words that all names share, and
// returns these words too. If a name is still long, it also removes factors at their default, unless two names would become
// equal. If all names are equal, they stay whole.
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
	if slices.ContainsFunc(short, func(name string) bool { return len(name) > 45 }) {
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

// withoutWords removes words from a name. It returns "(defaults)" if none is left.
func withoutWords(name string, remove func(word string) bool) string {
	words := slices.DeleteFunc(strings.Fields(name), remove)
	return cmp.Or(strings.Join(words, " "), "(defaults)")
}

// isDefault reports whether a word such as fanout=1 has a factor at its default. The system never counts as a default, so that
// a comparison of systems names each of them.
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

// Qualify adds to a name of the cell that a probe was measured, and which instruments, such as a profiler, slowed the trials down.
func (c *Cell) Qualify(name string) string {
	isProbe := c.Kind != "" && c.Kind != "case" // a minimal stand-in for the broker was measured
	if isProbe && !strings.Contains(name, "probe=") {
		name = "probe=" + c.Kind + " " + name
	}
	if len(c.Perturbed) > 0 {
		name += " perturbed=" + strings.ReplaceAll(strings.Join(c.Perturbed, "+"), " ", "_")
	}
	return name
}
