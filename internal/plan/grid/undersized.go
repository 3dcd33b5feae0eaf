package grid

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// Undersized says why the total of a case is too small for a valid rate, or returns "". Unless that is certain, it depends on the
// speed of the server.
func Undersized(c *workload.PlannedCase) (why string, certain bool) {
	z := &c.Sizes
	if z.Total == 0 || !mustBeSized(c) {
		return "", false
	}
	sizing := runsize.Sizing{
		MaxDeliveries: cmp.Or(z.MaxDeliveries, workload.DefaultMaxDeliveries),
		Saturating:    c.Case.Load == workload.LoadSaturate, Given: true,
	}.For(&c.Case)
	batch := int64(c.Case.Batch * c.Case.AllPublishers())
	messages := z.Total + batch - 1 // each publisher may complete its last batch
	fails := func(elapsed time.Duration) bool {
		grade, _ := sizing.Grade(runsize.RunProgress{
			RunBytes: messages * int64(sizing.MessageBytes), Deliveries: messages * int64(max(1, c.Case.Fanout)), Elapsed: elapsed,
		})
		return grade == runsize.GradeUndersized
	}
	total := float64(z.Total)
	switch {
	case fails(sizing.MinTime()):
		return fmt.Sprintf("total %d is undersized: its %s fit into buffers", z.Total, workload.MB(z.Total*int64(sizing.MessageBytes))), true
	case fails(seconds(total / messagesPerSec(&c.Case))):
		return fmt.Sprintf("total %d is undersized above %s msg/s", z.Total, phrase.Thousands(total/sizing.MinTime().Seconds())), false
	}
	return "", false
}

// TooBrief says why the duration of a case is likely too short for a valid rate, or returns "". It is not for trials in slices.
func TooBrief(c *workload.PlannedCase) string {
	z := &c.Sizes
	least := runsize.Sizing{Saturating: c.Case.Load == workload.LoadSaturate}.For(&c.Case).MinTime()
	if z.Duration == 0 || z.Duration >= least || !mustBeSized(c) {
		return ""
	}
	neededPerSec := float64(runsize.LeastGivenBytes) / z.Duration.Seconds()
	if messagesPerSec(&c.Case)*float64(c.Case.MessageBytes()) >= neededPerSec {
		return ""
	}
	return fmt.Sprintf("duration %v is undersized below %s MB/s: leave it out", z.Duration, phrase.InMB(neededPerSec))
}

func mustBeSized(c *workload.PlannedCase) bool {
	return !c.Sizes.AllowUndersized && c.Case.MeasuresThroughput() && workload.KindOf(&c.Case).Length == nil
}
