package workload

// BrokerChoosesThreads reports whether the bench starts Felix's broker, or a relay in its place, and leaves its threads to it.
func BrokerChoosesThreads(c *Case) bool {
	ownProcess := c.Topology != TopologyInprocess && c.Topology != TopologyExternal
	return c.System == SystemFelix && !c.Probe.isDirect() && ownProcess && c.Procs == 0 && len(c.CPUs.Of(RoleBroker)) == 0
}

// ProcessorShares returns the number of equal shares into which the machine's processors are divided,
// or 0 if they are not divided. On several machines or with a running server, that is sharing: the trial's processes on this one.
func ProcessorShares(c *Case, sharing int) int {
	switch c.Topology {
	case TopologyProcesses:
		return 2 // the broker and the clients
	case TopologySplit:
		if c.Probe != ProbeNone && c.Probe.Hops() == 1 {
			return 2 // publishers and subscribers, connected directly
		}
		return 3 // publishers, subscribers, and the broker or relay
	case TopologyCluster, TopologyExternal:
		return sharing
	case TopologyInprocess:
		if c.LatencyKind() == KindLatency {
			// With two threads on two processors, the kernel often leaves a woken thread on the waker's
			// processor, although the other one is idle. Its goroutines then wait for the next kernel tick.
			// The p99 of single messages was 4.1 ms with two threads and 0.12 ms with one (6 pairs).
			return 2
		}
	}
	return 0 // one process carries the whole load
}
