package cells

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"felix/internal/workload"
)

// SortByKeys sorts cells, the rows of a results table, into the order in which keys lists their
// Cell.Key. Benchmarks run in random order, so callers pass the keys of the plan to restore the
// planned order.
//
// Cells that are not listed come last. Ties are broken by the workload parameters, and the sort is
// stable.
func SortByKeys(cells []Cell, keys []string) {
	firstIndex := make(map[string]int, len(keys))
	for i, key := range keys {
		if _, duplicate := firstIndex[key]; !duplicate {
			firstIndex[key] = i
		}
	}
	position := func(key string) int {
		if i, listed := firstIndex[key]; listed {
			return i
		}
		return len(keys)
	}
	slices.SortStableFunc(cells, func(a, b Cell) int {
		if order := cmp.Compare(position(a.Key), position(b.Key)); order != 0 {
			return order
		}
		return compareParameters(&a, &b)
	})
}

// compareParameters orders two cells by the first workload parameter in which they differ. If they
// differ in none, it orders them by their side of an A/B comparison.
func compareParameters(a, b *Cell) int {
	workloadA, workloadB := &a.Case.Case, &b.Case.Case
	for i := range workload.Factors {
		parameter := &workload.Factors[i]
		order := compareValues(parameter.Level(workloadA), parameter.Level(workloadB))
		if order != 0 {
			return order
		}
	}
	return cmp.Compare(a.Arm, b.Arm)
}

// compareValues sorts numbers numerically, so "64" comes before "256". Other values follow the
// numbers, in alphabetical order.
func compareValues(a, b string) int {
	if order := cmp.Compare(numberOrInfinity(a), numberOrInfinity(b)); order != 0 {
		return order
	}
	return cmp.Compare(a, b)
}

func numberOrInfinity(value string) float64 {
	number, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return math.Inf(1)
	}
	return number
}
