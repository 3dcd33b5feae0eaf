package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// This file adds subscriptions to a connection and removes them. A subscription starts in two
// steps, so that the `subscribed` reply is written before its first message: subscribe sets it up,
// and startSubscription lets it send. unsubscribe is called when it has ended.

var (
	errTooManySubscriptions = errors.New("max subscriptions per connection exceeded")
	errShuttingDown         = errors.New("shutting down")
)

// subscribe creates a subscription to st, with a QUIC stream of its own. It does not block, and
// leaves nothing open if it fails.
func (c *conn) subscribe(st *stream, m wire.Subscribe, offsets, resumes bool) (*subscription, error) {
	if err := st.checkStart(m.Start, m.Life); err != nil {
		return nil, err // st.subscribe checks again; failing early avoids opening a QUIC stream
	}
	id, send, err := c.openEventStream(m.SubscriptionID)
	if err != nil {
		return nil, err
	}
	sub := newSubscription(c, st, id, send, offsets)
	sub.notices.wanted = m.Notices && offsets
	if sub.notices.wanted && m.ReplayWindow > 0 {
		sub.replayWindow, sub.sheds = m.ReplayWindow, m.Sheds
	}
	if resumes && sub.notices.wanted && m.Series.Name != "" {
		sub.handover = newHandover(c, st, send)
		sub.send = sub.handover
	}
	if err := st.subscribe(sub, m.Start); err != nil {
		sub.close()
		c.abortSubscribe(id, send)
		return nil, err
	}
	c.enrol(sub)
	c.broker.addSubscription(sub)
	sub.watch() // closes the subscription when the client stops its QUIC stream
	if m.Series.Name != "" {
		// This comes last, because the old subscription may be holding up messages that the new one must not miss.
		key := seriesKey{Tenant: m.Scope.Tenant, Name: m.Series.Name}
		allows := func(g *Grant) bool { return g.Allows(ActionSubscribe, st.scope) }
		turn := c.broker.turns.Join(key, m.Series.Generation, sub, allows, func() { sub.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone)) })
		context.AfterFunc(sub.send.Context(), turn.Leave)
	}
	return sub, nil
}

// openEventStream reserves an id like reserveID, and opens a QUIC stream that begins with it.
func (c *conn) openEventStream(chosen *uint64) (id uint64, _ *transport.SendStream, err error) {
	if id, err = c.reserveID(chosen); err != nil {
		return 0, nil, err
	}
	transport.SendsMessages(c.quic)
	opened, err := c.quic.OpenUniStream()
	if err != nil {
		c.releaseID(id)
		return 0, nil, explainOpenError(err)
	}
	send := transport.NewSendStream(opened)
	// The Write does not block: a new stream has enough flow-control credit for the hello.
	if _, err := send.Write(wire.AppendMessage(nil, wire.EventStreamHello{SubscriptionID: id})); err != nil {
		c.abortSubscribe(id, send)
		return 0, nil, fmt.Errorf("write hello: %w", err)
	}
	return id, send, nil
}

// enrol gives a reserved id to its subscription. Only a reader may call it, so that serve is not yet waiting for the writers.
func (c *conn) enrol(sub *subscription) {
	c.writers.add()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subs[sub.id] = sub
	c.egress.add(1) // each subscription has an equal share, so the others' shares shrink
}

// subscription returns the one with this id, or nil.
func (c *conn) subscription(id uint64) *subscription {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.subs[id]
}

// replayProgress passes a client's report to its subscription, which may have ended meanwhile.
func (c *conn) replayProgress(m wire.ReplayProgress) {
	if sub := c.subscription(m.SubscriptionID); sub != nil {
		sub.noteProgress(m)
	}
}

// explainOpenError returns the error for a client whose event stream could not be opened.
func explainOpenError(err error) error {
	var limitErr *quic.StreamLimitReachedError
	if errors.As(err, &limitErr) {
		return errTooManySubscriptions
	}
	return fmt.Errorf("open event stream: %w", err)
}

// abortSubscribe frees the id and resets the QUIC stream of a subscription that could not be set up.
func (c *conn) abortSubscribe(id uint64, send *transport.SendStream) {
	c.releaseID(id)
	send.CancelWrite(quic.StreamErrorCode(transport.CodeProtocol))
}

// startSubscription lets a subscription send messages. The caller has written the `subscribed`
// reply.
func (c *conn) startSubscription(sub *subscription) {
	if !c.broker.writers.add() {
		// The broker is shutting down and has already ended the subscriptions.
		sub.close()
		sub.finish()
		return
	}
	sub.startFeeding()
	go sub.run()
}

