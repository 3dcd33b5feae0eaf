package workload

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"felix/internal/small/enum"
)

// Probe is a minimal stand-in for the broker, with its own publishers and subscribers. Benchmarking
// a probe gives a baseline: the best result that any broker could achieve on this machine.
type Probe int

const (
	ProbeNone      Probe = iota // no probe: measure the real broker
	ProbeRaw                    // publishers send directly to subscribers
	ProbeRelay                  // a relay copies every frame to all subscribers of its stream
	ProbeEcho                   // like ProbeRaw, but subscribers send every frame back
	ProbeEchoRelay              // like ProbeEcho, but through a relay
)

var probeTexts = enum.Names[Probe]{"none", "raw", "relay", "echo", "echo-relay"}

// Hops returns the number of connections between a publisher and a subscriber.
func (v Probe) Hops() int {
	if v.isDirect() {
		return 1
	}
	return 2
}

// isDirect reports whether publishers connect to subscribers, with no broker or relay in between.
func (v Probe) isDirect() bool { return v == ProbeRaw || v == ProbeEcho }

// Echo reports whether the probe measures round trips.
func (v Probe) Echo() bool { return v == ProbeEcho || v == ProbeEchoRelay }

// Type returns the valid names except "none", for the flag's help.
func (v Probe) Type() string { return strings.Join(probeTexts[ProbeRaw:], "|") }

// Flags and JSON spell a Probe by its name.

func (v Probe) String() string                { return probeTexts.Name(v) }
func (v *Probe) Set(s string) error           { return probeTexts.Set(v, s) }
func (v Probe) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Probe) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// Kind returns the label of the case in result records: "case" for the real broker, otherwise
// "raw", "relay" or "echo". Both echo probes have the same label.
func (c Case) Kind() string {
	switch c.Probe {
	case ProbeNone:
		return "case"
	case ProbeEchoRelay:
		return ProbeEcho.String()
	}
	return c.Probe.String()
}

// Transport is the network protocol of a probe. A broker always uses QUIC.
type Transport int

const (
	TransportQUIC Transport = iota
	TransportTLS            // TLS over TCP
	TransportTCP            // unencrypted
)

var transportTexts = enum.Names[Transport]{"quic", "tls", "tcp"}

// Flags and JSON spell a Transport by its name.

func (v Transport) String() string                { return transportTexts.Name(v) }
func (v *Transport) Set(s string) error           { return transportTexts.Set(v, s) }
func (v Transport) Type() string                  { return strings.Join(transportTexts, "|") }
func (v Transport) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Transport) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// resolveProbe validates a case that measures a Probe instead of the broker, and sets the fields
// that the probe dictates. The counts must already be resolved; Load and Acks may still be "auto".
//
// Parameters that the probe does not support are rejected rather than ignored. Otherwise two cases
// that behave identically would be recorded as different benchmarks.
func (c *Case) resolveProbe() error {
	if c.Probe == ProbeNone {
		if c.Transport != TransportQUIC {
			return FactorErrorf("transport", "%s: want quic; only a probe can use another transport", c.Transport)
		}
		return nil
	}
	if err := cmp.Or(c.checkProbeTopology(), c.checkProbeFeatures(), c.checkProbeCounts()); err != nil {
		return err
	}
	if c.Transport != TransportQUIC {
		if err := c.resolveProbeOverTCP(); err != nil {
			return err
		}
	}
	if c.Probe.Echo() {
		return c.resolveEchoProbe()
	}
	return c.resolveOneWayProbe()
}

// checkProbeTopology rejects the layouts of processes in which the probe cannot run.
func (c *Case) checkProbeTopology() error {
	switch {
	case c.Topology == TopologyExternal:
		return c.probeError(FactorErrorf("topology", "external: a probe does not use a running broker"))
	case c.Topology == TopologyCluster && c.Probe.isDirect():
		return c.probeError(FactorErrorf("topology", "cluster: want a probe with a relay, relay or echo-relay; "+
			"it runs where the broker would"))
	}
	return nil
}

// checkProbeFeatures rejects the features that only the broker and its client library have.
func (c *Case) checkProbeFeatures() error {
	const fixedStreams = "a probe has a QUIC stream for each stream of a publisher"
	switch {
	case c.Encoding != EncodingBinary:
		return c.probeError(FactorErrorf("encoding", "%s: a probe only sends binary frames", c.Encoding))
	case c.Sharding != ShardingHashStream:
		return c.probeError(FactorErrorf("sharding", "%s: %s", c.Sharding, fixedStreams))
	case c.Policy != PolicyLossless:
		return c.probeError(FactorErrorf("policy", "%s: a probe never drops messages", c.Policy))
	case c.PubStreamsPerConn != 1:
		return c.probeError(FactorErrorf("pub_streams_per_conn", "%d: %s", c.PubStreamsPerConn, fixedStreams))
	case len(c.BrokerSet) > 0:
		return c.probeError(errors.New("--broker-set: a probe has no broker"))
	case len(c.ClientSet) > 0:
		return c.probeError(errors.New("--client-set: a probe does not use the client library"))
	}
	return nil
}

