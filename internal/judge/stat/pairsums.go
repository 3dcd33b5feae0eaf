package stat

import "math"

// pairSums stands for the sums of each row with each column, both of which are in ascending order. It finds a sum by its rank without
// listing them, for two samples of 6,000 values have 36 million.
type pairSums struct {
	rows, columns []float64
	triangle      bool // rows and columns are the same, and each pair of them counts once
}

func (p pairSums) len() int {
	if p.triangle {
		return len(p.rows) * (len(p.rows) + 1) / 2
	}
	return len(p.rows) * len(p.columns)
}

func (p pairSums) at(row, column int) float64 {
	if sum := p.rows[row] + p.columns[column]; !math.IsNaN(sum) {
		return sum
	}
	return 0 // opposite infinities
}

// median is NaN if there are no sums.
func (p pairSums) median() float64 {
	n := p.len()
	switch {
	case n == 0:
		return math.NaN()
	case n%2 == 1:
		return p.smallest(n/2 + 1)
	}
	return medianSorted([]float64{p.smallest(n / 2), p.smallest(n/2 + 1)})
}

// interval is intervalAtRank for the sums.
func (p pairSums) interval(k int, coverage float64) Interval {
	return Interval{Low: p.smallest(k), High: p.smallest(p.len() + 1 - k), Coverage: coverage}
}

// smallest returns the k-th smallest sum, from 1. It halves a range whose ends are always sums.
func (p pairSums) smallest(k int) float64 {
	low, high := p.at(0, 0), p.at(len(p.rows)-1, len(p.columns)-1)
	for low < high {
		middle := max(low, -math.MaxFloat64)/2 + min(high, math.MaxFloat64)/2
		if middle < low || middle >= high { // by rounding
			middle = low
		}
		if n, below, above := p.split(middle); n >= k {
			high = below
		} else {
			low = above
		}
	}
	return low
}

// split returns the number of sums that are at most limit, the largest of them, and the smallest of the others.
func (p pairSums) split(limit float64) (n int, below, above float64) {
	below, above = math.Inf(-1), math.Inf(1)
	end := len(p.columns) // of the sums in a row that are at most limit; a later row has no more of them
	for row := range p.rows {
		for end > 0 && p.at(row, end-1) > limit {
			end--
		}
		if end > 0 {
			below = max(below, p.at(row, end-1))
		}
		if end < len(p.columns) {
			above = min(above, p.at(row, end))
		}
		if p.triangle {
			n += max(0, end-row)
		} else {
			n += end
		}
	}
	return n, below, above
}
