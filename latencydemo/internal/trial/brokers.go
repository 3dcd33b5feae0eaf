package trial

import (
	"context"
	"fmt"
	"time"

	"felix/broker"
	"felix/broker/service"
	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

const (
	// brokerDrainTimeout limits how long the broker may flush its queues at shutdown. The queues are empty by then, unless
	// messages are stuck.
	brokerDrainTimeout = 2 * time.Second
	// tokenLifetime is how long the clients' authentication tokens are valid.
	tokenLifetime = 24 * time.Hour
)

// startBroker starts the Felix broker of a trial, either in this process or in a child process. It returns the broker and the
// address and credentials that clients need. If the user named an already running broker, it starts nothing.
func (t *trial) startBroker(ctx context.Context) (brokerSide, *access, error) {
	if t.External != nil {
		return t.findExternalBroker(ctx)
	}
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's certificate: %w", err)
	}
	creds, err := service.NewDevCredentials(time.Now(), tokenLifetime, t.scopes()...)
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's keys: %w", err)
	}
	a := &access{CAPEM: certPEM, Tenant: ownTenant, Token: creds.Tokens[ownTenant], Scopes: t.scopes()}
	if len(t.Case.Tenants) > 0 {
		a.Tokens = creds.Tokens
	}
	doc := brokerDoc{CertPEM: certPEM, KeyPEM: keyPEM, JWKS: creds.JWKS}
	if t.Case.Topology == workload.TopologyInprocess {
		b, err := openBroker(ctx, t.Plan, doc, t.tag, t.proc.clock, false)
		if err != nil {
			return nil, nil, err
		}
		a.Addr = b.addr()
		return b, a, nil
	}
	c, ready, err := t.startChild(ctx, "broker", roleDoc{Broker: &doc})
	if err != nil {
		return nil, nil, fmt.Errorf("broker: %w", err)
	}
	a.Addr = t.dialAddr(ready.Addr)
	return c, a, nil
}

// findExternalBroker prepares the trial to use an already running broker. If the user gave the address of the broker's admin
// page, it reads the broker's settings from that page to learn whether the broker may drop messages.
func (t *trial) findExternalBroker(ctx context.Context) (brokerSide, *access, error) {
	external := t.External
	a := &access{
		Addr: external.Addr, ServerName: external.ServerName, CAPEM: external.CAPEM, PinSHA256: external.PinSHA256,
		Tenant: external.Tenant, Token: external.Token, Scopes: t.scopes(),
	}
	b := &externalBroker{admin: external.Admin, scopes: a.Scopes}
	page, err := b.fetch(ctx)
	if err != nil {
		return nil, nil, adminError(err)
	}
	if page == nil {
		return b, a, nil // without an admin page, nothing is known about the broker
	}
	t.externalConfig = page.Config
	dropConfig := dropSettingsOnPage(page.Config["broker"])
	t.Lossless = losslessOf(dropConfig, t.Client.ClientSubQueuePolicy)
	dropsUnacked := dropConfig.unackedWait != nil && !*dropConfig.unackedWait
	if t.Lossless == runrecord.LosslessAlmost && dropsUnacked {
		t.warn("%s", service.NotLossless)
	}
	if t.Case.Policy == workload.PolicyLossless && !t.promisesLossless() {
		t.warn("the broker drops messages when a queue is full, " +
			"so counted drops do not make this run invalid. " +
			"To prevent drops, start it with brokerd --set subscriber_queue_policy=block " +
			"--set subscriber_lane_queue_policy=block --set pub_ingress_wait=true")
	}
	return b, a, nil
}

// localBroker is a broker inside this process.
type localBroker struct {
	svc    *service.Service
	ready  service.Ready
	scopes []wire.Scope
	tracer *measure.Tracer // nil if tracing is off
}

// openBroker starts a broker in this process. tag identifies the messages of the trial, so that the broker can trace them.
// ownProcess is true if the process runs nothing else, which allows the broker to set the process's memory limit.
func openBroker(
	ctx context.Context, p *Plan, doc brokerDoc, tag uint32, clock *measure.Clock, ownProcess bool,
) (*localBroker, error) {
	tracer, err := p.newTracer(tag)
	if err != nil {
		return nil, err
	}
	var trace broker.Trace
	if tracer != nil {
		trace = brokerTrace{tracer, clock}
	}
	brokerSettings, transportSettings := p.Broker, p.BrokerTransport()
	svc, err := service.New(service.Options{
		Broker: &brokerSettings, Transport: &transportSettings, Config: p.Settings.Sections,
		CertPEM: doc.CertPEM, KeyPEM: doc.KeyPEM, JWKS: doc.JWKS, LimitMemory: ownProcess, Trace: trace,
	})
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	ready, err := svc.Start(ctx)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	return &localBroker{svc: svc, ready: ready, scopes: p.scopes(), tracer: tracer}, nil
}

func (b *localBroker) addr() string { return b.ready.Addr }

// mark takes a snapshot of the connection statistics at the end of the warm-up.
func (b *localBroker) mark(context.Context, int64) error {
	b.svc.Monitor().Mark()
	return nil
}

func (b *localBroker) counters(context.Context) (*serverCounts, error) {
	stats := b.svc.Stats()
	return countsOf(&stats, b.scopes), nil
}

func (b *localBroker) stop(ctx context.Context) (*roleResult, error) {
	_, err := b.svc.Stop(ctx)
	counts, _ := b.counters(ctx) // read after Stop to include the messages that Stop discarded
	return &roleResult{Server: counts, Conns: b.svc.Monitor().Timelines(), Traces: b.tracer.Result()}, err
}
