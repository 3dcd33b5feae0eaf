package stat

import (
	"math"
	"slices"
)

// SignedRank performs Wilcoxon's signed-rank test of whether the paired differences ds are centred on shift. In the result,
// the p-value Greater is small if the differences tend to lie above shift, and Less is small if they tend to lie below.
//
// The test ranks the differences by their distance from shift. The statistic W is the rank sum of the differences above
// shift. Differences equal to shift are ignored, following Wilcoxon, and so are NaNs. An infinite difference gets the
// highest rank.
//
// With up to 50 differences the p-values are exact, even with ties. Larger samples use the normal approximation, corrected
// for ties and continuity.
//
// Sources: Wilcoxon, Individual Comparisons by Ranking Methods, Biometrics Bulletin 1 (1945); for the approximation,
// Hollander and Wolfe, Nonparametric Statistical Methods, section 3.1.
func SignedRank(ds []float64, shift float64) Test {
	var distances []float64
	var above []bool
	for _, d := range ds {
		if x := d - shift; !math.IsNaN(x) && x != 0 {
			distances = append(distances, math.Abs(x))
			above = append(above, x > 0)
		}
	}
	ranks := midranks(distances)
	w := 0.0
	for i, r := range ranks {
		if above[i] {
			w += r
		}
	}
	if len(ranks) > exactLimit {
		return signedRankNormal(ranks, w)
	}
	return signedRankExact(ranks, w)
}

// signedRankExact returns the exact p-values of w. Under the null hypothesis, each difference is equally likely to lie
// above or below the shift, so all 2^n subsets of the ranks are equally likely to make up W. A p-value is the fraction of
// subsets whose sum is at least as extreme as w.
func signedRankExact(ranks []float64, w float64) Test {
	less, greater := exactTails(subsetSums(doubled(ranks)), w)
	return newTest(w, len(ranks), less, greater, true)
}

// signedRankNormal approximates the p-values of w.
func signedRankNormal(ranks []float64, w float64) Test {
	n := float64(len(ranks))
	mean := n * (n + 1) / 4
	variance := n*(n+1)*(2*n+1)/24 - tieTerm(ranks)/48
	return normalTest(w, mean, variance, len(ranks))
}

// subsetSums returns a slice whose element s is the number of subsets of the weights that sum to s. The counts are exact
// for up to 50 weights, because a float64 holds every integer below 2^53.
func subsetSums(weights []int) []float64 {
	total := 0
	for _, w := range weights {
		total += w
	}
	counts := make([]float64, total+1)
	counts[0] = 1 // the empty subset
	maxSum := 0   // sum of the weights seen so far
	for _, w := range weights {
		maxSum += w
		// Downwards, so that each weight is added to a subset only once.
		for sum := maxSum; sum >= w; sum-- {
			counts[sum] += counts[sum-w]
		}
	}
	return counts
}

// HodgesLehmann estimates the centre of the paired differences ds as the median of all their pairwise averages. The
// confidence interval contains every shift that a two-sided SignedRank test does not reject. level is the confidence level,
// from 0 to 1.
//
// The interval assumes that the differences come from one symmetric distribution. Coverage is exact for up to 50
// differences, and a normal approximation for larger samples. With ties, Coverage is a lower bound.
//
// If there are too few differences to reach level (fewer than 6 at 0.95), ok is false and the interval is the full range of
// ds, with its actual Coverage. With a single difference the interval is NaN. With no differences the estimate is NaN too.
// NaNs are ignored. The average of opposite infinities counts as 0.
//
// Sources: Hodges and Lehmann, Estimates of Location Based on Rank Tests, Annals of Mathematical Statistics 34 (1963);
// for the interval, which is Tukey's, Hollander and Wolfe, section 3.3.
func HodgesLehmann(ds []float64, level float64) (estimate float64, iv Interval, ok bool) {
	xs := sorted(ds)
	n := len(xs)
	if n < 2 {
		return quantileSorted(xs, 50), noInterval(), false
	}
	averages := walshAverages(xs)
	k, coverage := walshRank(n, level)
	iv = Interval{Low: averages[k-1], High: averages[len(averages)-k], Coverage: coverage}
	return quantileSorted(averages, 50), iv, coverage >= level
}

// PairedRatio estimates the typical ratio of paired values from logs, which holds the logarithm of each pair's ratio. It
// applies HodgesLehmann to logs and exponentiates the estimate and the interval.
func PairedRatio(logs []float64, level float64) (ratio float64, iv Interval, ok bool) {
	centre, iv, ok := HodgesLehmann(logs, level)
	iv.Low, iv.High = math.Exp(iv.Low), math.Exp(iv.High)
	return math.Exp(centre), iv, ok
}

// walshAverages returns (xs[i]+xs[j])/2 for all i <= j, in ascending order.
func walshAverages(xs []float64) []float64 {
	n := len(xs)
	averages := make([]float64, 0, n*(n+1)/2)
	for i, a := range xs {
		for _, b := range xs[i:] {
			average := a/2 + b/2 // a+b can overflow
			if math.IsNaN(average) {
				average = 0 // opposite infinities
			}
			averages = append(averages, average)
		}
	}
	slices.Sort(averages)
	return averages
}

// walshRank returns the largest k for which the interval from the k-th smallest to the k-th largest Walsh average of n
// differences reaches level, or 1 if there is no such k. The coverage is 1 - 2 P(W < k).
func walshRank(n int, level float64) (k int, coverage float64) {
	if n > exactLimit {
		return walshRankNormal(n, level)
	}
	ranks := make([]int, n)
	for i := range ranks {
		ranks[i] = i + 1
	}
	return intervalRankExact(subsetSums(ranks), math.Ldexp(1, n), level)
}

// intervalRankExact computes k as described at walshRank, from the exact null distribution of a test statistic. Of total
// equally likely outcomes, counts[s] have the statistic s.
func intervalRankExact(counts []float64, total, level float64) (k int, coverage float64) {
	coverageOf := func(below float64) float64 { return 1 - 2*below/total }
	below := counts[0]        // outcomes with a statistic below k
	middle := len(counts) / 2 // a larger k would put the lower bound above the upper bound
	for k = 1; k < middle && coverageOf(below+counts[k]) >= level; k++ {
		below += counts[k]
	}
	return k, max(0, coverageOf(below))
}

// walshRankNormal is walshRank by the normal approximation.
func walshRankNormal(n int, level float64) (k int, coverage float64) {
	mean := float64(n) * float64(n+1) / 4
	variance := mean * float64(2*n+1) / 6
	return intervalRankNormal(mean, math.Sqrt(variance), level)
}

// intervalRankNormal is like intervalRankExact, for a statistic that is approximately normal.
func intervalRankNormal(mean, sd, level float64) (k int, coverage float64) {
	// The statistic is an integer, so P(statistic < k) is evaluated at k - 0.5.
	coverageOf := func(k int) float64 { return 1 - 2*normalCDF((float64(k)-0.5-mean)/sd) }
	idealK := mean + 0.5 + sd*normalQuantile((1-level)/2) // the fractional k whose coverage is exactly level
	k = max(1, int(min(mean, idealK)))                    // round down, because a lower k covers more
	if k > 1 && coverageOf(k) < level {                   // a rounding error lifted idealK to the next integer
		k--
	}
	return k, max(0, coverageOf(k))
}
