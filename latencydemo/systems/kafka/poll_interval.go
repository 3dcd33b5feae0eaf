package kafka

import (
	"fmt"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// pollIntervalWarning returns a warning if a subscriber can pause for longer than max.poll.interval.ms, and otherwise "". Java's
// consumer then leaves its group. Our library only tells the group how long to wait in a rebalance.
func pollIntervalWarning(t *driver.Trial) string {
	c := &t.Case
	pause, why := c.Stall.Longest(), "--stall"
	for _, slow := range c.Slow {
		each, polled := slow.SecondsFor(c.MessageBytes()), min(c.Batch, javaPollRecords)
		ofMember := c.PeakRate() / float64(c.Streams*min(c.Members(), c.PartitionCount()))
		if pilesUp := c.Unpaced() || workload.Has(c, workload.PlannedPileUp) || ofMember*each > 1; pilesUp {
			polled = javaPollRecords
		}
		if work := time.Duration(min(each*float64(polled), javasLongest.Seconds()) * float64(time.Second)); work > pause {
			pause, why = work, "--slow and a poll of "+phrase.Count(polled, "message")
		}
	}
	consumer, _ := parseConsumer(t) // Promise has checked the settings
	if pause <= consumer.rebalance {
		return ""
	}
	return fmt.Sprintf("with %s, a consumer does not poll for %v, but max.poll.interval.ms allows %v: "+
		"Java's consumer would leave its group, and ours goes on", why, pause.Round(time.Millisecond), consumer.rebalance)
}