// reserveID reserves an id for a new subscription. If chosen is nil, it picks an id that no live
// subscription of this broker has.
func (c *conn) reserveID(chosen *uint64) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if chosen != nil {
		if c.idInUse(*chosen) {
			return 0, fmt.Errorf("subscription id %d is in use", *chosen)
		}
		delete(c.subs, *chosen) // a stopped subscription with this id no longer counts against the limit
	}
	if len(c.subs) >= c.broker.cfg.MaxSubscriptionsPerConn {
		return 0, errTooManySubscriptions
	}
	var id uint64
	if chosen != nil {
		id = *chosen
	} else {
		id = c.unusedID()
	}
	c.subs[id] = nil // reserved
	return id, nil
}

// idInUse reports whether the id is reserved or belongs to a running subscription. An id can be used
// again as soon as the client has stopped the subscription's stream, even if the writer goroutine
// has not ended yet. The caller must hold c.mu.
func (c *conn) idInUse(id uint64) bool {
	sub, taken := c.subs[id]
	if !taken {
		return false
	}
	if sub == nil {
		return true // reserved
	}
	stopped := sub.send.Context().Err() != nil
	return !stopped
}

// unusedID returns an id that no live subscription of this broker has, and that is not reserved on
// this connection. The caller must hold c.mu.
func (c *conn) unusedID() uint64 {
	for {
		id := c.broker.nextSubscriptionID()
		if _, taken := c.subs[id]; !taken {
			return id
		}
	}
}

// releaseID frees a reserved id.
func (c *conn) releaseID(id uint64) {
	c.mu.Lock()
	delete(c.subs, id)
	c.mu.Unlock()
}

// unsubscribe removes an ended subscription. The remaining subscriptions get a larger share of the
// egress budget, so unsubscribe resumes any that were waiting for room in their share.
func (c *conn) unsubscribe(sub *subscription) {
	c.mu.Lock()
	if c.subs[sub.id] == sub {
		delete(c.subs, sub.id)
	}
	c.egress.add(-1)
	var waiting []*subscription
	for _, other := range c.subs {
		if other != nil && other.wantsShare.Load() {
			waiting = append(waiting, other)
		}
	}
	c.mu.Unlock()
	for _, other := range waiting {
		other.runFeeder() // retry with the larger share
	}
}

// subscribe executes a subscribe request. The subscription starts sending only after the
// `subscribed` reply has been handed to QUIC.
func (s *clientStream) subscribe(m wire.Subscribe) error {
	b := s.conn.broker
	if r := s.allowed(ActionSubscribe, m.Scope); r != nil {
		b.subscribesRefused.Add(1)
		return r
	}
	if len(m.Series.Name) > wire.MaxSeriesName {
		b.subscribesRefused.Add(1)
		return errLongSeries
	}
	if m.Series.Name != "" && !b.mayTakeOver(s.grant, m.Series.Name) {
		m.Series, m.Handover = wire.Series{}, nil
	}
	// Write all earlier replies first. They may have to wait for a fan-out, and the new
	// subscription's queue would fill up during that wait.
	if _, err := s.replies.drain(); err != nil {
		return err
	}
	st := b.streams[m.Scope]
	if st == nil {
		b.subscribesRefused.Add(1)
		s.replies.add(wire.Error{Message: streamNotFound(m.Scope)})
		return nil
	}
	handedOver, err := s.handOver(m)
	var sub *subscription
	switch {
	case handedOver != nil:
		s.replies.add(*handedOver)
		return nil
	case s.late:
		return errTooLate
	case err == nil:
		sub, err = s.conn.subscribe(st, m, s.offsets, s.resumes != nil)
	}
	if err != nil {
		b.subscribesRefused.Add(1)
		if cursor, ok := errors.AsType[*cursorError](err); ok {
			s.replies.add(wire.SubscribeCursorError(*cursor))
		} else {
			s.replies.add(wire.Error{Message: err.Error()})
		}
		return nil
	}
	sub.grant.Store(s.grant)
	b.subscribesAccepted.Add(1)
	reply := wire.Subscribed{SubscriptionID: sub.id}
	if sub.notices.wanted {
		reply.Life, reply.Offset = b.life, sub.firstOffset
		reply.Replayed = sub.queue.replayed // which nothing changes before the client has this reply
		reply.Paced = reply.Replayed > 0 && sub.replayWindow > 0 && !sub.replaysWithoutLoss()
		reply.DroppedIngress = sub.notices.ingressBefore
		reply.Resumes = sub.handover != nil
	}
	s.replies.add(reply)
	_, err = s.replies.drain()
	if err != nil {
		sub.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
		sub.close()
	}
	s.conn.startSubscription(sub) // even after close, because this is what removes the subscription
	return err
}

func streamNotFound(scope wire.Scope) string {
	return wire.PrefixUnknownStream + ": tenant=" + scope.Tenant + " namespace=" + scope.Namespace + " stream=" + scope.Stream
}

// The functions below keep the broker's list of live subscriptions, and hand out their ids.
