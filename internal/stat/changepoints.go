package stat

import (
	"math"
	"math/rand/v2"
	"slices"

	"felix/internal/optional"
)

const (
	changePermutations = 999
	changeSeed         = 0xed1f // fixed, so that results are reproducible
	changeMinValues    = 3      // minimum on each side of a change; one or two unusual values are only outliers
)

// Change is a change point: a position at which a series, such as the latencies of successive runs, moves to a new level.
type Change struct {
	At int     // index of the first value at the new level
	P  float64 // p-value of the permutation test, at least 1/1000
}

// Changes returns the change points of a series of independent values, in ascending order. Each change point has passed a
// permutation test at the significance level alpha.
//
// It splits the series where the energy distance between the values before and after is largest, and keeps splitting the
// resulting segments until a split is no longer significant. A change needs at least three values on each side. With alpha
// = 0.01, a series needs about twelve values to show a change. A steady drift is reported as several changes.
//
// NaNs and infinite values are ignored, but Change.At is an index into the original series.
//
// Sources: E-divisive with exponent 1, Matteson and James, A Nonparametric Approach for Multiple Change Point Analysis
// of Multivariate Data, Journal of the American Statistical Association 109 (2014). The test uses 999 permutations with
// a fixed seed, and stops early once the p-value must exceed alpha: Besag and Clifford, Sequential Monte Carlo p-values,
// Biometrika 78 (1991).
func Changes(series []float64, alpha float64) []Change {
	var xs []float64 // the finite values
	var index []int  // xs[i] is series[index[i]]
	for i, x := range series {
		if optional.Finite(x) {
			xs, index = append(xs, x), append(index, i)
		}
	}
	rng := rand.New(rand.NewPCG(changeSeed, uint64(len(xs))))
	borders := []int{0, len(xs)} // boundaries of the segments found so far
	var found []Change
	for {
		at, score := bestSplit(xs, borders)
		if at < 0 || score <= 0 { // every segment is too short, or no split has sides that differ
			break
		}
		p := splitPValue(xs, borders, score, alpha, rng)
		if p > alpha {
			break
		}
		found = append(found, Change{At: at, P: p})
		borders = append(borders, at)
		slices.Sort(borders)
	}
	slices.SortFunc(found, func(a, b Change) int { return a.At - b.At })
	for i := range found {
		found[i].At = index[found[i].At]
	}
	return found
}

// ShortestChange returns the minimum length of a series in which Changes can find a change, capped at 64. In a shorter
// series, finding no change means nothing.
func ShortestChange(alpha float64) int {
	const limit = 64
	for n := 2 * changeMinValues; n < limit; n++ {
		step := make([]float64, n) // the easiest case: one step in the middle, and almost no other variation
		for i := range step {
			step[i] = float64(i) * 1e-4
			if i >= n/2 {
				step[i]++
			}
		}
		if len(Changes(step, alpha)) > 0 {
			return n
		}
	}
	return limit
}

// splitPValue returns the p-value of a split with the given score: the probability that shuffling the values within each
// segment gives a split that scores at least as high. It returns early once the p-value must exceed alpha.
func splitPValue(xs []float64, borders []int, score, alpha float64, rng *rand.Rand) float64 {
	const tolerance = 1e-9 // rounding errors must not hide an equal score
	shuffled := slices.Clone(xs)
	hits := 1 // orderings that score at least as high, including the observed one
	maxHits := int(alpha * (changePermutations + 1))
	for n := 1; n <= changePermutations; n++ {
		for i := 1; i < len(borders); i++ {
			segment := shuffled[borders[i-1]:borders[i]]
			rng.Shuffle(len(segment), func(a, b int) { segment[a], segment[b] = segment[b], segment[a] })
		}
		if _, shuffledScore := bestSplit(shuffled, borders); shuffledScore >= score*(1-tolerance) {
			hits++
		}
		if hits > maxHits {
			return float64(hits) / float64(n+1)
		}
	}
	return float64(hits) / (changePermutations + 1)
}

// bestSplit returns the index and score of the best split over all segments. The index is -1 if every segment is too short.
func bestSplit(xs []float64, borders []int) (at int, score float64) {
	at, score = -1, math.Inf(-1)
	for i := 1; i < len(borders); i++ {
		if split, segmentScore := splitSegment(xs[borders[i-1]:borders[i]]); split > 0 && segmentScore > score {
			at, score = borders[i-1]+split, segmentScore
		}
	}
	return at, score
}

// splitSegment returns the index and score of the best split of xs. The index is 0 if xs is too short. The score is the
// energy distance between xs[:split] and xs[split:end], weighted so that longer sides count more. Trying every end, and not
// only len(xs), also finds a level that rises and then falls back.
func splitSegment(xs []float64) (split int, score float64) {
	n := len(xs)
	// Sums of the distances between all pairs of values. Updating them for each new end takes n^2 steps in all.
	before := make([]float64, n+1) // before[i]: among xs[:i]
	after := make([]float64, n)    // after[i]: among xs[i:end]
	split, score = 0, math.Inf(-1)
	for last := range n {
		toLast := 0.0 // total distance from xs[last] to xs[i:last]
		for i := last - 1; i >= 0; i-- {
			toLast += math.Abs(xs[i] - xs[last])
			after[i] += toLast
		}
		end := last + 1
		before[end] = before[last] + toLast
		for s := changeMinValues; end-s >= changeMinValues; s++ {
			left, right := float64(s), float64(end-s)
			leftPairs, rightPairs := left*(left-1)/2, right*(right-1)/2
			between := before[end] - before[s] - after[s]
			// Twice the mean distance between the sides, minus the mean distance within each side.
			energy := 2*between/(left*right) - before[s]/leftPairs - after[s]/rightPairs
			if candidate := left * right / (left + right) * energy; candidate > score {
				split, score = s, candidate
			}
		}
	}
	return split, score
}
