package runsize

import (
	"math"
	"time"

	"felix/internal/plan/workload"
)

// LinkBytesPerSec estimates the highest publish rate that the emulated network of c can carry to all subscribers. It is infinite if
// the network sets no limit.
func LinkBytesPerSec(c *workload.Case) float64 {
	limit := math.Inf(1)
	if c.Link.Rate > 0 {
		limit = float64(c.Link.BytesPerSec()) / float64(max(1, c.Fanout))
	}
	if c.Link.RTT > 0 && c.Link.Loss > 0 {
		// Random loss limits each connection to mathisConstant * packetBytes / (RTT * sqrt(loss)). See
		// Mathis et al., "The macroscopic behavior of the TCP congestion avoidance algorithm", 1997.
		const mathisConstant = 1.22
		const packetBytes = 1400
		lossFraction := c.Link.Loss / 100
		numerator := float64(c.PubConns) * mathisConstant * packetBytes
		denominator := c.Link.RTT.Seconds() * math.Sqrt(lossFraction)
		limit = min(limit, numerator/denominator)
	}
	return limit
}

// FloodLead returns the lead that holds back a flood of automatic length, or 0 for none.
//
// A flood must publish several times what the buffers hold. If its link cannot carry that within MaxAutoTime, the run would never
// be valid, and the drain would take even longer than the run. A lead of many seconds keeps both hops as busy as the flood does.
// A case that is about full queues gets none.
func FloodLead(c *workload.Case) workload.Lead {
	const (
		buffers      = 100 << 20 // of Felix, with its usual settings
		stock        = 10 * time.Second
		leastBatches = 2 // one for each hop
	)
	onlyMeasuresRate := c.MeasuresThroughput() && c.Policy == workload.PolicyLossless && len(c.Slow) == 0 && c.Stall.Until() == 0
	if c.Load != workload.LoadFlood || !onlyMeasuresRate || workload.Has(c, workload.NoDeliveries) {
		return 0
	}
	bytesPerSec := LinkBytesPerSec(c)
	if MaxBacklogShare*bytesPerSec*MaxAutoTime.Seconds() >= buffers {
		return 0
	}
	return workload.Lead(max(int64(bytesPerSec*stock.Seconds()), int64(leastBatches*c.Batch*c.LargestMessage())))
}
