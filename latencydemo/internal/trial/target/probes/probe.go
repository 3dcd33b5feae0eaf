package probes

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/machine/threads"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/probe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/felix"
	"felix/latencydemo/internal/trial/target/sut"
)

// probeTarget is a probe as the system under test.
type probeTarget struct{ *runplan.Plan }

// New returns the probe that the case of p names.
func New(p *runplan.Plan) sut.Target { return probeTarget{p} }

func (t probeTarget) SystemTraits() runplan.Traits {
	return runplan.Traits{QUIC: t.Case.Transport == workload.TransportQUIC, Wakeups: true, OwnServer: true}
}

func (t probeTarget) Describe() {
	t.Lossless = runrecord.LosslessYes // the senders wait for slow subscribers
	t.Description.Config = runrecord.Config{
		Broker:    felix.SettingRecords(t.Settings.Sections["broker"]),
		Client:    felix.SettingRecords(t.Settings.Sections["client"]),
		Transport: felix.TransportSettingRecords(t.Plan, " (listening end)"),
	}
	if !t.Traits.QUIC {
		return // the buffer sizes of TCP are unknown
	}
	// The clients have no queues, and a simple relay or nothing replaces the broker.
	t.Description.Buffers = &runplan.PathBuffers{EventWindow: t.EventWindowBytes()}
	if !t.OneHop() {
		t.Description.Buffers.Queue = probe.MaxHeld(t.Case.Fanout, probeBatchBytes(&t.Case))
	}
}

// Serve runs the relay.
func (t probeTarget) Serve(
	_ context.Context, doc *role.Doc, _ *clock.Clock, _ func(error),
) (role.BrokerSide, *role.ReadyLine, error) {
	worker, err := t.openRelay(*doc.Broker)
	if err != nil {
		return nil, nil, err
	}
	if workload.ServerChoosesThreads(&t.Case) { // or the broker could beat its own lower bound
		c := &t.Case
		clients := c.PubConns + c.SubConns + c.Fanout*c.Streams
		threads.Adapt(func() threads.Size { return threads.Size{Clients: clients, Messages: worker.relay.Received()} })
	}
	return worker, &role.ReadyLine{Addr: worker.relay.Addr()}, nil
}

// Start starts the relay, if the probe has one, and returns the address and certificate for the clients.
func (t probeTarget) Start(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the probe's certificate: %w", err)
	}
	doc := role.BrokerDoc{CertPEM: certPEM, KeyPEM: keyPEM}
	if runner.TCPLink != nil { // the simulated network dictates the listening address
		doc.Host = runner.TCPLink.Listen
	}
	a := &role.Access{Login: runplan.Login{CAPEM: certPEM}, Scopes: t.Scopes()}
	if t.OneHop() {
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
	c, ready, err := runner.StartChild(ctx, "relay", role.Doc{Broker: &doc})
	if err != nil {
		return nil, nil, fmt.Errorf("relay: %w", err)
	}
	a.Addr = t.DialAddr(ready.Addr)
	return c, a, nil
}

// noRelay takes the place of the relay in a one-hop probe.
type noRelay struct{}

func (noRelay) Mark(context.Context, int64) error                    { return nil }
func (noRelay) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }
func (noRelay) Stop(context.Context) (*role.Result, error)           { return nil, nil }

// localRelay is a relay inside this process.
type localRelay struct {
	relay   *probe.Relay
	monitor *transport.Monitor
	atMark  probe.Stats // the relay's counters at the end of the warm-up
}

// openRelay starts a relay with the certificate and the listening host in doc.
func (t probeTarget) openRelay(doc role.BrokerDoc) (*localRelay, error) {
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

// Mark saves the counters at the end of the warm-up, for stop to subtract.
func (r *localRelay) Mark(context.Context, int64) error {
	r.monitor.Mark()
	r.atMark = r.relay.Stats()
	return nil
}

// Counters returns nil, because only a broker has such counters.
func (r *localRelay) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }

// Windows implements role.WindowSource. It never fails.
func (r *localRelay) Windows(context.Context) ([]role.Window, error) {
	return role.WindowsOf(r.monitor.Finals()), nil
}

// Stop closes the relay and returns what it has counted since the warm-up.
func (r *localRelay) Stop(context.Context) (*role.Result, error) {
	stats := r.relay.Stats()
	stats.ReceivedMsgs -= r.atMark.ReceivedMsgs
	stats.SentMsgs -= r.atMark.SentMsgs
	stats.UnheardMsgs -= r.atMark.UnheardMsgs
	stats.WriteNs -= r.atMark.WriteNs
	stats.Reads.Sub(r.atMark.Reads)
	stats.Writes.Sub(r.atMark.Writes)
	err := r.relay.Close()
	result := &role.Result{Relay: &stats, Conns: r.monitor.Timelines()}
	if stats.UnheardMsgs > 0 {
		result.Warn = append(result.Warn,
			finding.CodeSurvivorsOnly.Warning("relay: %d deliveries were lost because their subscriber was missing", stats.UnheardMsgs))
	}
	return result, err
}

// network returns the trial's transport as a probe.Network.
func (t probeTarget) network() probe.Network { return probe.Network(t.Case.Transport.String()) }

// listenConfig returns the configuration of a probe's listening end.
func (t probeTarget) listenConfig(doc *role.BrokerDoc, role string, monitor *transport.Monitor) (probe.Config, error) {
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
		Transport: felix.TransportConfig(t.BrokerTransport(), role, monitor),
	}, nil
}

// dialConfig returns the configuration of a probe's dialling end.
func (t probeTarget) dialConfig(a *role.Access, role string, conns int, monitor *transport.Monitor) (probe.Config, error) {
	var tlsConf *tls.Config
	if t.network() != probe.TCP {
		var err error
		if tlsConf, err = transport.ClientTLS(transport.ClientTLSOptions{CAPEM: a.CAPEM, ServerName: "localhost"}); err != nil {
			return probe.Config{}, err
		}
	}
	cfg := probe.Config{
		Network:   t.network(),
		Addr:      a.Addr,
		TLS:       tlsConf,
		Transport: felix.TransportConfig(t.Transport, role, monitor),
		Conns:     conns,
	}
	if a.Observer != nil {
		cfg.Connected = a.Observer.Connected
	}
	return cfg, nil
}
