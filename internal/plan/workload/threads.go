package workload

import "cmp"

// StartsServer reports whether the bench starts a server, or a relay in its place, as a process of its own.
func StartsServer(c *Case) bool {
	return c.Topology != TopologyInprocess && c.Topology != TopologyExternal && !c.Probe.isDirect()
}

// ServerCPULimit returns how many CPUs Procs and CPUs leave to a server that the bench starts, or 0 if they do not limit it.
func ServerCPULimit(c *Case) int {
	procs, pinned := int(c.Procs), len(c.CPUs.Of(RoleBroker))
	return cmp.Or(min(procs, pinned), procs, pinned)
}

// StartsUnlimitedServer reports whether the bench starts a server whose threads and CPUs the user has not limited.
func StartsUnlimitedServer(c *Case) bool { return StartsServer(c) && ServerCPULimit(c) == 0 }

// ServerChoosesThreads reports whether the bench starts a server and leaves its threads to it.
func ServerChoosesThreads(c *Case) bool { return StartsUnlimitedServer(c) && !FollowsFelix(c) }

// FollowsFelix reports whether the load sends as fast as Felix, or the relay in its place, lets it. A broker that chose its own threads
// under such a load would take the CPUs of its clients in some trials and not in others.
func FollowsFelix(c *Case) bool {
	return c.System == SystemFelix && (c.Unpaced() || c.Load == LoadClosed)
}

// SendsOneAtATime reports whether a single message is under way at any time, so that a second thread of the server has nothing to do.
func SendsOneAtATime(c *Case) bool { return c.Lone && c.Publishers*c.TenantCount() == 1 }

// ClientsTakeAllCPUs reports whether the clients get no share of the CPUs, but all. Those of other systems than Felix read the
// socket in one goroutine and handle messages in another. On two processors, NATS delivered 1.27 times as much with GOMAXPROCS 2
// as with 1, and Felix 0.89 times as much (12 pairs). But see HasManyFelixClients.
func ClientsTakeAllCPUs(c *Case) bool {
	return c.System != SystemFelix && c.Unpaced() || HasManyFelixClients(c)
}

// HasManyFelixClients reports whether so many clients of Felix send single messages at full speed that they need more CPU time
// than the broker, which handles such messages in batches. An equal share of the CPUs would make the clients the bottleneck.
func HasManyFelixClients(c *Case) bool {
	const many = 16
	return c.System == SystemFelix && c.Unpaced() && c.Batch == 1 && c.PublisherPools()*c.TenantCount() >= many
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
