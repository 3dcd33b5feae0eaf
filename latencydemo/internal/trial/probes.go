package trial

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/probe"
)

// A probe replaces Felix with minimal senders and receivers. It measures what the bare transport can carry, as a baseline for
// the broker. In a one-hop probe, publishers connect directly to subscribers. In a two-hop probe, a relay forwards between them.
// In an echo probe, the subscribers send every message back.

// probeTarget is a probe as the system under test.
type probeTarget struct{ *Plan }

func (t probeTarget) traits() Traits {
	return Traits{QUIC: t.Case.Transport == workload.TransportQUIC, Wakeups: true, OwnServer: true}
}

func (t probeTarget) describe() {
	t.Lossless = runrecord.LosslessYes // the senders wait for slow subscribers
	t.Description.Config = runrecord.Config{
		Broker:    settingRecords(t.Settings.Sections["broker"]),
		Client:    settingRecords(t.Settings.Sections["client"]),
		Transport: transportSettingRecords(t.Plan, " (listening end)"),
	}
	if !t.Traits.QUIC {
		return // the buffer sizes of TCP are unknown
	}
	// The clients have no queues, and a simple relay or nothing replaces the broker.
	t.Description.Buffers = &pathBuffers{eventWindow: t.eventWindowBytes()}
	if !t.oneHop() {
		t.Description.Buffers.queue = probe.MaxHeld(t.Case.Fanout, probeBatchBytes(&t.Case))
	}
}

// Serve runs the relay.
func (t probeTarget) Serve(_ context.Context, doc *roleDoc, _ *clock.Clock, _ func(error)) (brokerSide, *readyLine, error) {
	worker, err := t.openRelay(*doc.Broker)
	if err != nil {
		return nil, nil, err
	}
	return worker, &readyLine{Addr: worker.relay.Addr()}, nil
}

// Start starts the relay, if the probe has one, and returns the address and certificate for the clients.
func (t probeTarget) Start(ctx context.Context, runner Runner) (brokerSide, *access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the probe's certificate: %w", err)
	}
	doc := brokerDoc{CertPEM: certPEM, KeyPEM: keyPEM}
	if runner.TCPLink != nil { // the simulated network dictates the listening address
		doc.Host = runner.TCPLink.Listen
	}
	a := &access{CAPEM: certPEM, Scopes: t.scopes()}
	if t.oneHop() {
		a.Listen = &doc // the subscribers listen instead of a relay
		return noRelay{}, a, nil
	}
	if t.Case.Topology == workload.TopologyInprocess {
		r, err := t.openRelay(doc)
		if err != nil {
			return nil, nil, err
		}
		a.Addr = r.relay.Addr()
		return r, a, nil
	}
	c, ready, err := runner.StartChild(ctx, "relay", roleDoc{Broker: &doc})
	if err != nil {
		return nil, nil, fmt.Errorf("relay: %w", err)
	}
	a.Addr = t.dialAddr(ready.Addr)
	return c, a, nil
}

// noRelay takes the place of the relay in a one-hop probe.
type noRelay struct{}

func (noRelay) mark(context.Context, int64) error               { return nil }
func (noRelay) counters(context.Context) (*serverCounts, error) { return nil, nil }
func (noRelay) stop(context.Context) (*roleResult, error)       { return nil, nil }

// localRelay is a relay inside this process.
type localRelay struct {
	relay   *probe.Relay
	monitor *transport.Monitor
	atMark  probe.Stats // the relay's counters at the end of the warm-up
}

