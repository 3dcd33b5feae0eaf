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

// Handover is a point on the way through Felix at which one component can block on the next.
type Handover struct {
	Waiter, WaitsFor string
	Queue            string // the checkpoint between them, or else
	Writer           string // the role of the end of the connection between them
}

// Handovers are in order from publishers to subscribers. A feeder passes the messages of one subscriber to the writer of its connection.
var Handovers = []Handover{
	{"the publishers", "the publishing client", "client admission", ""},
	{"the publishers", "the publishing client", "client queue", ""},
	{"the publishing client", "the connection to the broker, or the broker", "", "publisher"},
	{"the broker's ingress", "the broker's publish queue", "ingress admission", ""},
	{"the broker's ingress", "the broker's publish queue", "publish queue", ""},
	{"the broker's publish queue", "the broker's feeders", "subscriber queue", ""},
	{"the broker's feeders", "the broker's writers", "writer queue", ""},
	{"the broker's writers", "the connections to the subscribers, or the subscribers", "", roleServer},
}

// blockedAt returns the share of the time for which the waiter of h was blocked. Several that wait at once make it more than 1.
func blockedAt(r *runrecord.Record, h Handover) float64 {
	countedNs := optional.Or(r.CostNs, r.Rates.WindowNs)
	if i := slices.IndexFunc(r.Checkpoints, func(q runrecord.Checkpoint) bool { return q.Name == h.Queue }); i >= 0 {
		return ratio(optional.OrZero(r.Checkpoints[i].BlockedNs), countedNs)
	}
	conns := sendersOf(r, length(countedNs))
	if i := slices.IndexFunc(conns, func(s sender) bool { return s.Role == h.Writer }); i >= 0 {
		return ratio(optional.OrZero(conns[i].WriteBlockedNs), countedNs)
	}
	return 0
}
