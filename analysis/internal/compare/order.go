package compare

import (
	"cmp"
	"math"
	"slices"
)

// sortRows puts the most informative rows of a comparison first. Statistically significant findings precede all others, and
// within each rank, larger effects precede smaller ones.
func (c *Comparison) sortRows() {
	slices.SortStableFunc(c.Rows, func(a, b Row) int {
		return cmp.Or(
			cmp.Compare(a.findingRank(), b.findingRank()),
			cmp.Compare(b.effectSize(), a.effectSize()), // descending
		)
	})
}

// findingRank returns the sort rank of the row's finding. Lower ranks come first.
func (r *Row) findingRank() int {
	switch r.Finding {
	case Worse, Better:
		return 0
	case Unclear, Few:
		return 1
	case NotJudged:
		return 2
	}
	return 3 // NoRatio
}

// effectSize returns the absolute logarithm of the ratio head/base, so that halving and doubling count equally. It returns
// -1 if the ratio is unknown.
//
// For a significant finding it uses the end of the confidence interval that is closest to 1. This keeps a large but
// uncertain difference from outranking a smaller, precisely measured one.
func (r *Row) effectSize() float64 {
	d := math.Abs(math.Log(r.Ratio))
	if r.Finding == Worse || r.Finding == Better {
		d = min(math.Abs(math.Log(r.Interval.Low)), math.Abs(math.Log(r.Interval.High)))
	}
	if math.IsNaN(d) {
		return -1
	}
	return d
}
