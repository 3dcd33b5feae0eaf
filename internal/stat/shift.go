package stat

import (
	"math"
	"slices"
)

// Shift estimates by how much the values of head exceed the values of base, for unpaired samples. The estimate is the
// median of all differences between a head value and a base value (the Hodges-Lehmann estimator). The confidence interval
// contains every shift that a two-sided MannWhitney test does not reject. level is the confidence level, from 0 to 1.
//
// The interval assumes that the two distributions differ only by the shift. Coverage is exact for up to 50 values per
// sample, and a normal approximation for larger samples. With ties, Coverage is a lower bound.
//
// If there are too few values to reach level (for example 3 per sample at 0.95), ok is false and the interval is the full
// range of the differences, with its actual Coverage. With one value per sample the interval is NaN. If a sample is empty,
// the estimate is NaN too. NaNs are ignored. The samples must not contain infinities.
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

// shiftRank returns the largest k for which the interval from the k-th smallest to the k-th largest difference reaches
// level, or 1 if there is no such k. The coverage is 1 - 2 P(U < k), where U is the Mann-Whitney statistic for samples of
// na and nb values.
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
	n := min(na, nb) // U has the same distribution for both samples
	minRankSum, maxU := n*(n+1)/2, na*nb
	counts := choiceSums(ranks, n)[minRankSum:] // indexed by U, which is the rank sum minus minRankSum
	return intervalRankExact(counts[:maxU+1], sumOf(counts), level)
}
