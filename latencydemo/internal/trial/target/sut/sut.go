package sut

import (
	"context"
	"io"

	"felix/internal/felix/transport"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Target is the system under test of one trial, in one of its processes. Clients are reached through the interfaces of
// package driver, and the server through those of package role.
type Target interface {
	// Start provides what stands between the clients, and returns it with the address and credentials that clients need.
	// It runs in the runner, and updates Lossless and Description in the target's own plan with what the server tells. If it
	// returns both a broker and an error, the caller must stop the broker.
	Start(ctx context.Context, runner Runner) (role.BrokerSide, *role.Access, error)
	// Serve runs the server in the child process that Start has asked for. It calls onExit if the server ends by itself.
	Serve(ctx context.Context, doc *role.Doc, clock *clock.Clock, onExit func(error)) (role.BrokerSide, *role.ReadyLine, error)
	// Publishers and Subscribers connect the clients of this process. trace is zero unless Traits.Stages is true.
	Publishers(ctx context.Context, a *role.Access, monitor *transport.Monitor, trace Tracing) (driver.Publishers, error)
	Subscribers(ctx context.Context, a *role.Access, monitor *transport.Monitor, trace Tracing) (driver.Subscribers, error)

	// SystemTraits returns what becomes the plan's Traits.
	SystemTraits() runplan.Traits
	// Describe sets the plan's Lossless and Description, once its settings are resolved.
	Describe()
}

// Tracing says where clients report the stages of sampled messages. The zero value turns that off.
type Tracing struct {
	Tracer *tracing.Tracer
	Clock  *clock.Clock
}

// Runner is what Target.Start needs from the process that leads the trial.
type Runner struct {
	Tag     uint32 // identifies the messages of the trial
	Clock   *clock.Clock
	TCPLink *role.ReadyLine // the addresses of the simulated network if it carries TCP, otherwise nil
	// StartChild starts a process for the named role, which calls Target.Serve with doc.
	StartChild func(ctx context.Context, name string, doc role.Doc) (role.BrokerSide, *role.ReadyLine, error)
	Warn       func(code finding.Code, format string, args ...any)
}

// SharedBroker is implemented by a broker that has other clients too, and must find the trial's connections among theirs.
type SharedBroker interface {
	BehindLink(addr string) // tells the broker's address, if the clients' connections show only that of the link
	AfterConnect(ctx context.Context, ours []transport.Timeline) error
}

// CountingPublishers is implemented by publishers that keep more counters than driver.Publishers requires.
type CountingPublishers interface {
	driver.Publishers
	Counts() role.PublisherCounts
}

// CountingSubscription is implemented by subscriptions that keep more counters than driver.Subscription requires.
type CountingSubscription interface {
	driver.Subscription
	ID() uint64 // the id that the broker's counters and the traces use for the subscription
	LocalAddr() string
	Counts() role.SubscriptionCounts
}

// ListeningSubscribers is implemented by the subscribers of a probe. Without a relay, publishers connect to them directly.
type ListeningSubscribers interface {
	driver.Subscribers
	Addr() string // the listening address; "" if there is a relay
}

// Crowded is a Target that can have clients beside those of the load.
type Crowded interface {
	Crowd(ctx context.Context, a *role.Access) (driver.Crowd, error)
}

// Teller is a Target whose server may tell about itself.
type Teller interface {
	// Sources must follow Start. It returns those that the system has, and one for each further page of --broker-admin.
	Sources(a *role.Access) (own, pages []driver.Source)
}

// Store is a Target whose server may keep messages.
type Store interface {
	// ReadBack is that of driver.FinalReader, at a.Addr. It fills in r.From if that is nil.
	ReadBack(ctx context.Context, a *role.Access, r driver.Reading) error
}

// Debtor is a Target that can be the near end of a path.
type Debtor interface {
	// Owed is that of driver.Debtor, at a.Addr. It must follow Start.
	Owed(ctx context.Context, a *role.Access, stream int) (driver.Debt, error)
}

// Path is a Target that is made of two. Start returns the server at the near end, and an access that has Far.
type Path interface {
	Debtor
	// Stores returns the ends that may keep messages, and nil for the others.
	Stores() (near, far Store)
	// FarServer returns what the trial must stop before the near server, or nil if Start has not got that far.
	FarServer() role.BrokerSide
}

// Spread is implemented by publishers that are connected to several nodes.
type Spread interface {
	NodeOf(i int) driver.Publishers // those at the node of publisher i
}

// Holder is a Target whose server can stay up for several trials.
type Holder interface {
	Hold(ctx context.Context, stdout io.Writer) error // see target.Hold
}

// Callable is a Target whose connections are in no driver.RollCall, because its clients are no driver's.
type Callable interface {
	Connections(*transport.Monitor) []*driver.Watched
}
