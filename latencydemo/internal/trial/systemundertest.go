package trial

import (
	"context"

	"felix/client"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/system"
)

// Target is the system under test of one trial, in one of its processes. Clients are reached through the interfaces of
// package system, and the server through those of package role.
type Target interface {
	// Start provides what stands between the clients, and returns it with the address and credentials that clients need.
	// It runs in the runner, and updates the plan's Lossless and Description with what the server tells. If it returns
	// both a broker and an error, the caller must stop the broker.
	Start(ctx context.Context, runner Runner) (brokerSide, *access, error)
	// Serve runs the server in the child process that Start has asked for. It calls onExit if the server ends by itself.
	Serve(ctx context.Context, doc *roleDoc, clock *clock.Clock, onExit func(error)) (brokerSide, *readyLine, error)
	// Publishers and Subscribers connect the clients of this process. trace is nil unless Traits.Stages is true.
	Publishers(ctx context.Context, a *access, monitor *transport.Monitor, trace client.Trace) (system.Publishers, error)
	Subscribers(ctx context.Context, a *access, monitor *transport.Monitor, trace client.Trace) (system.Subscribers, error)

	traits() Traits
	describe() // sets the plan's Lossless and Description, once its settings are resolved
}

// Runner is what Target.Start needs from the process that leads the trial.
type Runner struct {
	Tag     uint32 // identifies the messages of the trial
	Clock   *clock.Clock
	TCPLink *readyLine // the addresses of the simulated network if it carries TCP, otherwise nil
	// StartChild starts a process for the named role, which calls Target.Serve with doc.
	StartChild func(ctx context.Context, name string, doc roleDoc) (brokerSide, *readyLine, error)
	Warn       func(format string, args ...any)
}

// For chooses the system under test of p, and sets p.Traits. No other code asks which system it is. The target keeps p.
func For(p *Plan) (t Target, err error) {
	switch {
	case p.Simulated != nil:
		t = &simulatedTarget{felixTarget: felixTarget{p}}
	case p.Case.Probe != workload.ProbeNone:
		t = probeTarget{p}
	case p.Case.System != workload.SystemFelix:
		t, err = newOtherSystem(p)
	default:
		t, err = newFelixTarget(p)
	}
	if err != nil {
		return nil, err
	}
	p.Traits = t.traits()
	return t, nil
}

// Resolve validates s and resolves every setting. Its errors are of type *cli.UsageError.
func Resolve(s Spec) (*Plan, error) {
	p, err := New(s)
	if err != nil {
		return nil, err
	}
	t, err := For(p)
	if err != nil {
		return nil, err
	}
	if err := p.Complete(); err != nil {
		return nil, err
	}
	t.describe()
	return p, nil
}

// sharedBroker is implemented by a broker that has other clients too, and must find the trial's connections among theirs.
type sharedBroker interface {
	behindLink(addr string) // tells the broker's address, if the clients' connections show only that of the link
	afterConnect(ctx context.Context, ours []transport.Timeline) error
}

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
