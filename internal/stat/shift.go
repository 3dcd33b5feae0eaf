package stat

import (
	"math"
	"slices"
)

// Shift estimates how far the values of head lie above those of base, for samples that are not paired. It returns a
// confidence interval at level (0 to 1). The estimate is the median of all differences of a value of head and one of
// base. The interval holds every shift that MannWhitney does not reject, two-sided.
//
// The interval assumes that both sides have the same distribution, except for the shift. With ties it covers the shift
// at least as often as Coverage says. Up to 50 values on each side Coverage is exact, beyond that a normal approximation.
//
// Ok is false if there are too few values for the level, such as 3 on each side at 0.95. The interval is then the whole
// range of the differences, with the Coverage that the range has. With one value on each side the interval is NaN, and
// without values on a side the estimate is NaN too. NaNs are left out, and infinities must not occur.
//
// Source: Hollander and Wolfe, Nonparametric Statistical Methods, sections 4.2 and 4.3.
func Shift(base, head []float64, level float64) (estimate float64, iv Interval, ok bool) {
	base, head = sorted(base), sorted(head)
	differences := make([]float64, 0, len(base)*len(head))
	for _, h := range head {
		for _, b := range base {
			differences = append(differences, h-b)
		}
	}
	slices.Sort(differences)
	if len(differences) < 2 {
		return quantileSorted(differences, 50), noInterval(), false
	}
	k, coverage := shiftRank(len(base), len(head), level)
	iv = Interval{Low: differences[k-1], High: differences[len(differences)-k], Coverage: coverage}
	return quantileSorted(differences, 50), iv, coverage >= level
}

// shiftRank returns the k for an interval at level that goes from the k-th smallest to the k-th largest difference. It is
// the largest k with enough coverage, or 1 if no k has that. The coverage is 1 - 2 P(U < k), where U is the statistic of
// MannWhitney.
func shiftRank(na, nb int, level float64) (k int, coverage float64) {
	if na > exactLimit || nb > exactLimit {
		pairs := float64(na) * float64(nb)
		sd := math.Sqrt(pairs * float64(na+nb+1) / 12)
		return intervalRankNormal(pairs/2, sd, level)
	}
	ranks := make([]int, na+nb)
	for i := range ranks {
		ranks[i] = i + 1
	}
	n := min(na, nb)                                                 // U has the same distribution for both sides
	counts := choiceSums(ranks, n)[n*(n+1)/2:]                       // by U, which is the rank sum less the smallest possible one
	return intervalRankExact(counts[:na*nb+1], sumOf(counts), level) // U is at most na*nb
}
