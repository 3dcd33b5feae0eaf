package stat

import (
	"cmp"
	"math"
	"slices"
)

// Median returns the middle value, or the mean of the two middle values. It is NaN if xs is empty.
func Median(xs []float64) float64 { return Percentile(xs, 50) }

// UpperMedian returns the middle value, or the higher of the two middle values. Unlike Median it is always one of xs, as an MTU or a
// count must be. xs must not be empty.
func UpperMedian[T cmp.Ordered](xs []T) T { return slices.Sorted(slices.Values(xs))[len(xs)/2] }

// Percentile returns the p-th percentile of xs. p is a whole number from 0 to 100, so that a share
// such as 0.8 does not compile. It interpolates linearly between values, as R and NumPy do by
// default. The result is NaN if xs is empty or p is out of range.
//
// Source: definition 7 of Hyndman and Fan, Sample Quantiles in Statistical Packages, The American
// Statistician 50 (1996).
func Percentile(xs []float64, p int) float64 { return quantileSorted(sorted(xs), p) }

// Spread returns the 90th percentile divided by the 10th, which is 1 when all values are equal. It
// is NaN with fewer than two values, and if the 10th percentile is 0 or negative.
func Spread(xs []float64) float64 {
	values := sorted(xs)
	p10 := quantileSorted(values, 10)
	if len(values) < 2 || p10 <= 0 || math.IsNaN(p10) {
		return math.NaN()
	}
	return quantileSorted(values, 90) / p10
}

// medianSorted is Median for values that are in ascending order and contain no NaN.
func medianSorted(values []float64) float64 { return quantileSorted(values, 50) }

// quantileSorted is Percentile for values that are in ascending order and contain no NaN.
func quantileSorted(values []float64, percent int) float64 {
	if len(values) == 0 || percent < 0 || percent > 100 {
		return math.NaN()
	}
	position := float64(percent) / 100 * float64(len(values)-1)
	i := int(position)
	fraction := position - float64(i)
	if fraction <= 0 {
		return values[i]
	}
	below, above := values[i], values[i+1]
	if below == above { // also when both are infinite
		return below
	}
	return below*(1-fraction) + above*fraction
}

// sorted returns a copy of xs in ascending order, without the NaNs.
func sorted(xs []float64) []float64 {
	s := slices.DeleteFunc(slices.Clone(xs), math.IsNaN)
	slices.Sort(s)
	return s
}

// MedianInterval returns the median of xs and a two-sided, distribution-free confidence interval
// for the population median. level is the confidence level, from 0 to 1.
//
// The interval runs from the k-th smallest to the k-th largest value, for the largest k whose
// coverage reaches level.
//
// If there are too few values to reach level (fewer than 6 at 0.95), ok is false and the interval
// is the full range of xs, with its actual Coverage. With a single value the interval is NaN. With
// no values the median is NaN too.
//
// Source: the inverted sign test, with coverage 1 - 2 P(Bin(n, 1/2) < k); David and Nagaraja, Order
// Statistics, 3rd edition, section 7.1.
func MedianInterval(xs []float64, level float64) (median float64, iv Interval, ok bool) {
	values := sorted(xs)
	n := len(values)
	median = medianSorted(values)
	if n < 2 {
		return median, noInterval(), false
	}
	k := 1
	for k < n/2 && medianCoverage(k+1, n) >= level { // stop at the middle, where the bounds would meet
		k++
	}
	iv = intervalAtRank(values, k, medianCoverage(k, n))
	return median, iv, iv.Coverage >= level
}

// medianCoverage returns the probability that the population median lies between the k-th smallest
// and the k-th largest of n values. Each value is below the median with probability 1/2, and the
// interval misses if fewer than k values are on one of the two sides.
func medianCoverage(k, n int) float64 {
	missOnOneSide := BinomialCDF(k-1, n, 0.5)
	return max(0, 1-2*missOnOneSide)
}

// Positive reports whether v is positive and finite, and so usable in a ratio. It is false for NaN, which marks a missing value.
func Positive(v float64) bool { return v > 0 && !math.IsInf(v, 0) }
