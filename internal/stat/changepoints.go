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

// Change is a change point: a position at which a series, such as the latencies of successive runs,
// moves to a new level.
type Change struct {
	At int     // index of the first value at the new level
	P  float64 // p-value of the permutation test, at least 1/1000
}

// Changes returns the change points of a series of independent values, in ascending order. Each
// change point has passed a permutation test at the significance level alpha.
//
// It splits the series where the energy distance between the values before and after is largest,
// and keeps splitting the resulting segments until a split is no longer significant. A change needs
// at least three values on each side. With alpha = 0.01, a series needs about twelve values to show
// a change. A steady drift is reported as several changes.
//
// NaNs and infinite values are ignored, but Change.At is an index into the original series.
//
// Sources: E-divisive with exponent 1, Matteson and James, A Nonparametric Approach for Multiple
// Change Point Analysis of Multivariate Data, Journal of the American Statistical Association 109
// (2014). The test uses 999 permutations with a fixed seed, and stops early once the p-value must
// exceed alpha: Besag and Clifford, Sequential Monte Carlo p-values, Biometrika 78 (1991).
func Changes(series []float64, alpha float64) []Change {
	xs, seriesIndex := finiteWithIndexes(series)
	rng := rand.New(rand.NewPCG(changeSeed, uint64(len(xs))))
	borders := []int{0, len(xs)} // segment i is xs[borders[i]:borders[i+1]]
	var changes []Change
	for {
		best := bestSplit(xs, borders)
		if best.score <= 0 { // every segment is too short, or no split has sides that differ
			break
		}
		p := splitPValue(xs, borders, best.score, alpha, rng)
		if p > alpha {
			break
		}
		changes = append(changes, Change{At: seriesIndex[best.at], P: p})
		borders = append(borders, best.at)
		slices.Sort(borders)
	}
	slices.SortFunc(changes, func(a, b Change) int { return a.At - b.At })
	return changes
}

// ShortestChange returns the minimum length of a series in which Changes can find a change, capped
// at 64. In a shorter series, finding no change means nothing.
func ShortestChange(alpha float64) int {
	const limit = 64
	for n := 2 * changeMinValues; n < limit; n++ {
		if len(Changes(clearestStep(n), alpha)) > 0 {
			return n
		}
	}
	return limit
}

// clearestStep returns the series of n values whose change is easiest to find: one step of height 1
// in the middle, and almost no other variation.
func clearestStep(n int) []float64 {
	const slope = 1e-4
	series := make([]float64, n)
	for i := range series {
		series[i] = float64(i) * slope
		if i >= n/2 {
			series[i]++
		}
	}
	return series
}

// finiteWithIndexes returns the finite values of series, and the index in series of each.
func finiteWithIndexes(series []float64) (values []float64, indexes []int) {
	for i, x := range series {
		if optional.Finite(x) {
			values = append(values, x)
			indexes = append(indexes, i)
		}
	}
	return values, indexes
}

// splitPValue returns the p-value of a split with the given score: the probability that shuffling
// the values within each segment gives a split that scores at least as high. It returns early once
// the p-value must exceed alpha.
func splitPValue(xs []float64, borders []int, score, alpha float64, rng *rand.Rand) float64 {
	const tolerance = 1e-9 // rounding errors must not hide an equal score
	shuffled := slices.Clone(xs)
	hits := 1 // orderings that score at least as high, including the observed one
	maxHits := int(alpha * (changePermutations + 1))
	for n := 1; n <= changePermutations; n++ {
		shuffleSegments(shuffled, borders, rng)
		if bestSplit(shuffled, borders).score >= score*(1-tolerance) {
			hits++
		}
		if hits > maxHits {
			return float64(hits) / float64(n+1)
		}
	}
	return float64(hits) / (changePermutations + 1)
}

// shuffleSegments shuffles xs in place, without moving any value across a border.
func shuffleSegments(xs []float64, borders []int, rng *rand.Rand) {
	for i := range len(borders) - 1 {
		segment := xs[borders[i]:borders[i+1]]
		rng.Shuffle(len(segment), func(a, b int) { segment[a], segment[b] = segment[b], segment[a] })
	}
}

// split is a candidate for a change point.
type split struct {
	at    int     // index of the first value of the right side
	score float64 // how much the sides differ; -Inf if there are too few values to split
}

// bestSplit returns the split with the highest score over all segments of xs.
func bestSplit(xs []float64, borders []int) split {
	best := split{score: math.Inf(-1)}
	for i := range len(borders) - 1 {
		start, end := borders[i], borders[i+1]
		if s := splitSegment(xs[start:end]); s.score > best.score {
			best = split{at: start + s.at, score: s.score}
		}
	}
	return best
}

// splitSegment returns the best split of xs into a left side xs[:at] and a right side xs[at:end].
// Trying every end, and not only len(xs), also finds a level that rises and then falls back.
func splitSegment(xs []float64) split {
	// Sums of the distances between all pairs of values in a range. Updating them for each new end
	// takes n^2 steps in all.
	withinPrefix := make([]float64, len(xs)+1) // withinPrefix[i] covers xs[:i]
	withinSuffix := make([]float64, len(xs))   // withinSuffix[i] covers xs[i:end]
	best := split{score: math.Inf(-1)}
	for last := range xs {
		end := last + 1
		toLast := 0.0 // total distance from xs[last] to xs[i:last]
		for i := last - 1; i >= 0; i-- {
			toLast += math.Abs(xs[i] - xs[last])
			withinSuffix[i] += toLast
		}
		withinPrefix[end] = withinPrefix[last] + toLast

		for at := changeMinValues; end-at >= changeMinValues; at++ {
			left := splitSide{size: float64(at), within: withinPrefix[at]}
			right := splitSide{size: float64(end - at), within: withinSuffix[at]}
			between := withinPrefix[end] - left.within - right.within
			if score := energyScore(left, right, between); score > best.score {
				best = split{at: at, score: score}
			}
		}
	}
	return best
}

// splitSide summarises the values on one side of a split.
type splitSide struct {
	size   float64 // number of values
	within float64 // sum of the distances between all pairs of them
}

func (s splitSide) meanDistance() float64 {
	pairs := s.size * (s.size - 1) / 2
	return s.within / pairs
}

// energyScore returns the energy distance between two sides, weighted so that longer sides count
// more. between is the sum of the distances from each left value to each right value.
//
// The energy distance is twice the mean distance between the sides, minus the mean distance within
// each side. It is near 0 if both sides come from the same distribution.
func energyScore(left, right splitSide, between float64) float64 {
	crossPairs := left.size * right.size
	energy := 2*between/crossPairs - left.meanDistance() - right.meanDistance()
	weight := crossPairs / (left.size + right.size)
	return weight * energy
}
