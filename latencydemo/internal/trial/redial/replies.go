package redial

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/target/marker"
)

// replies is the subscription of a driver.Requester. It belongs to a connection, so each link of the publisher has its own.
type replies struct {
	all    *publishers
	stream int
	next   chan linkReplies // from the publisher to Run

	mu            sync.Mutex // Run holds it to write the following fields
	current       linkReplies
	droppedBefore uint64
}

type linkReplies struct {
	driver.Subscription
	link *link
}

// Replies implements driver.Requester.
func (p *publisher) Replies(ctx context.Context, stream int) (_ driver.Subscription, err error) {
	r := &replies{all: p.all, stream: stream, next: make(chan linkReplies)}
	if r.current, err = r.subscribe(ctx, p.link); err != nil {
		return nil, err
	}
	p.replies, p.link.hasReplies = r, true
	return r, nil
}

func (r *replies) subscribe(ctx context.Context, l *link) (linkReplies, error) {
	requester, ok := l.client.(driver.Requester)
	if !ok {
		return linkReplies{}, errors.ErrUnsupported
	}
	r.all.asking.Lock()
	defer r.all.asking.Unlock()
	sub, err := requester.Replies(ctx, r.stream)
	return linkReplies{sub, l}, err
}

// moveTo receives the replies through l, unless it does so already. r may be nil.
func (r *replies) moveTo(ctx context.Context, l *link) error {
	if r == nil || l.hasReplies {
		return nil
	}
	next, err := r.subscribe(ctx, l)
	if err != nil {
		return err
	}
	select {
	case r.next <- next:
		l.hasReplies = true
		return nil
	case <-ctx.Done():
		_ = next.Run(ctx, func([][]byte) {}) // ends it, or its connection could wait to deliver
		return ctx.Err()
	}
}

func (r *replies) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		l := r.current.link
		linked, release := both(ctx, l.alive)
		err := r.current.Run(linked, deliver)
		release()
		if ctx.Err() != nil || !r.all.goesOnAfter(cmp.Or(l.failure(), err)) {
			return err
		}
		l.fail(err)
		select {
		case next := <-r.next:
			r.mu.Lock()
			r.droppedBefore, r.current = r.droppedBefore+r.current.Dropped(), next
			r.mu.Unlock()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (r *replies) Dropped() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.droppedBefore + r.current.Dropped()
}

// Responder returns what answers the messages of s, which may be a result of Subscribers. It is nil if the protocol has no replies.
func Responder(s driver.Subscription) driver.Responder {
	first := marker.Optional[driver.Responder](First(s))
	if own, ok := s.(*subscription); ok && first != nil {
		return responder{own}
	}
	return first
}

type responder struct{ *subscription }

func (r responder) Reply(ctx context.Context, payload []byte) (driver.Ack, error) {
	current := marker.Optional[driver.Responder](r.current)
	if current == nil { // another kind of server has taken over
		return nil, driver.ErrNoReplyAddress
	}
	return current.Reply(ctx, payload)
}
