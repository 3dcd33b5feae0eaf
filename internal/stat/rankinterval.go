package stat

import "math"

// Interval is a confidence interval. All three fields are NaN if there are too few values for an
// interval.
type Interval struct {
	Low, High float64
	Coverage  float64 // actual confidence level, 0 to 1; can differ from the requested level
}

// noInterval returns the all-NaN Interval.
func noInterval() Interval {
	return Interval{Low: math.NaN(), High: math.NaN(), Coverage: math.NaN()}
}

// intervalAtRank returns the interval from the k-th smallest to the k-th largest of the sorted
// values. A larger k gives a narrower interval with a lower coverage.
func intervalAtRank(values []float64, k int, coverage float64) Interval {
	return Interval{Low: values[k-1], High: values[len(values)-k], Coverage: coverage}
}

// intervalRankExact chooses k for an interval that inverts a rank test. Such an interval has the
// coverage 1 - 2 P(statistic < k). The result is the largest k whose coverage reaches level, or 1
// if there is none.
//
// Under the null hypothesis, counts[s] of total equally likely outcomes have the statistic s.
func intervalRankExact(counts []float64, total, level float64) (k int, coverage float64) {
	coverageOf := func(below float64) float64 { return 1 - 2*below/total }
	middle := len(counts) / 2 // a larger k would put the lower bound above the upper bound
	k = 1
	below := counts[0] // outcomes with a statistic below k
	for k < middle && coverageOf(below+counts[k]) >= level {
		below += counts[k]
		k++
	}
	return k, max(0, coverageOf(below))
}

// intervalRankNormal is like intervalRankExact, for a statistic that is approximately normal.
func intervalRankNormal(mean, sd, level float64) (k int, coverage float64) {
	coverageOf := func(k int) float64 {
		z := (float64(k) - continuityCorrection - mean) / sd
		return 1 - 2*normalCDF(z)
	}
	// Solve coverageOf(k) = level, and round down, because a lower k covers more.
	tail := (1 - level) / 2
	idealK := mean + continuityCorrection + sd*normalQuantile(tail)
	k = max(1, int(min(mean, idealK)))
	if k > 1 && coverageOf(k) < level { // a rounding error lifted idealK to the next integer
		k--
	}
	return k, max(0, coverageOf(k))
}
