package runrecord

import (
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// Planned returns the case and its length, as they were asked for.
func (c *Case) Planned() *workload.PlannedCase {
	return &workload.PlannedCase{Case: c.Case, Sizes: workload.Sizes{
		Total: optional.OrZero(c.Total), Duration: time.Duration(optional.OrZero(c.DurationNs)),
		Warmup: c.Warmup, WarmupTime: time.Duration(c.WarmupNs),
	}}
}

// Try words those of the ways that are open to the case, as Bottleneck.Try has them. It returns "" if none is.
func (c *Case) Try(ways ...advice.Way) string {
	return advice.Advice(ways).For(c.Planned()).Text(advice.AsFlags)
}
