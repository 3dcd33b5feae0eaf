package broker

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/resend"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A handover is the sink of a subscription that can go on with another connection; see wire.EventReceipt. While it waits for one,
// the subscription is like any whose writes take long: its queues fill, and their policies apply. It also keeps the place of
// the ended connection, against all but its own client.
type handover struct {
	*resend.Writer
	ctx    context.Context // done when the subscription must end
	cancel context.CancelCauseFunc
	stream atomic.Pointer[transport.SendStream] // the latest

	mu     sync.Mutex  // held while the stream changes; taken before the locks of connections and subscriptions
	expiry *time.Timer // set while it waits
}

func newHandover(c *conn, st *stream, send *transport.SendStream) *handover {
	lossless := c.broker.cfg.SubscriberQueuePolicy == PolicyBlock
	h := &handover{Writer: resend.NewWriter(send, &st.tenant.unconfirmed, lossless)}
	h.ctx, h.cancel = context.WithCancelCause(c.broker.keeping)
	context.AfterFunc(h.ctx, h.release)
	h.use(c, send)
	return h
}

// use makes send the stream whose end ends the subscription, or makes it wait.
func (h *handover) use(c *conn, send *transport.SendStream) {
	h.stream.Store(send)
	context.AfterFunc(send.Context(), func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		switch cause := context.Cause(send.Context()); {
		case h.stream.Load() != send || h.ctx.Err() != nil:
		case transport.MayResume(cause):
			h.expiry = time.AfterFunc(c.quic.IdleTimeout(), func() { h.endOn(send, cause) })
		default:
			h.cancel(cause)
		}
	})
}

// endOn ends the subscription, unless it has left that stream.
func (h *handover) endOn(send *transport.SendStream, cause error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stream.Load() == send {
		h.cancel(cause)
	}
}

// release follows the end of h.ctx. Once it has returned, the subscription stays with its connection.
func (h *handover) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopExpiry()
	h.End(context.Cause(h.ctx))
	code := quic.StreamErrorCode(transport.CodeDone)
	if reset, ok := errors.AsType[*quic.StreamError](context.Cause(h.ctx)); ok {
		code = reset.ErrorCode
	}
	h.stream.Load().CancelWrite(code)
}

func (h *handover) stopExpiry() {
	if h.expiry != nil {
		h.expiry.Stop()
		h.expiry = nil
	}
}

func (h *handover) Context() context.Context { return h.ctx }

func (h *handover) CancelWrite(code quic.StreamErrorCode) {
	h.cancel(&quic.StreamError{ErrorCode: code})
}

// HasCredit also holds while the subscription waits, so that it drops only what its queue has no room for.
func (h *handover) HasCredit() bool {
	send := h.stream.Load()
	return send.Context().Err() != nil || send.HasCredit()
}

func (h *handover) Acked() bool { return h.Confirmed() || h.Level() && h.stream.Load().Acked() }

var errOutdated = errors.New("a later request of the series has come first")

// handOver moves the subscription that a request names to the stream's connection, and returns the reply. That is nil if
// the broker cannot go on with it.
func (s *clientStream) handOver(m wire.Subscribe) (*wire.Subscribed, error) {
	c := s.conn
	if m.Handover == nil || s.resumes == nil || m.Life != c.broker.life {
		return nil, nil
	}
	sub, outdated := c.broker.turns.Inherit(seriesKey{Tenant: s.grant.Tenant(), Name: m.Series.Name}, m.Series.Generation)
	if outdated {
		return nil, errOutdated
	}
	if sub == nil || sub.handover == nil || sub.id != m.Handover.SubscriptionID || sub.stream.scope != m.Scope {
		return nil, nil
	}
	h := sub.handover
	h.mu.Lock()
	defer h.mu.Unlock()
	from := sub.connection()
	if h.ctx.Err() != nil || from == c || !h.Has(m.Handover.Bytes) {
		return nil, nil
	}
	_, send, err := c.openEventStream(&sub.id)
	if err != nil {
		return nil, err
	}
	if !h.Resume(send, m.Handover.Bytes) { // a write has just made it forget
		c.abortSubscribe(sub.id, send)
		return nil, nil
	}
	old := h.stream.Load()
	h.stopExpiry()
	h.use(c, send)
	old.CancelWrite(quic.StreamErrorCode(transport.CodeReplaced))

	sub.grant.Store(s.grant)
	c.enrol(sub)
	sub.mu.Lock()
	sub.conn = c
	reply := &wire.Subscribed{SubscriptionID: sub.id, Resumed: true, Offset: sub.replayBacklog()}
	sub.unlock()
	from.unsubscribe(sub)
	from.writers.done()
	sub.runFeeder() // its share of the connection's bytes may have grown
	return reply, nil
}

