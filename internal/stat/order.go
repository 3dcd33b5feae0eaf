package stat

import (
	"math"
	"slices"
)

// Median returns the middle value, or the mean of the two middle values. It is NaN if there are none.
func Median(xs []float64) float64 { return Quantile(xs, 50) }

// Quantile returns the p-th percentile, with p from 0 to 100. Between two values it interpolates, as R and NumPy do by
// default. It is NaN if there are no values or p is outside 0 to 100.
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
	Coverage  float64 // how often such intervals hold the truth, 0 to 1; can differ from the level that was asked for
}

// MedianInterval returns the median of xs and a two-sided confidence interval at level (0 to 1) for the median of the
// distribution behind xs. It assumes nothing about that distribution.
//
// The interval goes from the k-th smallest to the k-th largest value, with the largest k whose coverage reaches the
// level. Ok is false if there are too few values for the level: fewer than 6 at 0.95. The interval is then the whole
// range, with the Coverage that the range has. With a single value the interval is NaN. Without any value the median is
// NaN too.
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
	for k+1 <= n/2 && coverage(k+1) >= level { // up to the middle, where the ends would meet
		k++
	}
	iv = Interval{Low: s[k-1], High: s[n-k], Coverage: coverage(k)}
	return quantileSorted(s, 50), iv, iv.Coverage >= level
}

// quantileSorted is Quantile for values that are in ascending order and contain no NaN.
func quantileSorted(s []float64, p float64) float64 {
	if len(s) == 0 || !(p >= 0 && p <= 100) { // true for a p of NaN too
		return math.NaN()
	}
	position := p / 100 * float64(len(s)-1)
	i := int(position)
	part := position - float64(i)
	if part <= 0 || s[i] == s[i+1] { // interpolating between two equal infinities would give NaN
		return s[i]
	}
	return s[i]*(1-part) + s[i+1]*part
}

// sorted returns a copy of xs in ascending order, without the NaNs.
func sorted(xs []float64) []float64 {
	s := slices.DeleteFunc(slices.Clone(xs), math.IsNaN)
	slices.Sort(s)
	return s
}

// noInterval returns the interval for too few values.
func noInterval() Interval { return Interval{math.NaN(), math.NaN(), math.NaN()} }
