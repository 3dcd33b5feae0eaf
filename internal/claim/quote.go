package claim

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
)

// Has reports whether a number quoted in a document matches one of the claim's measured figures: the ratio, a median, a bound
// of the confidence interval or the sample size. The document may round the figure, and may write a ratio of 1.04 as "1.04",
// "104 %" or "4 %".
//
// The digits argument is the number as written, such as "1,234.5", and unit is the text that follows the number. If unit is
// empty, a median must be in the unit that the analysis command prints, because a table may give the unit in its heading.
func (c *Claim) Has(digits, unit string) bool {
	unit = strings.TrimSpace(unit)
	quoted, err := strconv.ParseFloat(strings.ReplaceAll(digits, ",", ""), 64)
	if err != nil {
		return false
	}
	_, decimals, _ := strings.Cut(digits, ".")
	const floatSlack = 1 + 1e-9                              // allows for floating-point error
	tolerance := math.Pow10(-len(decimals)) / 2 * floatSlack // half a unit in the last quoted digit
	matches := func(figure float64) bool { return math.Abs(figure-quoted) <= tolerance }

	if unit == "" && matches(float64(c.N)) {
		return true
	}
	var ratios []float64
	amounts := []float64{c.Head.Median} // absolute figures, in c.Unit
	if c.Ratio != nil {
		ratios = append(slices.Clone(c.Interval), *c.Ratio)
		amounts = append(amounts, c.Base.Median)
	} else {
		amounts = append(amounts, c.Interval...)
	}
	for _, ratio := range ratios {
		switch {
		case unit == "" && matches(ratio):
			return true
		case unit == "%" && (matches(100*ratio) || matches(100*math.Abs(ratio-1))):
			return true
		}
	}
	if unit == "" {
		unit = cells.UnitOf(c.Unit, slices.Max(amounts)).Name
	}
	scale, known := unitScales[c.Unit][unit]
	return known && slices.ContainsFunc(amounts, func(amount float64) bool { return matches(amount / scale) })
}

// unitScales[claimUnit][quotedUnit] is the size of quotedUnit in claimUnit. For example, unitScales["ns"]["ms"] is 1e6.
var unitScales = map[string]map[string]float64{
	"ns": {
		"ns": 1, "us": 1e3, "µs": 1e3, "ms": 1e6, "s": 1e9,
		"nanoseconds": 1, "microseconds": 1e3, "milliseconds": 1e6, "seconds": 1e9, "second": 1e9,
	},
	"B/s": {"B/s": 1, "kB/s": 1e3, "MB/s": 1e6, "GB/s": 1e9},
	"msg/s": {
		"msg/s": 1, "k msg/s": 1e3, "M msg/s": 1e6,
		"messages/s": 1, "k messages/s": 1e3, "M messages/s": 1e6, "k": 1e3, "M": 1e6,
	},
	"s/GB": {"s/GB": 1},
}
