package stat

import (
	"math"
	"math/rand/v2"
	"slices"

	"felix/internal/optional"
)

const (
	changePermutations = 999
	changeSeed         = 0xed1f // fixed, so that results repeat
	changeMinValues    = 3      // on each side of a change; one or two odd values are outliers
)

// Change is a place where a series moves to another level.
type Change struct {
	At int     // index of the first value at the new level
	P  float64 // p-value of the permutation test, at least 1/1000
}

// Changes returns the places where the distribution of a series of independent values changes, in ascending order. A
// place counts as a change if a permutation test finds it at the significance level alpha.
//
// It splits the series where the values before and after differ most, by energy distance. Then it splits the parts in
// the same way until a split is no longer significant. A change needs at least three values on each side. With alpha =
// 0.01 the shortest series that can show a change has about twelve values. A steady drift has no single place of change
// and is cut into several.
//
// NaNs and infinite values are left out of the comparison, but Change.At still counts them.
//
// Sources: E-divisive with exponent 1, Matteson and James, A Nonparametric Approach for Multiple Change Point Analysis
// of Multivariate Data, Journal of the American Statistical Association 109 (2014). The test uses 999 permutations with
// a fixed seed, and stops early once the p-value must exceed alpha: Besag and Clifford, Sequential Monte Carlo p-values,
// Biometrika 78 (1991).
func Changes(series []float64, alpha float64) []Change {
	var xs []float64 // the finite values
	var index []int  // where they are in series
	for i, x := range series {
		if optional.Finite(x) {
			xs, index = append(xs, x), append(index, i)
		}
	}
	rng := rand.New(rand.NewPCG(changeSeed, uint64(len(xs))))
	borders := []int{0, len(xs)} // of the parts that the changes so far make
	var found []Change
	for {
		at, clarity := clearestSplit(xs, borders)
		if at < 0 || clarity <= 0 { // every part is too short, or none has sides that differ
			break
		}
		p := splitP(xs, borders, clarity, alpha, rng)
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

// ShortestChange returns the length of the shortest series in which Changes can find a change, at most 64. In a shorter
// series, finding no change means nothing.
func ShortestChange(alpha float64) int {
	const limit = 64
	for n := 2 * changeMinValues; n < limit; n++ {
		step := make([]float64, n) // the clearest change: a step in the middle, and hardly any differences beside it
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

// splitP returns the p-value of the clearest split: how often shuffling the values within the parts gives a split that
// is at least as clear. It returns early if the p-value exceeds alpha.
func splitP(xs []float64, borders []int, clarity, alpha float64, rng *rand.Rand) float64 {
	shuffled := slices.Clone(xs)
	asClear := 1 // splits that are at least as clear, including the observed one
	maxAsClear := int(alpha * (changePermutations + 1))
	for n := 1; n <= changePermutations; n++ {
		for i := 1; i < len(borders); i++ {
			part := shuffled[borders[i-1]:borders[i]]
			rng.Shuffle(len(part), func(a, b int) { part[a], part[b] = part[b], part[a] })
		}
		if _, c := clearestSplit(shuffled, borders); c >= clarity*(1-1e-9) { // rounding may hide that they are equal
			asClear++
		}
		if asClear > maxAsClear {
			return float64(asClear) / float64(n+1)
		}
	}
	return float64(asClear) / (changePermutations + 1)
}

// clearestSplit returns the clearest split of any part between two borders. At is -1 if every part is too short.
func clearestSplit(xs []float64, borders []int) (at int, clarity float64) {
	at, clarity = -1, math.Inf(-1)
	for i := 1; i < len(borders); i++ {
		if split, c := splitPart(xs[borders[i-1]:borders[i]]); split > 0 && c > clarity {
			at, clarity = borders[i-1]+split, c
		}
	}
	return at, clarity
}

// splitPart returns the clearest split of a part, or 0 if the part is too short. The clarity is the energy distance
// between xs[:split] and xs[split:end], scaled so that more values count more. Trying every end too finds a level that
// rises and falls again.
func splitPart(xs []float64) (split int, clarity float64) {
	n := len(xs)
	// Sums of the distances between all pairs of values. Updating them for each new end takes n^2 steps in all.
	before := make([]float64, n+1) // before[i]: among xs[:i]
	after := make([]float64, n)    // after[i]: among xs[i:end]
	split, clarity = 0, math.Inf(-1)
	for last := range n {
		toLast := 0.0 // from xs[last] to the values before it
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
			// Twice the mean distance between the sides, less the mean distance within each.
			energy := 2*between/(left*right) - before[s]/leftPairs - after[s]/rightPairs
			if c := left * right / (left + right) * energy; c > clarity {
				split, clarity = s, c
			}
		}
	}
	return split, clarity
}
