package compare

import (
	"cmp"
	"math"
	"slices"
)

// sortRows puts the most informative rows of a comparison first. It orders them by the rank of their
// finding, and within a rank by descending effect size.
func (c *Comparison) sortRows() {
	slices.SortStableFunc(c.Rows, func(a, b Row) int {
		if a.rank() != b.rank() {
			return cmp.Compare(a.rank(), b.rank())
		}
		return cmp.Compare(b.effectSize(), a.effectSize())
	})
}

// findingRank orders findings by how much they tell the reader. Lower ranks come first.
type findingRank int

const (
	rankSignificant findingRank = iota
	rankInconclusive
	rankNotJudged
	rankNoRatio
)

func (r *Row) rank() findingRank {
	switch r.Finding {
	case Worse, Better:
		return rankSignificant
	case Unclear, Few:
		return rankInconclusive
	case NotJudged:
		return rankNotJudged
	}
	return rankNoRatio
}

// unknownEffect is the effect size of a row without a ratio. It is less than any real effect size.
const unknownEffect = -1

// effectSize returns how far the ratio head/base is from 1.
//
// For a significant finding it uses the end of the confidence interval that is closest to 1. A precise
// ratio of 1.2 [1.18, 1.22] thus outranks a larger but uncertain one of 1.5 [1.05, 2.1].
func (r *Row) effectSize() float64 {
	size := distanceFromOne(r.Ratio)
	if r.rank() == rankSignificant {
		size = min(distanceFromOne(r.Interval.Low), distanceFromOne(r.Interval.High))
	}
	if math.IsNaN(size) {
		return unknownEffect
	}
	return size
}

// distanceFromOne measures a ratio on a logarithmic scale, so that halving and doubling count equally.
func distanceFromOne(ratio float64) float64 {
	return math.Abs(math.Log(ratio))
}
