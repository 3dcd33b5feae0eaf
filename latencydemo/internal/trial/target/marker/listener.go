package marker

import (
	"context"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// Listener is a subscription that notes the markers that it gets.
type Listener struct {
	driver.Subscription
	form      *stamped.Form // in which markers arrive
	stream    int
	node      string
	confirmed time.Time
	heard     heard           // the members of a group share it
	ended     *driver.Failure // why Run has returned, or errMisaddressed
}

// heard holds the number of the first marker from each node of the publishers, or nil before that.
type heard []atomic.Pointer[int]

// NewListener wraps a subscription to a stream that the node has just confirmed.
func NewListener(s driver.Subscription, form *stamped.Form, stream int, node string, publisherNodes int) *Listener {
	return &Listener{
		Subscription: s, form: form, stream: stream, node: node, confirmed: time.Now(), heard: make(heard, publisherNodes),
		ended: driver.NewFailure(),
	}
}

// Join makes l a member of the group of first. A marker that one member hears counts for all.
func (l *Listener) Join(first *Listener) { l.heard = first.heard }

// Err returns why l has ended, or nil.
func (l *Listener) Err() error { return l.ended.Err() }

// Wrapper is a subscription that delivers from within the deliveries of another, so that what that one tells holds for it too.
type Wrapper interface {
	Unwrap() driver.Subscription
}

func (l *Listener) Unwrap() driver.Subscription { return l.Subscription }

// Partitioned returns what tells the partitions of a Target's subscription, or nil if its driver does not.
func Partitioned(s driver.Subscription) driver.PartitionedSubscription {
	return Optional[driver.PartitionedSubscription](s)
}

// Optional returns an optional interface of a Target's subscription, or nil if its driver does not implement it.
func Optional[I driver.Subscription](s driver.Subscription) I {
	if w, ok := s.(Wrapper); ok {
		return Optional[I](w.Unwrap())
	}
	implemented, _ := s.(I)
	return implemented
}

func (l *Listener) Run(ctx context.Context, deliver func([][]byte)) error {
	err := l.Subscription.Run(ctx, l.listening(deliver))
	l.ended.Fail(err)
	return err
}

// listening returns a function that notes the markers among the messages, and passes all of them to deliver.
func (l *Listener) listening(deliver func([][]byte)) func([][]byte) {
	return func(payloads [][]byte) {
		for _, payload := range payloads {
			payload = l.form.Unwrap(payload)
			if node, ok := measure.ParseMarker(payload); ok && int(node) < len(l.heard) {
				l.heard[node].CompareAndSwap(nil, new(measure.MarkerNumber(payload)))
			}
		}
		deliver(payloads)
		l.noteMisaddressed(payloads)
	}
}

// Attach is driver.Inbox.Attach for a Target's subscription. It returns nil if that is not passive, and must be run instead.
func Attach(s driver.Subscription, deliver func([][]byte), ended func(error)) (detach func()) {
	switch s := s.(type) {
	case *Listener:
		return Attach(s.Subscription, s.listening(deliver), func(err error) {
			s.ended.Fail(err)
			ended(err)
		})
	case driver.PassiveSubscription:
		return s.PassiveInbox().Attach(deliver, ended)
	}
	return nil
}
