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
	// brokerDrain bounds how long the broker writes out its queues when a trial closes it. They are empty by then, unless
	// messages are stuck.
	brokerDrain = 2 * time.Second
	// tokenLife is how long clients may connect with the trial's tokens.
	tokenLife = 24 * time.Hour
)

// startBroker starts our own broker, in this process or in one of its own. It returns the broker, and what clients need to
// reach it. If the user has named a broker that runs already, it returns that one.
func (t *trial) startBroker(ctx context.Context) (brokerSide, *access, error) {
	if t.External != nil {
		return t.findExternalBroker(ctx)
	}
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's certificate: %w", err)
	}
	creds, err := service.NewDevCredentials(time.Now(), tokenLife, t.scopes()...)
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

// findExternalBroker reads the admin page of a running broker, if it is known. The page shows the broker's settings, which tell
// whether the broker may drop messages.
func (t *trial) findExternalBroker(ctx context.Context) (brokerSide, *access, error) {
	x := t.External
	a := &access{
		Addr: x.Addr, ServerName: x.ServerName, CAPEM: x.CAPEM, PinSHA256: x.PinSHA256,
		Tenant: x.Tenant, Token: x.Token, Scopes: t.scopes(),
	}
	b := &externalBroker{admin: x.Admin, scopes: a.Scopes}
	page, err := b.fetch(ctx)
	if err != nil {
		return nil, nil, adminError(err)
	}
	if page == nil {
		return b, a, nil // without an admin page, nothing is known about the broker
	}
	t.externalConfig = page.Config
	mayDrop := dropSettingsOnPage(page.Config["broker"])
	t.Lossless = losslessOf(mayDrop, t.Client.ClientSubQueuePolicy)
	dropsUnacked := mayDrop.unackedWait != nil && !*mayDrop.unackedWait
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
	tracer *measure.Tracer // nil: nothing is traced
}

// openBroker starts a broker in this process. tag marks the messages of the trial, so that the broker can trace them.
// ownProcess says that the process runs nothing else. Then the broker may set the process's memory limit.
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
	counts, _ := b.counters(ctx) // read after Stop, so that it includes what Stop discarded
	return &roleResult{Server: counts, Conns: b.svc.Monitor().Timelines(), Traces: b.tracer.Result()}, err
}
