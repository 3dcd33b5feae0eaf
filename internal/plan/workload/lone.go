package workload

// A closed loop of single messages can wait in two ways. If it waits only for the ack, the next message leaves while the last is
// still being delivered, and the latency includes a queue of the bench's own making. So by default it also waits for the
// deliveries. That is no factor of its own: a user who gives --load closed or --inflight gets the loop that waits for acks only.

// The key of a case with Lone has the term LoneFactor=LoneLevel. So nothing takes the two loops for the same case, and a selector
// such as load=closed matches both.
const LoneFactor, LoneLevel = "waits", "delivery"

// leavesLoopOpen reports whether an unresolved case may become Lone, or has been so.
func (c *Case) leavesLoopOpen() bool { return c.Lone || c.Load == LoadAuto && c.Inflight == 0 }

// canBeLone reports whether it makes sense for the publishers of a resolved case to wait for the deliveries.
func (c *Case) canBeLone() bool {
	// In a fault, waiting would hide the messages that the subscribers miss.
	oneAtATime := c.Load == LoadClosed && c.Inflight == 1 && Has(c, LatencyResult) && c.LatencyKind() == KindLatency
	hindered := len(c.Slow) > 0 || len(c.Stall) > 0 || c.Overload
	return oneAtATime && c.endsAtSubscribers() && !hindered && c.Topology != TopologyCluster
}

// endsAtSubscribers is false if the way of a message ends at its publisher, who therefore waits for all of it anyway.
func (c *Case) endsAtSubscribers() bool { return !Has(c, EndAtPublishers) && !c.Probe.Echo() }

// WaitsForAcksOnly reports whether a resolved case times single messages in a closed loop whose acks may outrun the deliveries.
func (c Case) WaitsForAcksOnly() bool {
	return c.Load == LoadClosed && !c.Lone && c.endsAtSubscribers() && c.LatencyKind() == KindLatency
}