// checkProbeCounts checks the numbers of subscribers, publishers and connections.
func (c *Case) checkProbeCounts() error {
	oneToOne := c.Probe != ProbeRelay // each stream has one publisher and one subscriber
	switch {
	case oneToOne && c.Fanout != 1:
		return c.probeError(FactorErrorf("fanout", "%d: want 1; only probe relay has several subscribers", c.Fanout))
	case oneToOne && c.Publishers != c.Streams:
		return c.probeError(FactorErrorf("publishers", "%d with --streams %d: want one publisher for each stream",
			c.Publishers, c.Streams))
	case c.Transport == TransportQUIC && c.PubConns > c.publisherStreams():
		return c.probeError(FactorErrorf("pub_conns", "%d: want at most %d, one for each publisher's stream",
			c.PubConns, c.publisherStreams()))
	case c.Probe.isDirect() && c.SubConns != c.Subscribers():
		return c.probeError(FactorErrorf("sub_conns", "%d: publishers connect directly to subscribers; use --pub-conns",
			c.SubConns))
	}
	return nil
}

// resolveProbeOverTCP validates a probe over TCP or TLS and sets PubConns. Each stream needs its
// own connection.
func (c *Case) resolveProbeOverTCP() error {
	pubConnsUnset := c.PubConns == 1
	switch {
	case !pubConnsUnset && c.PubConns != c.publisherStreams():
		return c.ownConnsError(c.PubConns)
	case c.SubConns != c.Subscribers():
		return c.probeError(FactorErrorf("sub_conns", "%d over %s: each subscriber has its own connection; "+
			"leave --sub-conns out", c.SubConns, c.Transport))
	case len(c.TransportSet) > 0:
		return c.probeError(fmt.Errorf("--transport-set over %s: these settings apply only to QUIC", c.Transport))
	case c.Profile != "" && c.Profile != DefaultProfile:
		return c.probeError(FactorErrorf("profile", "%s over %s: a probe uses only the QUIC settings of a profile",
			c.Profile, c.Transport))
	}
	c.PubConns = c.publisherStreams()
	return nil
}

func (c *Case) ownConnsError(pubConns int) error {
	return c.probeError(FactorErrorf("pub_conns", "%d over %s: each stream of a publisher has its own connection; "+
		"leave --pub-conns out", pubConns, c.Transport))
}

// resolveEchoProbe sets Acks and Load. Publishers wait for the echo as they would for an ack.
func (c *Case) resolveEchoProbe() error {
	acks := AcksPerBatch
	if c.Batch == 1 {
		acks = AcksPerMessage
	}
	canBeClosedLoop := c.Load == LoadAuto || c.Load == LoadClosed

	// A publisher that sends several frames before it reads any echo must not fill the buffers of
	// the return path.
	const maxInFlightBytes = 1 << 20
	const lengthPrefixBytes = 4
	frameBytes := c.Batch * (c.MessageBytes() + lengthPrefixBytes)
	inFlightBytes := c.Inflight * frameBytes

	switch {
	case c.Acks != AcksAuto && c.Acks != acks:
		return c.probeError(FactorErrorf("acks", "%s: want %s, because an echo answers every frame", c.Acks, acks))
	case c.Rate > 0 || !canBeClosedLoop:
		return c.probeError(FactorErrorf("rate", "and --load cannot be used with an echo, which is always a closed loop"))
	case c.Inflight > 1 && inFlightBytes > maxInFlightBytes:
		return c.probeError(FactorErrorf("inflight", "%d: %s would be in flight, want at most %s",
			c.Inflight, MB(int64(inFlightBytes)), MB(maxInFlightBytes)))
	}
	c.Acks = acks
	c.Load = LoadClosed
	return nil
}

// resolveOneWayProbe sets Acks for a probe that sends nothing back to its publishers.
func (c *Case) resolveOneWayProbe() error {
	switch {
	case c.Acks != AcksAuto && c.Acks != AcksNone:
		return c.probeError(FactorErrorf("acks", "%s: this probe sends no acks; want none, or use probe echo-relay", c.Acks))
	case c.Load == LoadClosed:
		return c.probeError(FactorErrorf("load", "closed: this probe sends no acks; "+
			"want flood, saturate or open, or use probe echo-relay"))
	}
	c.Acks = AcksNone
	return nil
}

// probeError appends the name of the probe.
func (c *Case) probeError(err error) error {
	return fmt.Errorf("%w (probe %s)", err, c.Probe)
}

// defaultPubConns returns the default of --pub-conns. Over TCP, every stream of a publisher needs
// its own connection.
func (c Case) defaultPubConns() int {
	if c.Transport != TransportQUIC {
		return c.publisherStreams()
	}
	return 1
}

// publisherStreams counts the (publisher, stream) pairs. A stream that several publishers share
// counts once per publisher, because each publisher opens its own QUIC stream.
func (c Case) publisherStreams() int {
	n := 0
	for p := range c.Publishers {
		n += len(c.StreamsOf(p))
	}
	return n
}