// replayBacklog lets the messages of an outage leave as those of a replay do: the queue has room for new ones, and what it has
// dropped comes from the ring if that still has it. It returns the stream's next offset. The caller must hold s.mu.
func (s *subscription) replayBacklog() (end uint64) {
	q, r := &s.queue, &s.stream.ring
	s.stream.mu.Lock()
	defer s.stream.mu.Unlock()
	s.catchingUp = true
	if s.cursor != nil || s.offering || s.draining || s.ended || q.policy == PolicyBlock {
		return r.next
	}
	for q.items.Len() > 0 && (*q.items.Front()).baseOffset < r.heldFrom() {
		q.replay = append(q.replay, queued{batch: q.unkept(q.items.Pop())})
	}
	taken := s.takenUpTo()
	offered, inItems := max(taken, s.notices.holeEnd), uint64(0)
	for i := range q.items.Len() {
		b := *q.items.At(i)
		offered, inItems = max(offered, b.nextOffset()), inItems+uint64(b.count)
	}
	c := &cursor{next: min(max(taken, r.heldFrom()), offered), offered: offered, level: notLevel, warned: true}
	s.cursor, q.untaken = c, offered-c.next
	recovered := q.untaken - inItems
	q.expect(recovered)
	q.replayed += recovered
	s.notices.recovered += recovered

	if c.next < offered {
		entries := r.from(c.next, math.MaxInt64)
		defer releaseAll(entries)
		for _, e := range entries {
			if e.start() >= offered || !s.hold(e.batch, s.takeForCursor) {
				break
			}
			c.old = append(c.old, e)
		}
	}
	for q.items.Len() > 0 && len(c.old) > 0 && (*q.items.Front()).baseOffset < c.old[len(c.old)-1].nextOffset() {
		s.letGo(q.unkept(q.items.Pop()))
	}
	return r.next
}

// takenUpTo returns the offset after the messages that have left queue.items for the client, or of which it was told. The caller
// must hold s.mu.
func (s *subscription) takenUpTo() uint64 {
	end := max(s.notices.known, s.group.nextOffset)
	for _, stage := range [][]queued{s.group.entries, s.queue.replay} {
		if len(stage) > 0 {
			end = max(end, stage[len(stage)-1].nextOffset())
		}
	}
	if s.outbox.entries.Len() > 0 {
		end = max(end, s.outbox.entries.Back().nextOffset())
	}
	return end
}

// connection returns the present one. It locks the subscription.
func (s *subscription) connection() *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conn
}

// eventReceipt passes a client's receipt to its subscription, which may have ended meanwhile.
func (c *conn) eventReceipt(m wire.EventReceipt) {
	if sub := c.subscription(m.SubscriptionID); sub != nil && sub.handover != nil {
		sub.handover.Confirm(m.Bytes)
	}
}

// unsubscribe ends a subscription as if the client had stopped its stream.
func (s *clientStream) unsubscribe(m wire.Unsubscribe) {
	defer s.replies.add(wire.OK{})
	if !s.conn.broker.mayTakeOver(s.grant, m.Series) {
		return
	}
	sub, _ := s.conn.broker.turns.Inherit(seriesKey{Tenant: s.grant.Tenant(), Name: m.Series}, math.MaxUint64)
	if sub != nil && sub.handover != nil {
		sub.handover.cancel(&quic.StreamError{ErrorCode: quic.StreamErrorCode(transport.CodeDone), Remote: true})
	}
}

// handovers returns the connection's subscriptions that can go on with another.
func (c *conn) handovers() (subs []*subscription) {
	for _, s := range c.subscriptions() {
		if s.handover != nil {
			subs = append(subs, s)
		}
	}
	return subs
}

// abandonHandovers ends the subscriptions that would wait for another connection after this one, which has ended.
func (c *conn) abandonHandovers() {
	for _, s := range c.handovers() {
		if send := s.handover.stream.Load(); s.connection() == c {
			s.handover.endOn(send, errShuttingDown)
		}
	}
}

// wasReplaced reports whether the client has ended a connection in favour of another.
func wasReplaced(conn context.Context) bool {
	closed, ok := errors.AsType[*quic.ApplicationError](context.Cause(conn))
	return ok && closed.Remote && closed.ErrorCode == transport.CodeReplaced
}
