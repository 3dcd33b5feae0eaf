package recorder

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// crowd returns the results of the clients beside the load, or nil if there are none.
func (j *job) crowd() *runrecord.Crowd {
	seen := optional.OrZero(j.Results.Crowd).Crowd
	if seen == nil {
		return nil
	}
	c := &runrecord.Crowd{
		Dropped: seen.Dropped.N, Misaddressed: seen.Misaddressed,
		ServerBytesBefore: j.Crowd.ServerBytesBefore, ServerBytesAfter: j.Crowd.ServerBytesAfter,
	}
	if j.CrowdConns() > 0 {
		c.Idle = arrivalsRecord(&seen.Idle)
	}
	if j.has(workload.PassingClients) {
		c.Churn = arrivalsRecord(&seen.Churn)
		c.SubscriptionDelay = optional.NonZero(seen.SubscriptionDelay)
	}
	return c
}

func arrivalsRecord(a *role.Arrivals) *runrecord.Arrivals {
	record := &runrecord.Arrivals{Tried: a.Tried, Done: a.Done, Failed: map[runrecord.CrowdFailure]int64{}}
	for cause, f := range a.Failed {
		record.Failed[cause] = f.N
	}
	if a.Latency != nil {
		record.Latency = new(a.Latency.Summary())
		record.PerSec = new(float64(a.Latency.N()) / time.Duration(a.SpanNs).Seconds())
	}
	return record
}
