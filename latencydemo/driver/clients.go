package driver

import (
	"context"
	"time"

	"felix/internal/record/finding"
)

// Publishers is the set of publishers in one process, connected to the server.
type Publishers interface {
	// Publisher returns the publisher with this index. The publishers of a process may share connections.
	Publisher(index int) Publisher
	// Flush waits until every published batch is acknowledged or, without acks, written. It is never called concurrently
	// with publishing.
	Flush(ctx context.Context) error
	// Close waits until the server has read everything, and then closes the connections.
	Close(ctx context.Context) error
}

// Publisher sends messages to the system. Implementations need not be safe for concurrent use.
type Publisher interface {
	// PublishFunc publishes a batch of messages to the stream (topic) with the given index. sizes holds the payload sizes
	// in bytes. PublishFunc calls fill at most once, to write the payloads directly into the send buffers.
	//
	// PublishFunc blocks while the system applies backpressure, or until ctx is done. An error means that the system
	// accepted none of the batch, even if fill was called.
	//
	// With AcksNone, the Ack completes when the batch is written. Otherwise it completes when the server answers.
	PublishFunc(ctx context.Context, stream int, sizes []int, fill func(payloads [][]byte), acks Acks) (Ack, error)
}

// Ack is the pending or completed outcome of one call to PublishFunc.
type Ack interface {
	// At returns when the server answered, or the zero time while the outcome is unknown. With AcksNone the server does not
	// answer, and any non-zero time marks the Ack as complete.
	At() time.Time
	// Wait blocks until the outcome is known or ctx is done. It returns an error if the batch was refused or lost. Return a
	// *PublishError to distinguish the two cases.
	Wait(ctx context.Context) error
}

// PublishError describes why a batch was not published.
type PublishError struct {
	Cause string // short label, such as "connection lost", by which the results group failed messages
	// Refused is true if the server answered with an error, so that no subscriber receives the batch. If Refused is false,
	// the server may or may not have received the batch.
	Refused bool
	// Partly qualifies Refused: the server may deliver some of the messages, or deliver them to some of the subscribers.
	Partly bool
	Err    error
}

func (e *PublishError) Error() string { return e.Err.Error() }
func (e *PublishError) Unwrap() error { return e.Err }

// Subscribers is the set of subscribers in one process.
type Subscribers interface {
	// Subscribe creates the i-th subscription to a stream. It must not return until the server has confirmed the
	// subscription, so that every message published afterwards is received. Calls overlap only with
	// Traits.ConcurrentSubscribe.
	//
	// i counts up to Case.SubscribersPerStream. Subscriptions with the same Case.GroupOf(i) share the messages of the stream.
	// They may connect to different nodes, so the name of their group must follow from that of the stream.
	// If their assignment takes time, Subscribe may return earlier and leave the wait to a Settler.
	Subscribe(ctx context.Context, stream, i int) (Subscription, error)
	// Close closes the connections of all subscriptions.
	Close(ctx context.Context) error
}

// Subscription receives the messages of one stream on behalf of one subscriber.
type Subscription interface {
	// Run passes messages to deliver as soon as they arrive. Calls to deliver never overlap, and may block to simulate a
	// slow subscriber. The payloads are valid only until deliver returns. Run returns when ctx is done or the subscription
	// ends, with an error that gives the reason. Acknowledge a message only after deliver has returned. If Case.Works, deliver
	// takes a time for each message, so pass them one by one if the protocol can acknowledge each at no cost.
	//
	// Run must not reconnect after a lost connection, because messages would then be lost without a trace. After an outage in a long
	// run or one with a fault, the benchmark itself calls Publishers, Subscribers and Subscribe again. If the driver promises
	// AtLeastOnce and that an acknowledged message is stored, the new subscription must go on where the old one ended.
	// Alternatively, a library may reconnect by itself if Case.Fault.Planned() is true.
	Run(ctx context.Context, deliver func(payloads [][]byte)) error
	// Dropped returns the number of messages that the client library has dropped so far. It must be safe for concurrent
	// use.
	Dropped() uint64
}

// RedeliveringSubscription is a Subscription whose server marks the messages that it may have sent before, as to a subscriber
// that has failed. The benchmark demands no order of those. A call of deliver must have only marked messages, or none.
type RedeliveringSubscription interface {
	Subscription
	// Redelivered reports whether the messages that are being delivered are marked. It is called from within deliver.
	Redelivered() bool
}

// PausingSubscription is a Subscription that can leave its messages in the server, for a case with a backlog. The benchmark
// pauses any other by blocking in deliver, and warns that a part of the backlog then lies in the client's buffers.
type PausingSubscription interface {
	Subscription
	// Pause stops fetching until resume is closed, and returns once it fetches again. Run meanwhile delivers what was fetched
	// before, or was on its way. Pause is called at most once, and ctx is that of Run.
	Pause(ctx context.Context, resume <-chan struct{}) error
}

// ErrSessionForgotten is what Pause wraps if the subscriber comes back, and the server no longer knows it. See Traits.Sessions.
var ErrSessionForgotten = finding.CodeSessionForgotten.Errorf("the server has forgotten the session")

// Accepted is an Ack that has already succeeded. Return it from PublishFunc if the protocol has no acknowledgements.
var Accepted Ack = accepted{at: time.Now()}

type accepted struct{ at time.Time }

func (a accepted) At() time.Time              { return a.at }
func (a accepted) Wait(context.Context) error { return nil }
