package cells

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file puts marks into words. A Mark is a quality problem of a Cell, which is one row of a
// results table.

// QuotabilitySummary returns a sentence that says how many cells may be quoted in a publication, and why the
// others may not. For example:
//
//	4 of 7 cells may not be quoted: too few trials, failed trials (2)
//
// Cells that deliberately overload the system are ignored. The list must not be empty.
func QuotabilitySummary(list []Cell) string {
	judged := slices.DeleteFunc(slices.Clone(list), isOverload)
	if len(judged) == 0 {
		return "Overload on purpose: this shows what happens beyond the limit, not how fast the broker is"
	}
	rejected := 0
	cellsWith := map[Mark]int{} // number of rejected cells per mark
	for i := range judged {
		c := &judged[i]
		if c.Publishable {
			continue
		}
		rejected++
		for _, m := range c.Marks {
			cellsWith[m]++
		}
	}
	switch {
	case len(judged) == 1 && rejected == 0:
		return "The figure may be quoted"
	case len(judged) == 1:
		return "The figure may not be quoted: " + WordsOf(mostFrequentFirst(cellsWith))
	case rejected == 0:
		return fmt.Sprintf("All %d cells may be quoted", len(judged))
	}
	reasons := rejectionReasons(cellsWith, rejected)
	return fmt.Sprintf("%d of %d cells may not be quoted: %s", rejected, len(judged), reasons)
}

func isOverload(c Cell) bool { return c.Case.Overload }

// rejectionReasons spells out the marks, most frequent first. A mark is followed by its count unless
// every rejected cell has it.
func rejectionReasons(cellsWith map[Mark]int, rejected int) string {
	var reasons []string
	for _, m := range mostFrequentFirst(cellsWith) {
		reason := m.Words()
		if cellsWith[m] < rejected {
			reason += fmt.Sprintf(" (%d)", cellsWith[m])
		}
		reasons = append(reasons, reason)
	}
	return strings.Join(reasons, ", ")
}

// mostFrequentFirst returns the keys of counts by falling count, and alphabetically within a count.
func mostFrequentFirst[K ~string](counts map[K]int) []K {
	keys := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(keys, func(a, b K) int { return cmp.Compare(counts[b], counts[a]) })
	return keys
}

// WordsOf spells out several marks, as "too few trials, failed trials".
func WordsOf(marks []Mark) string {
	var words []string
	for _, m := range marks {
		words = append(words, m.Words())
	}
	return strings.Join(words, ", ")
}

// Words spells out a mark for readers who do not know the short labels: "n<5" becomes "too few trials".
// A mark without a longer form is returned as it is.
func (m Mark) Words() string {
	if words, ok := markWords[m]; ok {
		return words
	}
	return string(m)
}

var markWords = map[Mark]string{
	MarkFew:        "too few trials",
	MarkInvalid:    "invalid trials",
	MarkFailed:     "failed trials",
	MarkNoisy:      "other programs used the machine",
	MarkSpread:     "the trials differ too much",
	MarkMissing:    "some trials lack the figure",
	MarkUndersized: "runs were too short",
	MarkPerturbed:  "profiling slowed the runs down",
	MarkBuild:      "the build is not optimized",
}

// JoinMarks joins the short forms of the marks, such as "n<5" and "noisy", with separator.
func JoinMarks(marks []Mark, separator string) string {
	var words []string
	for _, m := range marks {
		words = append(words, string(m))
	}
	return strings.Join(words, separator)
}

// verdictText formats the "publishable" column of the cell's row, as "yes" or "no: noisy". Caveats,
// which do not forbid publishing, follow in parentheses: "yes (dirty)". The common caveats are
// omitted, because they are printed once above the table.
func (c *Cell) verdictText(common []Mark) string {
	text := "yes"
	if !c.Publishable {
		text = "no: " + JoinMarks(c.Marks, " ")
	}
	if caveats := JoinMarks(c.ownCaveats(common), " "); caveats != "" {
		text += " (" + caveats + ")"
	}
	return text
}

// ownCaveats returns the caveats of the cell, except for the common ones.
func (c *Cell) ownCaveats(common []Mark) []Mark {
	isCommon := func(m Mark) bool { return slices.Contains(common, m) }
	return slices.DeleteFunc(slices.Clone(c.Caveats), isCommon)
}
