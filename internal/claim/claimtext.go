package claim

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/runrecord"
)

// String describes the workload and the result. For example:
//
//	payload=256 ...: p50 head / base 0.95 [0.91, 0.99] n=12, 110 us / 116 us
func (c *Claim) String() string {
	headCase := runrecord.Case{Case: c.Head.Case}
	subject := c.Head.Case.Key() + ": " + headCase.Label(c.Metric)
	if c.Base == nil {
		return subject + " " + c.Figure()
	}
	sides := c.Head.Name + " / " + c.Base.Name
	medians := strings.Join(c.Medians(), " / ")
	warning := runrecord.UnequalWarning(c.Unequal)
	return fmt.Sprintf("%s %s %s, %s%s", subject, sides, c.Figure(), medians, warning)
}

// Figure returns the figure as documents quote it: "0.996 [0.962, 1.042] n=12", or "115 us n=1".
func (c *Claim) Figure() string {
	if c.Ratio != nil {
		return fmt.Sprintf("%s%s n=%d", cells.Ratio(*c.Ratio), c.intervalSuffix(cells.Ratio), c.N)
	}
	unit := cells.UnitOf(c.Unit, c.Head.Median)
	median := unit.Number(c.Head.Median) + " " + unit.Name
	return fmt.Sprintf("%s%s n=%d", median, c.intervalSuffix(unit.Number), c.N)
}

// intervalSuffix returns the confidence interval as " [low, high]", or "" if the claim has none.
func (c *Claim) intervalSuffix(format func(float64) string) string {
	if len(c.Interval) != 2 {
		return ""
	}
	low, high := c.Interval[0], c.Interval[1]
	return fmt.Sprintf(" [%s, %s]", format(low), format(high))
}

// Medians formats the median of head and, if the claim has a base, the median of base, in a common unit.
func (c *Claim) Medians() []string {
	medians := []float64{c.Head.Median}
	if c.Base != nil {
		medians = append(medians, c.Base.Median)
	}
	unit := cells.UnitOf(c.Unit, slices.Max(medians))
	var texts []string
	for _, v := range medians {
		texts = append(texts, unit.Number(v)+" "+unit.Name)
	}
	return texts
}
