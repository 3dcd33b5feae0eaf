package runsize

import (
	"time"

	"felix/internal/plan/workload"
)

// LeastLeadSlack is the LeadSlack of a few clients.
const LeastLeadSlack = 10 * time.Millisecond

// LeadSlack returns how much work an automatic lead keeps waiting in queues, so that no stage runs dry while another waits for
// a CPU.
//
// With many clients it must also outlast several turns of all of them. Otherwise each send carries one message, and the low rate
// keeps the lead low: with 10 ms for 800 streams, nats-server delivered a sixth of what it can, and with 200 ms Felix a third.
func LeadSlack(c *workload.Case) time.Duration {
	const perClient, most = time.Millisecond, time.Second
	return min(max(LeastLeadSlack, time.Duration(LeadShares(c))*perClient), most)
}

// LongestLeadSlack returns the slack whose queue is small against a run that cannot go on until it is valid. duration is 0 if it is
// unknown.
func LongestLeadSlack(duration time.Duration) time.Duration {
	return max(duration, MinThroughputTime) / 10
}

// LeadShares returns among how many streams, or publishing connections if those are more, a lead is divided.
func LeadShares(c *workload.Case) int {
	return max(1, c.AllStreams(), min(c.Publishers, c.PubConns)*c.TenantCount())
}