// openRelay starts a relay with the certificate and the listening host in doc.
func (t probeTarget) openRelay(doc brokerDoc) (*localRelay, error) {
	r := &localRelay{monitor: transport.NewMonitor(t.Sizes.ConnStats)}
	cfg, err := t.listenConfig(&doc, "relay", r.monitor)
	if err != nil {
		return nil, err
	}
	r.relay, err = probe.StartRelay(probe.RelayConfig{
		Config:  cfg,
		Streams: t.Case.Streams,
		Fanout:  t.Case.Fanout,
		Echo:    t.Case.Probe.Echo(),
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

// stop closes the relay and returns what it has counted since the warm-up.
func (r *localRelay) stop(context.Context) (*roleResult, error) {
	stats := r.statsSinceMark()
	err := r.relay.Close()
	result := &roleResult{Relay: &stats, Conns: r.monitor.Timelines()}
	if stats.UnheardMsgs > 0 {
		result.Warn = append(result.Warn,
			fmt.Sprintf("relay: %d deliveries were lost because their subscriber was missing", stats.UnheardMsgs))
	}
	return result, err
}

func (r *localRelay) statsSinceMark() probe.Stats {
	stats := r.relay.Stats()
	stats.ReceivedMsgs -= r.atMark.ReceivedMsgs
	stats.SentMsgs -= r.atMark.SentMsgs
	stats.UnheardMsgs -= r.atMark.UnheardMsgs
	stats.WriteNs -= r.atMark.WriteNs
	stats.Reads.Sub(r.atMark.Reads)
	stats.Writes.Sub(r.atMark.Writes)
	return stats
}

// network returns the trial's transport as a probe.Network.
func (t probeTarget) network() probe.Network { return probe.Network(t.Case.Transport.String()) }

// listenConfig returns the configuration of a probe's listening end.
func (t probeTarget) listenConfig(doc *brokerDoc, role string, monitor *transport.Monitor) (probe.Config, error) {
	tlsConf, err := transport.ServerTLS(doc.CertPEM, doc.KeyPEM)
	if err != nil {
		return probe.Config{}, err
	}
	addr := t.Broker.QUICBind
	if doc.Host != "" {
		addr = net.JoinHostPort(doc.Host, "0")
	}
	return probe.Config{
		Network:   t.network(),
		Addr:      addr,
		TLS:       tlsConf,
		Transport: transportConfig(t.BrokerTransport(), role, monitor),
	}, nil
}

// dialConfig returns the configuration of a probe's dialling end.
func (t probeTarget) dialConfig(a *access, role string, conns int, monitor *transport.Monitor) (probe.Config, error) {
	var tlsConf *tls.Config
	if t.network() != probe.TCP {
		var err error
		if tlsConf, err = transport.ClientTLS(transport.ClientTLSOptions{CAPEM: a.CAPEM}); err != nil {
			return probe.Config{}, err
		}
	}
	return probe.Config{
		Network:   t.network(),
		Addr:      a.Addr,
		TLS:       tlsConf,
		Transport: transportConfig(t.Transport, role, monitor),
		Conns:     conns,
	}, nil
}

// recordProbe records which probe ran, and clears the fields of r that a probe cannot fill.
// r.Probe.Unavailable gives the reason for each such field.
func (j *judgement) recordProbe(r *runrecord.Record) {
	c := &j.Case
	if c.Probe == workload.ProbeNone {
		return
	}
	r.Probe = &runrecord.Probe{
		Name:      c.Probe.String(),
		Transport: c.Transport.String(),
		Hops:      c.Probe.Hops(),
		RTT:       c.Probe.Echo(),
		Unavailable: map[string]string{
			"config.broker": "a probe has no broker",
			"config.client": "a probe has no client of the broker",
		},
	}
	r.Config.Broker = nil
	r.Config.Client = nil
	if c.Probe.Echo() {
		clearOneWayPercentiles(r)
	}
	if !j.Traits.QUIC {
		clearQUICFields(r)
	}
}

// clearOneWayPercentiles removes the times that the subscribers of an echo probe measured. They would
// be misread next to the round-trip result.
func clearOneWayPercentiles(r *runrecord.Record) {
	for i := range r.Intervals {
		r.Intervals[i].P50Ns, r.Intervals[i].P99Ns = nil, nil
	}
	for i := range r.Subscribers {
		r.Subscribers[i].P50Ns, r.Subscribers[i].P99Ns = nil, nil
	}
	const why = "an echo measures round trips, in latency.end_to_end; " +
		"latency.network is the way to the answering end"
	r.Probe.Unavailable["intervals.p50_ns"] = why
	r.Probe.Unavailable["subscribers.p50_ns"] = why
}

// clearQUICFields removes what does not apply to a probe over TCP.
func clearQUICFields(r *runrecord.Record) {
	r.Config.Transport = nil
	r.UDP = nil
	const noConnStats = "TCP: latencydemo does not read the kernel's connection statistics"
	r.Probe.Unavailable["config.transport"] = "these settings apply only to QUIC"
	r.Probe.Unavailable["udp"] = "the probe sends no UDP"
	r.Probe.Unavailable["conns"] = noConnStats
	r.Probe.Unavailable["rates.wire_bytes_sent"] = noConnStats
}
