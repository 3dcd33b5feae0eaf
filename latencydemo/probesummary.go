package main

import (
	"strings"

	"felix/internal/workload"
)

// A probe is a minimal stand-in for the broker, such as a relay. Measuring a probe shows how much of a result is due to the
// network and the benchmark tool rather than the broker. This file holds the summary lines that are specific to probes.

// probeHead adds the opening lines of the verbose summary, which identify and describe the probe.
func (s *summary) probeHead() {
	s.Line("probe", "%s", s.run.Case.Key)
	s.Line("", "%s", probeText(&s.run.Case.Case))
	s.Line("lossless", "a probe drops nothing   topology %s   seed %d", s.run.Case.Topology, s.run.Case.Seed)
}

// probeText describes the route that messages take through the probe, and how its results relate to a broker's. A hop is one
// network transfer, so a message through a broker takes two hops.
func probeText(c *workload.Case) string {
	overTransport := "over " + strings.ToUpper(c.Transport.String())
	switch c.Probe {
	case workload.ProbeRaw:
		return "one hop " + overTransport + ", from publisher to subscriber: only wire bytes are comparable with a broker, " +
			"where every message crosses the wire twice"
	case workload.ProbeRelay:
		return "two hops " + overTransport + " through a minimal store-and-forward relay: " +
			"an upper limit for a broker's throughput"
	case workload.ProbeEcho:
		return "one hop " + overTransport + " and back: latencies are round trips"
	}
	// The remaining probe is echo-relay.
	return "two hops " + overTransport + " through a minimal relay, and back: latencies are round trips, " +
		"and half a round trip is a lower limit for a broker's latency"
}
