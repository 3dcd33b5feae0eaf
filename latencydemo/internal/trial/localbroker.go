package trial

import (
	"context"
	"fmt"
	"time"

	"felix/broker"
	"felix/broker/service"
	"felix/internal/wire"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
)

// brokerDrainTimeout limits how long the broker may flush its queues at shutdown. The queues are empty
// by then, unless messages are stuck.
const brokerDrainTimeout = 2 * time.Second

// localBroker is a Felix broker that runs inside this process. A trial calls mark at the end of its
// warm-up, counters at any time, and stop at its end.
type localBroker struct {
	svc    *service.Service
	ready  service.Ready
	scopes []wire.Scope    // the streams of the trial
	tracer *measure.Tracer // nil if tracing is off
}

// openBroker starts a broker in this process. tag identifies the messages of the trial, so that the broker can trace them.
// ownProcess is true if the process runs nothing else, which allows the broker to set the process's memory limit.
func openBroker(
	ctx context.Context, p *Plan, doc brokerDoc, tag uint32, clock *clock.Clock, ownProcess bool,
) (*localBroker, error) {
	tracer, err := p.newTracer(tag)
	if err != nil {
		return nil, err
	}
	var trace broker.Trace
	if tracer != nil {
		trace = brokerTrace{tracer, clock}
	}
	brokerSettings := p.Broker
	transportSettings := p.BrokerTransport()
	svc, err := service.New(service.Options{
		Broker:      &brokerSettings,
		Transport:   &transportSettings,
		Config:      p.Settings.Sections,
		CertPEM:     doc.CertPEM,
		KeyPEM:      doc.KeyPEM,
		JWKS:        doc.JWKS,
		LimitMemory: ownProcess,
		Trace:       trace,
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

// counters returns the broker's message counts so far. It never fails.
func (b *localBroker) counters(context.Context) (*serverCounts, error) {
	stats := b.svc.Stats()
	return countsOf(&stats, b.scopes), nil
}

// stop shuts the broker down and returns its final statistics, even if the shutdown fails.
func (b *localBroker) stop(ctx context.Context) (*roleResult, error) {
	_, err := b.svc.Stop(ctx)
	stats := b.svc.Stats() // read after Stop to include the messages that Stop discarded
	result := &roleResult{
		Server: countsOf(&stats, b.scopes),
		Conns:  b.svc.Monitor().Timelines(),
		Traces: b.tracer.Result(),
	}
	return result, err
}
