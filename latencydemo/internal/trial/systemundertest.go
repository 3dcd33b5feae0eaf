package trial

import (
	"context"

	"felix/client"
	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// This file selects what a trial measures. Each function chooses among the same four systems:
//
//   - a simulated broker, with which the benchmark tests itself;
//   - a probe: minimal senders and receivers that show what the machine itself can do;
//   - a third-party system, such as NATS;
//   - Felix, this repository's broker, which is the default.
//
// The rest of the trial reaches the selected system through the interfaces of package system and
// the interfaces below.

// brokerSide is the component between publishers and subscribers: a broker, the relay of a probe, or nothing.
type brokerSide interface {
	side
	counters(ctx context.Context) (*serverCounts, error) // returns nil, nil if there are no counters
}

// countingPublishers is implemented by publishers that keep more counters than system.Publishers requires.
type countingPublishers interface {
	system.Publishers
	counts() publisherCounts
}

// countingSubscription is implemented by subscriptions that keep more counters than system.Subscription requires.
type countingSubscription interface {
	system.Subscription
	ID() uint64 // the id that the broker's counters and the traces use for the subscription
	LocalAddr() string
	counts() subscriptionCounts
}

// listeningSubscribers is implemented by the subscribers of a probe. Without a relay, publishers connect to them directly.
type listeningSubscribers interface {
	system.Subscribers
	addr() string // the listening address; "" if there is a relay
}

// startBrokerSide starts the broker or the relay, and returns it with the address and credentials
// that clients need.
func (t *trial) startBrokerSide(ctx context.Context) (brokerSide, *access, error) {
	if t.Simulated != nil {
		s := newSimulation(t.Plan)
		return s, &access{simulation: s}, nil
	}
	if t.Case.Probe != workload.ProbeNone {
		return t.startProbe(ctx)
	}
	if t.otherSystem != nil {
		return t.startOtherSystem(ctx)
	}
	return t.startBroker(ctx)
}

// connectPublishers connects the publishers of this process. Only the Felix client uses trace.
func connectPublishers(
	ctx context.Context, p *Plan, a *access, monitor *transport.Monitor, trace client.Trace,
) (system.Publishers, error) {
	if a.simulation != nil {
		return simulatedPublishers{a.simulation}, nil
	}
	if p.Case.Probe != workload.ProbeNone {
		return connectProbePublishers(ctx, p, a, monitor)
	}
	if p.otherSystem != nil {
		return p.otherSystem.connectPublishers(ctx, a)
	}
	return connectFelixPublishers(ctx, p, a, monitor, trace)
}

// connectSubscribers is like connectPublishers for the subscribers.
func connectSubscribers(
	ctx context.Context, p *Plan, a *access, monitor *transport.Monitor, trace client.Trace,
) (system.Subscribers, error) {
	if a.simulation != nil {
		return simulatedSubscribers{a.simulation}, nil
	}
	if p.Case.Probe != workload.ProbeNone {
		return connectProbeSubscribers(ctx, p, a, monitor)
	}
	if p.otherSystem != nil {
		return p.otherSystem.connectSubscribers(ctx, a)
	}
	return connectFelixSubscribers(ctx, p, a, monitor, trace)
}

// promiseRecord returns the delivery guarantees of the measured system, such as what an ack means
// and what happens to a slow subscriber. It returns nil for a simulated broker or a probe.
func (p *Plan) promiseRecord() *runrecord.Promise {
	if p.Simulated != nil || p.Case.Probe != workload.ProbeNone {
		return nil
	}
	if p.otherSystem != nil {
		return &p.otherSystem.promise
	}
	return p.felixPromise()
}

// felixPromise returns the guarantees that Felix gives with the settings of p.
func (p *Plan) felixPromise() *runrecord.Promise {
	promise := &runrecord.Promise{
		Ack:        runrecord.AckReceived,
		SlowReader: runrecord.SlowBlocks,
		Batch:      runrecord.BatchOne,
		TLS:        true,
	}
	if p.Case.Acks == workload.AcksNone {
		promise.Ack = runrecord.AckNone
	}
	if p.Lossless == runrecord.LosslessNo {
		promise.SlowReader = runrecord.SlowDrops
	}
	return promise
}
