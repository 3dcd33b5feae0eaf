package stat

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Confidence is the confidence level of all intervals.
const Confidence = 0.95

// FewestPairs is the number of pairs that a 95 % interval of their ratio needs.
const FewestPairs = 6

// HodgesLehmannVariance returns the variance that a sample gives the estimate of HodgesLehmann, or adds to that of Shift. It holds
// for normal values. Unlike ranks, it gives a few values an interval at any level, and lets estimates be averaged.
func HodgesLehmannVariance(xs []float64) float64 {
	const relativeToMean = math.Pi / 3
	deviation := StandardDeviation(xs)
	return relativeToMean * deviation * deviation / float64(len(xs))
}

// HodgesLehmann estimates the centre of the paired differences ds as the median of all their
// pairwise averages. The confidence interval contains every shift that a two-sided SignedRank test
// does not reject. level is the confidence level, from 0 to 1.
//
// The interval assumes that the differences come from one symmetric distribution. Coverage is exact
// for up to 50 differences, and a normal approximation for larger samples. With ties, Coverage is a
// lower bound.
//
// If there are too few differences to reach level (fewer than 6 at 0.95), ok is false and the
// interval is the full range of ds, with its actual Coverage. With a single difference the interval
// is NaN. With no differences the estimate is NaN too. NaNs are ignored. The average of opposite
// infinities counts as 0.
//
// Sources: Hodges and Lehmann, Estimates of Location Based on Rank Tests, Annals of Mathematical
// Statistics 34 (1963); for the interval, which is Tukey's, Hollander and Wolfe, section 3.3.
func HodgesLehmann(ds []float64, level float64) (estimate float64, iv Interval, ok bool) {
	xs := sorted(ds)
	n := len(xs)
	if n < 2 {
		return medianSorted(xs), noInterval(), false
	}
	averages := walshAverages(xs)
	k, coverage := walshRank(n, level)
	return averages.median(), averages.interval(k, coverage), coverage >= level
}

// walshAverages returns (xs[i]+xs[j])/2 for all i <= j. xs must be in ascending order.
func walshAverages(xs []float64) pairSums {
	halves := slices.Clone(xs) // a+b can overflow
	for i := range halves {
		halves[i] /= 2
	}
	return pairSums{rows: halves, columns: halves, triangle: true}
}

// walshRank returns the largest k for which the interval from the k-th smallest to the k-th largest
// Walsh average of n differences reaches level, or 1 if there is no such k. The coverage is
// 1 - 2 P(W < k), where W is the statistic of SignedRank.
func walshRank(n int, level float64) (k int, coverage float64) {
	if n > exactLimit {
		return walshRankNormal(n, level)
	}
	subsets := math.Ldexp(1, n) // 2^n
	return intervalRankExact(subsetSums(untiedRanks(n)), subsets, level)
}

// walshRankNormal is walshRank by the normal approximation of W.
func walshRankNormal(n int, level float64) (k int, coverage float64) {
	mean := float64(n) * float64(n+1) / 4
	variance := mean * float64(2*n+1) / 6
	return intervalRankNormal(mean, math.Sqrt(variance), level)
}

// Shift estimates by how much the values of head exceed the values of base, for unpaired samples.
// The estimate is the median of all differences between a head value and a base value (the
// Hodges-Lehmann estimator). The confidence interval contains every shift that a two-sided
// MannWhitney test does not reject. level is the confidence level, from 0 to 1.
//
// The interval assumes that the two distributions differ only by the shift. Coverage is exact for
// up to 50 values per sample, and a normal approximation for larger samples. With ties, Coverage is
// a lower bound.
//
// If there are too few values to reach level (for example 3 per sample at 0.95), ok is false and
// the interval is the full range of the differences, with its actual Coverage. With one value per
// sample the interval is NaN. If a sample is empty, the estimate is NaN too. NaNs are ignored. The
// samples must not contain infinities.
//
// Source: Hollander and Wolfe, Nonparametric Statistical Methods, sections 4.2 and 4.3.
func Shift(base, head []float64, level float64) (estimate float64, iv Interval, ok bool) {
	base, head = sorted(base), sorted(head)
	diffs := pairwiseDifferences(base, head)
	estimate = diffs.median()
	if diffs.len() < 2 {
		return estimate, noInterval(), false
	}
	k, coverage := shiftRank(len(base), len(head), level)
	return estimate, diffs.interval(k, coverage), coverage >= level
}

// pairwiseDifferences returns h - b for every h in head and b in base. Both must be in ascending order.
func pairwiseDifferences(base, head []float64) pairSums {
	negated := make([]float64, len(base))
	for i, b := range base {
		negated[len(base)-1-i] = -b
	}
	return pairSums{rows: head, columns: negated}
}

// shiftRank returns the largest k for which the interval from the k-th smallest to the k-th largest
// difference reaches level, or 1 if there is no such k. The coverage is 1 - 2 P(U < k), where U is
// the Mann-Whitney statistic for samples of na and nb values.
func shiftRank(na, nb int, level float64) (k int, coverage float64) {
	if na > exactLimit || nb > exactLimit {
		pairs := float64(na) * float64(nb)
		mean := pairs / 2
		variance := pairs * float64(na+nb+1) / 12
		return intervalRankNormal(mean, math.Sqrt(variance), level)
	}
	counts := countsOfU(na, nb)
	return intervalRankExact(counts, floats.Sum(counts), level)
}
