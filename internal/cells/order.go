package cells

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"felix/internal/workload"
)

// InOrder sorts cells (the rows of a results table) into the order in which keys lists their Cell.Key. Sessions run their
// cases in random order, so callers pass the keys of the session's plan to restore the planned order.
//
// Cells that are not listed come last. Ties are broken by the workload parameters, and the sort is stable.
func InOrder(cells []Cell, keys []string) {
	indexOf := make(map[string]int, len(keys))
	for i, key := range keys {
		if _, duplicate := indexOf[key]; !duplicate {
			indexOf[key] = i
		}
	}
	position := func(c *Cell) int {
		if i, ok := indexOf[c.Key]; ok {
			return i
		}
		return len(keys)
	}
	slices.SortStableFunc(cells, func(a, b Cell) int {
		return cmp.Or(position(&a)-position(&b), compareParameters(&a, &b))
	})
}

// compareParameters orders two cells by the first workload parameter in which they differ, and then by arm (the side of an
// A/B comparison). Numeric values are compared as numbers, so payload=64 sorts before payload=256.
func compareParameters(a, b *Cell) int {
	number := func(value string) float64 {
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return math.Inf(1) // non-numeric values sort after numbers
		}
		return v
	}
	for i := range workload.Factors {
		f := &workload.Factors[i]
		x, y := f.Level(&a.Case.Case), f.Level(&b.Case.Case)
		if order := cmp.Or(cmp.Compare(number(x), number(y)), cmp.Compare(x, y)); order != 0 {
			return order
		}
	}
	return cmp.Compare(a.Arm, b.Arm)
}
