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

// A probe measures what the network can carry, to compare a broker with it. With one hop, publishers connect to subscribers.
// With two hops, a relay stands between them. In an echo probe, the subscribers send every message back.

// startProbe starts the relay, if the probe has one.
func (t *trial) startProbe(ctx context.Context) (brokerSide, *access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the probe's certificate: %w", err)
	}
	doc := brokerDoc{CertPEM: certPEM, KeyPEM: keyPEM}
	if t.tcpLink != nil { // a simulated network, which has an address for the listening end
		doc.Host = t.tcpLink.Listen
	}
	a := &access{CAPEM: certPEM, Scopes: t.scopes()}
	if t.oneHop() {
		a.Listen = &doc // for the subscribers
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
	atMark  probe.Stats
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

// mark remembers the counts at the end of the warm-up. stop subtracts them.
func (r *localRelay) mark(context.Context, int64) error {
	r.monitor.Mark()
	r.atMark = r.relay.Stats()
	return nil
}

// counters returns nil, because only a broker has such counters.
func (r *localRelay) counters(context.Context) (*serverCounts, error) { return nil, nil }

func (r *localRelay) stop(context.Context) (*roleResult, error) {
	now, was := r.relay.Stats(), r.atMark
	err := r.relay.Close()
	now.ReceivedMsgs -= was.ReceivedMsgs
	now.SentMsgs -= was.SentMsgs
	now.UnheardMsgs -= was.UnheardMsgs
	now.WriteNs -= was.WriteNs
	now.Reads.Sub(was.Reads)
	now.Writes.Sub(was.Writes)
	res := &roleResult{Relay: &now, Conns: r.monitor.Timelines()}
	if now.UnheardMsgs > 0 {
		res.Warn = append(res.Warn,
			fmt.Sprintf("relay: %d deliveries were lost because their subscriber was missing", now.UnheardMsgs))
	}
	return res, err
}

// network returns the transport of the case in the words of package probe.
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
	// In a flood, our client writes small batches together, and larger ones at once. So does the probe.
	batchBytes := c.Batch * (c.MessageBytes() + 4) // each message follows its length
	join := c.Load == workload.LoadFlood && batchBytes < 16<<10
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

type probePublishers struct {
	*probe.Publishers
	join bool
}

func (p probePublishers) Publisher(i int) system.Publisher {
	return probePublisher{p.Publishers.Publisher(i)}
}

// counts leaves out what a probe does not count.
func (p probePublishers) counts() publisherCounts {
	now := p.Stats()
	c := publisherCounts{Written: now.WrittenMsgs, BlockedWriteNs: now.WriteNs, WriterWakeups: now.Writes, AckWakeups: now.Echoes}
	if !p.join { // the publisher itself waits for the write
		c.BlockedQueueNs = now.WriteNs
	}
	for _, conn := range slices.Sorted(maps.Keys(now.Streams)) {
		c.StreamsUsed = append(c.StreamsUsed, now.Streams[conn])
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
func (s probeSubscription) ID() uint64      { return 0 } // no counter refers to it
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
		Unavailable: map[string]string{}, // why, by field
	}
	r.Probe = p
	p.Unavailable["config.broker"] = "a probe has no broker"
	p.Unavailable["config.client"] = "a probe has no client of the broker"
	r.Config.Broker, r.Config.Client = nil, nil
	if c.Probe.Echo() {
		// The answering end measured one way only. Beside a round trip, its percentiles would be misread.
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
