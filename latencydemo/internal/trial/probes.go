package trial

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/probe"
	"felix/latencydemo/internal/system"
)

// A probe replaces Felix with minimal senders and receivers. It measures what the bare transport can carry, as a baseline for
// the broker. In a one-hop probe, publishers connect directly to subscribers. In a two-hop probe, a relay forwards between them.
// In an echo probe, the subscribers send every message back.

// startProbe starts the relay, if the probe has one, and returns the address and certificate for the clients.
func (t *trial) startProbe(ctx context.Context) (brokerSide, *access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the probe's certificate: %w", err)
	}
	doc := brokerDoc{CertPEM: certPEM, KeyPEM: keyPEM}
	if t.tcpLink != nil { // the simulated network dictates the listening address
		doc.Host = t.tcpLink.Listen
	}
	a := &access{CAPEM: certPEM, Scopes: t.scopes()}
	if t.oneHop() {
		a.Listen = &doc // the subscribers listen instead of a relay
		return noRelay{}, a, nil
	}
	if t.Case.Topology == workload.TopologyInprocess {
		r, err := openRelay(t.Plan, doc)
		if err != nil {
			return nil, nil, err
		}
		a.Addr = r.relay.Addr()
		return r, a, nil
	}
	c, ready, err := t.startChild(ctx, "relay", roleDoc{Broker: &doc})
	if err != nil {
		return nil, nil, fmt.Errorf("relay: %w", err)
	}
	a.Addr = t.dialAddr(ready.Addr)
	return c, a, nil
}

// noRelay takes the place of the relay in a one-hop probe.
type noRelay struct{}

func (noRelay) mark(context.Context, int64) error                  { return nil }
func (noRelay) counters(context.Context) (*serverCounts, error)    { return nil, nil }
func (noRelay) stop(context.Context) (result *roleResult, _ error) { return nil, nil }

// localRelay is a relay inside this process.
type localRelay struct {
	relay   *probe.Relay
	monitor *transport.Monitor
	atMark  probe.Stats // the relay's counters at the end of the warm-up
}

func openRelay(p *Plan, doc brokerDoc) (*localRelay, error) {
	r := &localRelay{monitor: transport.NewMonitor(p.Sizes.ConnStats)}
	cfg, err := p.listenConfig(&doc, "relay", r.monitor)
	if err != nil {
		return nil, err
	}
	r.relay, err = probe.StartRelay(probe.RelayConfig{
		Config: cfg, Streams: p.Case.Streams, Fanout: p.Case.Fanout, Echo: p.Case.Probe.Echo(),
	})
	return r, err
}

// mark saves the counters at the end of the warm-up, for stop to subtract.
func (r *localRelay) mark(context.Context, int64) error {
	r.monitor.Mark()
	r.atMark = r.relay.Stats()
	return nil
}

// counters returns nil, because only a broker has such counters.
func (r *localRelay) counters(context.Context) (*serverCounts, error) { return nil, nil }

func (r *localRelay) stop(context.Context) (*roleResult, error) {
	stats, warmup := r.relay.Stats(), r.atMark
	err := r.relay.Close()
	stats.ReceivedMsgs -= warmup.ReceivedMsgs
	stats.SentMsgs -= warmup.SentMsgs
	stats.UnheardMsgs -= warmup.UnheardMsgs
	stats.WriteNs -= warmup.WriteNs
	stats.Reads.Sub(warmup.Reads)
	stats.Writes.Sub(warmup.Writes)
	res := &roleResult{Relay: &stats, Conns: r.monitor.Timelines()}
	if stats.UnheardMsgs > 0 {
		res.Warn = append(res.Warn,
			fmt.Sprintf("relay: %d deliveries were lost because their subscriber was missing", stats.UnheardMsgs))
	}
	return res, err
}

// network returns the trial's transport as a probe.Network.
func (p *Plan) network() probe.Network { return probe.Network(p.Case.Transport.String()) }

// listenConfig returns the configuration of a probe's listening end.
func (p *Plan) listenConfig(doc *brokerDoc, role string, monitor *transport.Monitor) (probe.Config, error) {
	tlsConf, err := transport.ServerTLS(doc.CertPEM, doc.KeyPEM)
	if err != nil {
		return probe.Config{}, err
	}
	tr := p.BrokerTransport()
	addr := p.Broker.QUICBind
	if doc.Host != "" {
		addr = net.JoinHostPort(doc.Host, "0")
	}
	return probe.Config{Network: p.network(), Addr: addr, TLS: tlsConf, Transport: transportConfig(tr, role, monitor)}, nil
}

// dialConfig returns the configuration of a probe's dialling end.
func (p *Plan) dialConfig(a *access, role string, conns int, monitor *transport.Monitor) (probe.Config, error) {
	var tlsConf *tls.Config
	if p.network() != probe.TCP {
		var err error
		if tlsConf, err = transport.ClientTLS(transport.ClientTLSOptions{CAPEM: a.CAPEM}); err != nil {
			return probe.Config{}, err
		}
	}
	return probe.Config{
		Network: p.network(), Addr: a.Addr, TLS: tlsConf, Transport: transportConfig(p.Transport, role, monitor), Conns: conns,
	}, nil
}

