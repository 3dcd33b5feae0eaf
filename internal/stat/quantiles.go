package stat

import (
	"math"
	"slices"
)

// Median returns the middle value, or the mean of the two middle values. It is NaN if xs is empty.
func Median(xs []float64) float64 { return Quantile(xs, 50) }

// Quantile returns the p-th percentile of xs, with p from 0 to 100. It interpolates linearly between values, as R and NumPy
// do by default. The result is NaN if xs is empty or p is out of range.
//
// Source: definition 7 of Hyndman and Fan, Sample Quantiles in Statistical Packages, The American Statistician 50
// (1996).
func Quantile(xs []float64, p float64) float64 { return quantileSorted(sorted(xs), p) }

// Spread returns the 90th percentile divided by the 10th, which is 1 when all values are equal. It is NaN with fewer
// than two values, and if the 10th percentile is 0 or negative.
func Spread(xs []float64) float64 {
	s := sorted(xs)
	low := quantileSorted(s, 10)
	if len(s) < 2 || !(low > 0) { // low can be NaN
		return math.NaN()
	}
	return quantileSorted(s, 90) / low
}

// Interval is a confidence interval. All three fields are NaN if there are too few values for an interval.
type Interval struct {
	Low, High float64
	Coverage  float64 // actual confidence level, 0 to 1; can differ from the requested level
}

// MedianInterval returns the median of xs and a two-sided, distribution-free confidence interval for the population median.
// level is the confidence level, from 0 to 1.
//
// The interval runs from the k-th smallest to the k-th largest value, for the largest k whose coverage reaches level.
//
// If there are too few values to reach level (fewer than 6 at 0.95), ok is false and the interval is the full range of xs,
// with its actual Coverage. With a single value the interval is NaN. With no values the median is NaN too.
//
// Source: the inverted sign test, with coverage 1 - 2 P(Bin(n, 1/2) < k); David and Nagaraja, Order Statistics, 3rd
// edition, section 7.1.
func MedianInterval(xs []float64, level float64) (median float64, iv Interval, ok bool) {
	s := sorted(xs)
	n := len(s)
	if n < 2 {
		return quantileSorted(s, 50), noInterval(), false
	}
	coverage := func(k int) float64 { return max(0, 1-2*BinomialCDF(k-1, n, 0.5)) }
	k := 1
	for k+1 <= n/2 && coverage(k+1) >= level { // stop at the middle, where the bounds would meet
		k++
	}
	iv = Interval{Low: s[k-1], High: s[n-k], Coverage: coverage(k)}
	return quantileSorted(s, 50), iv, iv.Coverage >= level
}

// quantileSorted is Quantile for values that are in ascending order and contain no NaN.
func quantileSorted(s []float64, p float64) float64 {
	validP := p >= 0 && p <= 100 // false for NaN
	if len(s) == 0 || !validP {
		return math.NaN()
	}
	position := p / 100 * float64(len(s)-1)
	i := int(position)
	fraction := position - float64(i)
	if fraction <= 0 || s[i] == s[i+1] { // interpolating between two equal infinities would give NaN
		return s[i]
	}
	return s[i]*(1-fraction) + s[i+1]*fraction
}

// sorted returns a copy of xs in ascending order, without the NaNs.
func sorted(xs []float64) []float64 {
	s := slices.DeleteFunc(slices.Clone(xs), math.IsNaN)
	slices.Sort(s)
	return s
}

// noInterval returns the all-NaN Interval.
func noInterval() Interval { return Interval{math.NaN(), math.NaN(), math.NaN()} }
