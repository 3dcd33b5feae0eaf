package stat

import "math"

// SignedRank performs Wilcoxon's signed-rank test of whether the paired differences ds are centred
// on shift. In the result, the p-value Greater is small if the differences tend to lie above shift,
// and Less is small if they tend to lie below.
//
// The test ranks the differences by their distance from shift. The statistic W is the rank sum of
// the differences above shift. Differences equal to shift are ignored, following Wilcoxon, and so
// are NaNs. An infinite difference gets the highest rank.
//
// With up to 50 differences the p-values are exact, even with ties. Larger samples use the normal
// approximation, corrected for ties and continuity.
//
// Sources: Wilcoxon, Individual Comparisons by Ranking Methods, Biometrics Bulletin 1 (1945); for
// the approximation, Hollander and Wolfe, Nonparametric Statistical Methods, section 3.1.
func SignedRank(ds []float64, shift float64) Test {
	var distances []float64
	var above []bool
	for _, d := range ds {
		offset := d - shift
		if offset == 0 || math.IsNaN(offset) {
			continue
		}
		distances = append(distances, math.Abs(offset))
		above = append(above, offset > 0)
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

// signedRankExact returns the exact p-values of w. Under the null hypothesis, each difference is
// equally likely to lie above or below the shift, so all 2^n subsets of the ranks are equally
// likely to make up W. A p-value is the fraction of subsets whose sum is at least as extreme as w.
func signedRankExact(ranks []float64, w float64) Test {
	counts := subsetSums(doubled(ranks))
	return newExactTest(w, len(ranks), exactTails(counts, int(2*w)))
}

// signedRankNormal approximates the p-values of w.
func signedRankNormal(ranks []float64, w float64) Test {
	n := float64(len(ranks))
	mean := n * (n + 1) / 4                        // half the sum of all ranks
	untiedVariance := n * (n + 1) * (2*n + 1) / 24 // a quarter of the sum of their squares
	variance := untiedVariance - tieTerm(ranks)/48
	return newTest(w, len(ranks), normalTails(w, mean, variance))
}

// subsetSums returns a slice whose element s is the number of subsets of the weights that sum to s.
// The counts are exact for up to 50 weights, because a float64 holds every integer below 2^53.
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