func connectProbePublishers(ctx context.Context, p *Plan, a *access, monitor *transport.Monitor) (system.Publishers, error) {
	c := &p.Case
	cfg, err := p.dialConfig(a, "publisher", c.PubConns, monitor)
	if err != nil {
		return nil, err
	}
	// When publishing at full speed (a flood), the Felix client coalesces small batches into one write. The probe imitates it.
	const (
		lengthBytes = 4        // the length prefix of each message
		smallBatch  = 16 << 10 // bytes
	)
	batchBytes := c.Batch * (c.MessageBytes() + lengthBytes)
	join := c.Load == workload.LoadFlood && batchBytes < smallBatch
	var streams [][]int
	for i := range c.Publishers {
		streams = append(streams, c.StreamsOf(i))
	}
	pc := probe.PublishersConfig{Config: cfg, Streams: streams, Echo: c.Probe.Echo(), Join: join}
	pubs, err := probe.OpenPublishers(ctx, pc)
	if err != nil {
		return nil, err
	}
	return probePublishers{pubs, join}, nil
}

// probePublishers adapts the publishers of a probe to system.Publishers.
type probePublishers struct {
	*probe.Publishers
	join bool // whether small batches are coalesced into one write
}

func (p probePublishers) Publisher(i int) system.Publisher {
	return probePublisher{p.Publishers.Publisher(i)}
}

// counts returns the counters that a probe keeps. The other fields are zero.
func (p probePublishers) counts() publisherCounts {
	stats := p.Stats()
	c := publisherCounts{
		Written: stats.WrittenMsgs, BlockedWriteNs: stats.WriteNs, WriterWakeups: stats.Writes, AckWakeups: stats.Echoes,
	}
	if !p.join { // the publisher itself waits for the write
		c.BlockedQueueNs = stats.WriteNs
	}
	for _, conn := range slices.Sorted(maps.Keys(stats.Streams)) {
		c.StreamsUsed = append(c.StreamsUsed, stats.Streams[conn])
	}
	return c
}

type probePublisher struct{ pub *probe.Publisher }

func (p probePublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (system.Ack, error) {
	echo, err := p.pub.PublishFunc(ctx, stream, sizes, fill)
	switch {
	case err != nil:
		return nil, err
	case echo == nil: // not an echo probe
		return system.Accepted, nil
	}
	return echo, nil
}

func connectProbeSubscribers(ctx context.Context, p *Plan, a *access, monitor *transport.Monitor) (system.Subscribers, error) {
	var cfg probe.Config
	var err error
	if a.Listen != nil {
		cfg, err = p.listenConfig(a.Listen, "subscriber", monitor)
	} else {
		cfg, err = p.dialConfig(a, "subscriber", p.Case.SubConns, monitor)
	}
	if err != nil {
		return nil, err
	}
	subs, err := probe.OpenSubscribers(ctx, probe.SubscribersConfig{
		Config: cfg, Listen: a.Listen != nil, Streams: p.Case.Streams, Fanout: p.Case.Fanout, Echo: p.Case.Probe.Echo(),
	})
	if err != nil {
		return nil, err
	}
	return probeSubscribers{subs}, nil
}

// probeSubscribers adapts the subscribers of a probe to system.Subscribers.
type probeSubscribers struct{ subs *probe.Subscribers }

func (s probeSubscribers) Subscribe(_ context.Context, stream, i int) (system.Subscription, error) {
	return probeSubscription{s.subs.Subscription(stream, i)}, nil
}

func (s probeSubscribers) addr() string                { return s.subs.Addr() }
func (s probeSubscribers) Close(context.Context) error { return s.subs.Close() }

type probeSubscription struct{ *probe.Subscription }

func (s probeSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		payloads, err := s.Next(ctx)
		if err != nil {
			return err
		}
		deliver(payloads)
	}
}

func (s probeSubscription) Dropped() uint64 { return 0 } // a probe never drops
func (s probeSubscription) ID() uint64      { return 0 } // no counter refers to a probe's subscription
func (s probeSubscription) counts() subscriptionCounts {
	return subscriptionCounts{Wakeups: s.Wakeups()}
}

// recordProbe records which probe ran, and which fields of the record a probe cannot fill.
func (t *trial) recordProbe(r *runrecord.Record) {
	c := &t.Case
	if c.Probe == workload.ProbeNone {
		return
	}
	p := &runrecord.Probe{
		Name: c.Probe.String(), Transport: c.Transport.String(), Hops: c.Probe.Hops(), RTT: c.Probe.Echo(),
		Unavailable: map[string]string{}, // the reason, per field name
	}
	r.Probe = p
	p.Unavailable["config.broker"] = "a probe has no broker"
	p.Unavailable["config.client"] = "a probe has no client of the broker"
	r.Config.Broker, r.Config.Client = nil, nil
	if c.Probe.Echo() {
		// The subscribers measured one-way times, which would be misread next to the round-trip result.
		for i := range r.Intervals {
			r.Intervals[i].P50Ns, r.Intervals[i].P99Ns = nil, nil
		}
		for i := range r.Subscribers {
			r.Subscribers[i].P50Ns, r.Subscribers[i].P99Ns = nil, nil
		}
		const why = "an echo measures round trips, in latency.end_to_end; " +
			"latency.network is the way to the answering end"
		p.Unavailable["intervals.p50_ns"], p.Unavailable["subscribers.p50_ns"] = why, why
	}
	if !t.overQUIC() {
		r.Config.Transport = nil
		r.UDP = nil
		p.Unavailable["config.transport"] = "these settings apply only to QUIC"
		p.Unavailable["udp"] = "the probe sends no UDP"
		p.Unavailable["conns"] = "TCP: latencydemo does not read the kernel's connection statistics"
		p.Unavailable["rates.wire_bytes_sent"] = "TCP: latencydemo does not read the kernel's connection statistics"
	}
}
