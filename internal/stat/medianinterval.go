package stat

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
