package settings

import (
	"slices"
	"strings"
)

// Nearest returns the candidate that word most likely misspells, for "did you mean" suggestions. It returns "" if no
// candidate is similar enough.
//
// It allows one edit per three characters of word, and at least one edit. Case is ignored, and '-' equals '_'. Ties go to
// the candidate that sorts first.
func Nearest(word string, candidates []string) string {
	const charsPerEdit = 3
	word = normalise(word)
	maxEdits := max(1, len(word)/charsPerEdit)
	best, bestDistance := "", maxEdits+1
	for _, c := range slices.Sorted(slices.Values(candidates)) {
		if d := editDistance(word, normalise(c), bestDistance); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}

func normalise(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }

// editDistance returns the number of byte insertions, deletions, substitutions and adjacent transpositions that turn a into
// b (the optimal string alignment distance), capped at limit.
func editDistance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	// row[j] is the distance between a[:i] and b[:j]. prev and prevPrev are the rows for i-1 and i-2.
	var prevPrev, prev []int
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		prevPrev, prev, row = prev, row, make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			d := prev[j-1]
			if a[i-1] != b[j-1] {
				d++ // substitution
			}
			d = min(d, prev[j]+1, row[j-1]+1) // deletion, insertion
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, prevPrev[j-2]+1) // transposition
			}
			row[j] = d
		}
	}
	return min(row[len(b)], limit)
}
