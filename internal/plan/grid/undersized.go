package grid

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// speedMargin is how much faster than the estimate a server may be. A length that is undersized even then is hopeless.
const speedMargin = 10

// Undersized says why the total or the duration of a case is too small for a valid rate, or returns "". It asks the rule that
// judges a finished run. Unless the case is hopeless, the outcome depends on the speed of the server.
//
// Trials in slices may have any duration.
func Undersized(c *workload.PlannedCase, inSlices bool) (why string, hopeless bool) {
	if !mustBeSized(c) {
		return "", false
	}
	z := &c.Sizes
	sizing := runsize.Sizing{
		MaxDeliveries: cmp.Or(z.MaxDeliveries, workload.DefaultMaxDeliveries),
		Saturating:    c.Case.Load == workload.LoadSaturate, Given: true,
	}.For(&c.Case)
	fails := func(messages int64, elapsed time.Duration) bool {
		grade, _ := sizing.Grade(runsize.RunProgress{
			RunBytes: messages * int64(sizing.MessageBytes), Deliveries: messages * int64(max(1, c.Case.Fanout)), Elapsed: elapsed,
		})
		return grade == runsize.GradeUndersized
	}
	rate := messagesPerSec(&c.Case)
	whole := z.Total + int64(c.Case.Batch*c.Case.AllPublishers()) - 1 // each publisher may complete its last batch
	brief := !inSlices && 0 < z.Duration && z.Duration < sizing.MinTime()
	inDuration := int64(rate * z.Duration.Seconds())
	switch {
	case z.Total > 0 && fails(whole, sizing.MinTime()):
		return fmt.Sprintf("total %d is undersized: its %s fit into buffers", z.Total, workload.MB(z.Total*int64(sizing.MessageBytes))), true
	case brief && fails(inDuration, z.Duration):
		return fmt.Sprintf("duration %v is undersized below %s MB/s: give at least %v", z.Duration,
			phrase.InMB(runsize.LeastGivenBytes/z.Duration.Seconds()), sizing.MinTime()), fails(speedMargin*inDuration, z.Duration)
	case z.Total > 0 && fails(whole, seconds(float64(z.Total)/rate)):
		return fmt.Sprintf("total %d is undersized above %s msg/s", z.Total, phrase.Thousands(float64(z.Total)/sizing.MinTime().Seconds())), false
	}
	return "", false
}

func mustBeSized(c *workload.PlannedCase) bool {
	return !c.Sizes.AllowUndersized && c.Case.MeasuresThroughput() && workload.KindOf(&c.Case).Length == nil
}
