package options

import (
	"fmt"

	"felix/internal/cli"
	"felix/internal/plan/workload"
)

// ProbeFor derives the probe's workload from the resolved case c, keeping the payload, batch, fanout,
// publishers and topology. It returns a *cli.UsageError if the two cannot be compared.
func ProbeFor(c workload.Case, probe workload.Probe, transport workload.Transport) (workload.Case, error) {
	if no := workload.Refuses(&c, workload.UseAgainst); no != nil {
		return c, cli.Usagef(no.Hint, "%s", no.Text)
	}
	resolved, err := resolveProbe(c, probe, transport)
	if err != nil {
		return c, cli.Usagef(probeHint(c, transport), "%w", err)
	}
	return resolved, nil
}

// probeHint names a probe that fits the case, if there is one.
func probeHint(c workload.Case, transport workload.Transport) string {
	for _, probe := range []workload.Probe{workload.ProbeRelay, workload.ProbeEchoRelay} {
		if _, err := resolveProbe(c, probe, transport); err == nil {
			return fmt.Sprintf("use --against %s", probe)
		}
	}
	return "no probe fits this case: " + workload.WithoutProbeHint
}

func resolveProbe(c workload.Case, probe workload.Probe, transport workload.Transport) (workload.Case, error) {
	if err := checkComparable(c, probe, transport); err != nil {
		return c, err
	}
	resolved, err := adaptToProbe(c, probe, transport).Resolve()
	if err != nil {
		return c, fmt.Errorf("--against %s: %w", probe, err)
	}
	return resolved, nil
}

// checkComparable returns an error if the probe cannot measure what the case measures.
func checkComparable(c workload.Case, probe workload.Probe, transport workload.Transport) error {
	waitsForAcks := !c.MeasuresThroughput() && c.Load != workload.LoadOpen
	switch {
	case probe.Echo() && c.LatencyKind() != workload.KindLatency:
		return fmt.Errorf("--against %s needs a latency case, but load %s with batch %d measures queueing delay",
			probe, c.Load, c.Batch)
	case !probe.Echo() && waitsForAcks:
		return fmt.Errorf("--against %s: the case waits for acks, but this probe sends none", probe)
	case probe.Hops() == 1 && transport != workload.TransportQUIC:
		return fmt.Errorf("--against %s compares bytes on the wire, which cannot be counted over %s", probe, transport)
	}
	return nil
}

// adaptToProbe returns c as a case of the probe. It resets the options that the probe does not
// support, because Resolve would reject them. Resolve then replaces the zero and auto values with
// the probe's defaults.
func adaptToProbe(c workload.Case, probe workload.Probe, transport workload.Transport) workload.Case {
	c.Probe = probe
	c.Transport = transport

	// No probe lets the user choose these.
	c.Acks = workload.AcksAuto
	c.Encoding = workload.EncodingBinary
	c.Policy = workload.PolicyLossless
	c.Sharding = workload.ShardingHashStream
	c.PubStreamsPerConn = 1
	c.BrokerSet = nil
	c.ClientSet = nil

	// Echo publishers wait for replies, so they cannot keep a fixed rate.
	keepsRate := c.Load == workload.LoadOpen && !probe.Echo()
	if !keepsRate && c.Load != workload.LoadSaturate {
		c.Load = workload.LoadAuto
		c = c.AtEvenRate(0)
		c.Arrival = workload.ArrivalConstant
	}
	if !probe.Echo() {
		c.Inflight = 1 // the default; the publisher has no replies to wait for
	}
	if probe.Hops() == 1 {
		c.SubConns = 0 // publishers connect directly to subscribers
	}
	// Other transports have no QUIC settings and use one connection per stream.
	if transport != workload.TransportQUIC {
		c.TransportSet = nil
		c.Profile = ""
		c.PubConns = 0
		c.SubConns = 0
	}
	return c
}
