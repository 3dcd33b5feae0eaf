package stat

import (
	"math"
	"slices"
)

// FewestTrials is the number of trials that any 95 % interval needs. Fewer say too little of their scatter.
const FewestTrials = 5

// Ranks can say no more of n values than that all lie on one side of the centre, which has the chance 2^(1-n): 6.25 % for five.
// How far away they lie says more. If the density does not rise with the distance from the centre, and the furthest value is at
// the distance d, each other one is within r of it with a chance of at most r/d. So all lie on one side, and within a range of r,
// with a chance of at most (r/2d)^(n-1). Uniform values reach that bound. Whatever the distribution, that of the ranks still holds.

// WidenedRange returns the range of xs, widened just enough to hold their centre at the confidence level: by 5.7 % of itself at
// each end for five values at 0.95. It is for a level that ranks cannot reach, and needs two values.
func WidenedRange(xs []float64, level float64) Interval {
	low, high := slices.Min(xs), slices.Max(xs)
	rangesToFarEnd := math.Pow(1-level, -1/float64(len(xs)-1)) / 2
	margin := (high - low) * max(0, rangesToFarEnd-1)
	return Interval{Low: low - margin, High: high + margin, Coverage: level}
}

// CentreP returns the two-sided p-value of "the differences ds are centred on 0". It is that of SignedRank, unless they are at
// least FewestTrials and all have one sign. Then it is that of WidenedRange, which goes on where ranks end.
func CentreP(ds []float64) float64 {
	if len(ds) >= FewestTrials {
		if low, high := slices.Min(ds), slices.Max(ds); low > 0 || high < 0 {
			furthest := max(high, -low)
			return math.Pow((high-low)/(2*furthest), float64(len(ds)-1))
		}
	}
	return SignedRank(ds, 0).TwoSided
}

// MedianOfTrials is MedianInterval at Confidence, but FewestTrials are enough. The lower bound of positive values stays positive.
func MedianOfTrials(xs []float64) (median float64, iv Interval) {
	values := sorted(xs)
	median, iv, enough := MedianInterval(values, Confidence)
	if enough || len(values) < FewestTrials {
		return median, iv
	}
	iv = WidenedRange(values, Confidence)
	if least := values[0]; least >= 0 {
		iv.Low = max(iv.Low, least/2) // only a wild trial at the other end widens it so far
	}
	return median, iv
}
