package stat

import (
	"math"
	"slices"
)

// SignedRank returns Wilcoxon's signed-rank test of whether the centre of paired differences lies at shift. Greater is
// small when the differences tend to lie above shift, Less when they tend to lie below it.
//
// The test ranks the differences by their distance from shift. The statistic W is the sum of the ranks of those above
// shift. Differences equal to shift are left out, as Wilcoxon did, and so are NaNs. An infinite difference gets the
// highest rank.
//
// Up to 50 differences the p-values are exact, also with ties. Beyond 50 they come from the normal approximation,
// corrected for ties and continuity.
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

// signedRankExact returns the exact p-values of w. If the centre lies at shift, each difference is as likely above it as
// below. Then all 2^n subsets of the ranks are equally likely to be the ones above, and a p-value is the share of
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

// subsetSums returns, at index s, how many of the 2^n subsets of the weights sum to s. Up to 50 weights the counts are
// exact, because a float64 holds every whole number below 2^53.
func subsetSums(weights []int) []float64 {
	total := 0
	for _, w := range weights {
		total += w
	}
	counts := make([]float64, total+1)
	counts[0] = 1 // the empty subset
	largest := 0  // sum of the weights so far
	for _, w := range weights {
		largest += w
		// Downwards, so that each weight is added to a subset only once.
		for sum := largest; sum >= w; sum-- {
			counts[sum] += counts[sum-w]
		}
	}
	return counts
}

// HodgesLehmann estimates the centre of paired differences, with a confidence interval at level (0 to 1). The estimate
// is the median of the averages of all pairs of differences, each paired with itself too. The interval holds every
// shift that SignedRank does not reject, two-sided.
//
// The interval assumes that the differences come from one symmetric distribution. With ties it covers the centre at
// least as often as Coverage says. Up to 50 differences Coverage is exact, beyond that a normal approximation.
//
// Ok is false if there are too few differences for the level: fewer than 6 at 0.95. The interval is then the whole range
// of the differences, with the Coverage that the range has. With a single difference the interval is NaN. Without any
// difference the estimate is NaN too. NaNs are left out. The average of opposite infinities counts as 0.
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

// PairedRatio estimates the ratio behind paired values. logs are the logarithms of the pairs' ratios. The interval and
// ok are as for HodgesLehmann.
func PairedRatio(logs []float64, level float64) (ratio float64, iv Interval, ok bool) {
	centre, iv, ok := HodgesLehmann(logs, level)
	iv.Low, iv.High = math.Exp(iv.Low), math.Exp(iv.High)
	return math.Exp(centre), iv, ok
}

// walshAverages returns the averages of all pairs of xs in ascending order, each value paired with itself too.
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

// walshRank returns where the interval for n differences begins and ends: at the k-th smallest and the k-th largest
// average. It is the largest k whose coverage reaches the level, or 1 if none does. The coverage is 1 - 2 P(W < k).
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

// intervalRankExact returns the k of an interval, as walshRank does, from the distribution of a test's statistic:
// counts[s] of all equally likely cases have the statistic s.
func intervalRankExact(counts []float64, all, level float64) (k int, coverage float64) {
	coverageOf := func(below float64) float64 { return 1 - 2*below/all }
	below := counts[0]        // cases with a statistic below k
	middle := len(counts) / 2 // above it, the interval would begin after its end
	for k = 1; k < middle && coverageOf(below+counts[k]) >= level; k++ {
		below += counts[k]
	}
	return k, max(0, coverageOf(below))
}

func walshRankNormal(n int, level float64) (k int, coverage float64) {
	mean := float64(n) * float64(n+1) / 4
	variance := mean * float64(2*n+1) / 6
	return intervalRankNormal(mean, math.Sqrt(variance), level)
}

// intervalRankNormal is like intervalRankExact, for a statistic that is about normal.
func intervalRankNormal(mean, sd, level float64) (k int, coverage float64) {
	// The statistic is a whole number, so P(statistic < k) is taken at k - 0.5.
	coverageOf := func(k int) float64 { return 1 - 2*normalCDF((float64(k)-0.5-mean)/sd) }
	exact := mean + 0.5 + sd*normalQuantile((1-level)/2) // the k with exactly the level, but not whole
	k = max(1, int(min(mean, exact)))                    // rounded down, because a lower k covers more
	if k > 1 && coverageOf(k) < level {                  // a rounding error had lifted exact to a whole number
		k--
	}
	return k, max(0, coverageOf(k))
}
