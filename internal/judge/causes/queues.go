package causes

import (
	"fmt"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// NotableWait is the share of the time from which the waits for a queue can move a high percentile.
const NotableWait = 0.01

// FullQueue returns the last of Felix's queues that has dropped messages, or has made them wait for more than a share of the
// time. A full queue backs up all before it, so the bottleneck is what empties that one. It returns nil if none was full.
func FullQueue(r *runrecord.Record, share float64) *runrecord.Checkpoint {
	for i, q := range slices.Backward(r.Checkpoints) {
		if q.Shed() > 0 || float64(optional.OrZero(q.BlockedNs)) > share*float64(r.Rates.WindowNs) {
			return &r.Checkpoints[i]
		}
	}
	return nil
}

// fullQueueText continues the evidence with the place in Felix's broker before which the messages wait, if there is one.
func fullQueueText(r *runrecord.Record) string {
	const firstOfBroker = 3
	if q := FullQueue(r, most); q != nil && q.Number >= firstOfBroker {
		return fmt.Sprintf("; the %s (%d) is full", q.Name, q.Number)
	}
	return ""
}
