package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Subscription receives the messages of one logical stream. The broker delivers them on a dedicated
// QUIC stream, the event stream. Config.SubQueuePolicy selects one of two ways to read it:
//
//   - With PolicyBlock, Next reads the event stream directly (nextDirect), until the broker
//     begins to stop (readAheadToEnd).
//   - With the other policies, a goroutine reads ahead into a bounded queue and drops frames when
//     the queue is full (subscription_queue.go), except during a replay (subscription_replay.go).
//
// With Config.Reconnect, that goroutine runs under every policy, and replaces an event stream that has
// ended (subscription_resume.go).
//
// Only one goroutine at a time may call Next. The other methods may be called from any goroutine.
type Subscription struct {
	client *Client
	slot   *eventSlot
	scope  Scope
	start  Start
	source atomic.Pointer[eventStream] // the latest event stream

	notices bool // Next may return Events without payloads

	closed     atomic.Bool
	unclosed   context.Context // done once closed is set
	markClosed context.CancelFunc
	closeOnce  sync.Once

	stopNoticed atomic.Bool // asks the holder of nextMu to call readAheadToEnd
	resuming    atomic.Bool // readLoop is looking for a new event stream
	readAll     atomic.Bool // readLoop has ended
	behind      atomic.Bool // Next has not had to wait since the backlog of a handover arrived

	// Owned by readLoop while it runs, and otherwise guarded by nextMu.
	in       *frameReader // reads frames from source
	account  account
	series   wire.Series
	asked    *eventConn // that of the latest request for an event stream
	receipts *receipts  // nil unless the broker can hand the subscription over

	nextMu      sync.Mutex // held during Next; guards the fields in this group
	decoder     eventDecoder
	gap         Events        // what Next must report before the first frame of an event stream
	life        string        // of the broker that has sent that stream
	mark        uint64        // Position.IngressMark after gap
	unnumbered  uint64        // the part of gap.Missed that never had an offset
	pace        *replayPace   // of that stream; nil if Next need not report its progress
	err         error         // why the subscription ended; every later Next returns it
	unwatchStop func() bool   // calls off noticeStop; nil if that is not due
	queue       *frameQueue   // nil unless reading ahead
	readerDone  chan struct{} // closed when readLoop returns
	lastBody    *buffer       // body of the queued frame that Next returned last
	watch       contextWatch  // interrupts a direct read when the context of Next is done

	wakeups transport.WakeupMeter // counts wake-ups of the goroutine that reads the event stream
	drops   atomic.Uint64

	mu       sync.Mutex // guards the positions, stats, replay and the contents of queue
	position Position   // how far Next has come
	told     Position   // position when Next last returned
	stats    SubscriptionStats
	replay   replayState
}

// Events holds the messages of one frame received from the broker, and says what was lost before them.
type Events struct {
	// Payloads are valid until the next call of Next.
	Payloads [][]byte
	// BaseOffset is the stream offset of the first payload. It is valid only if HasOffset is true.
	BaseOffset uint64
	HasOffset  bool
	// Misaddressed is true if the frame names another stream than the subscribed one. Only JSON frames name one.
	Misaddressed bool

	// Restarted is true if the subscription has gone on from a Position of another life of the broker, or if
	// the broker cannot rule that out. Whatever followed that position is lost, and nobody can count it.
	Restarted bool
	// Missed counts the messages since the previous Events that will never arrive: the broker or the client has
	// dropped them, they were too old for replay, or each alone was above Config.MaxFrameBytes. With Restarted, it
	// counts from the start of the new life.
	Missed uint64
	// Disconnected is the error with which Next would have ended without Config.Reconnect. It is not set if the subscription goes on
	// with a connection that has replaced a late one.
	Disconnected error
}

// nextOffset returns the offset after the last payload.
func (e *Events) nextOffset() uint64 { return e.BaseOffset + uint64(len(e.Payloads)) }

func (e *Events) reportsLoss() bool { return e.Missed > 0 || e.Restarted }

// ID returns the id that the broker gave to the subscription. Like ConnID and LocalAddr, it can change when
// the subscription reconnects.
func (s *Subscription) ID() uint64 { return s.source.Load().id }

// Scope returns the logical stream that is subscribed to.
func (s *Subscription) Scope() Scope { return s.scope }

// ConnID returns the id of the subscription's connection, as reported in endpoint.ConnStats.
func (s *Subscription) ConnID() string { return s.source.Load().conn.quicConn.ID() }

// LocalAddr returns the local UDP address of the connection. The broker sees the same address,
// unless a NAT changes it.
func (s *Subscription) LocalAddr() string { return s.source.Load().localAddr }

// Next returns the next event frame. It blocks until a frame arrives or ctx is done. A call that
// ctx interrupts loses no data.
//
// When the stream has ended, every call returns the reason. io.EOF is a complete end: the broker has stopped,
// and every message was returned or counted in Events.Missed. Any other error is a cut, which may have lost
// more: a *ResetError, ErrConnectionLost, io.ErrUnexpectedEOF, or the error of a frame that cannot be decoded.
// After Close, Next returns net.ErrClosed.
//
// With Config.Reconnect, Next reports the end in Events.Disconnected instead, and later calls wait for the
// new connection.
//
// Without SubscribeOptions.Notices, a loss that no message follows is in the Events that come with the error.
func (s *Subscription) Next(ctx context.Context) (ev Events, err error) {
	ev, err = s.next(ctx)
	for err == nil && len(ev.Payloads) == 0 && ev.reportsLoss() && !s.notices {
		loss := ev
		ev, err = s.next(ctx)
		ev.Missed += loss.Missed
		ev.Restarted = ev.Restarted || loss.Restarted
	}
	s.tellPosition()
	return ev, err
}

// next is Next with notices.
func (s *Subscription) next(ctx context.Context) (ev Events, err error) {
	s.nextMu.Lock()
	defer s.unlockNext()
	if s.closed.Load() {
		return Events{}, net.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return Events{}, err
	}
	if s.err != nil {
		return Events{}, s.err
	}
	switch {
	case s.gap.reportsLoss():
		ev = s.reportGap()
	case s.queue != nil:
		ev, err = s.nextQueued(ctx)
	default:
		err = s.nextDirect(ctx, &ev)
	}
	if err == nil {
		return ev, nil
	}
	if s.closed.Load() {
		return Events{}, net.ErrClosed
	}
	interrupted := ctx.Err() != nil && errors.Is(err, ctx.Err())
	if interrupted {
		return Events{}, err
	}
	s.detach()
	s.err = err
	return Events{}, err
}

// readFrom makes a new event stream the one that is read. The caller owns s.in.
func (s *Subscription) readFrom(o opening) {
	if s.receipts = nil; o.source.resumes {
		s.receipts = countReceipts(o.source)
	}
	s.source.Store(o.source)
	s.in = o.source.in
	s.in.measure(&s.wakeups)
	s.account = account{next: o.gap.BaseOffset, nextKnown: o.gap.HasOffset, mark: o.source.first.IngressMark, paced: o.source.pace != nil}
	s.beginReplay(o.source)
}

// enter makes Next go on with the frames of a new event stream. The caller holds s.nextMu.
func (s *Subscription) enter(e entry) {
	s.decoder = eventDecoder{id: e.id, scope: s.scope}
	s.gap, s.life, s.mark, s.unnumbered, s.pace = e.gap, e.life, e.mark, e.unnumbered, e.pace
	if !s.gap.reportsLoss() { // otherwise the position stays until the application has been told
		s.reportGap()
	}
}

// attach begins with the first event stream. The caller holds s.nextMu.
func (s *Subscription) attach(o opening) {
	s.readFrom(o)
	s.enter(o.entry())
	if s.client.cfg.SubQueuePolicy == PolicyBlock && s.client.link == nil {
		s.unwatchStop = context.AfterFunc(o.source.conn.brokerRunning, s.noticeStop)
	} else {
		s.startReadingAhead()
	}
}

// detach ends the event stream and all that reads or watches it. The caller holds s.nextMu.
func (s *Subscription) detach() {
	s.source.Load().cancel()
	s.watch.stop()
	if s.unwatchStop != nil {
		s.unwatchStop()
		s.unwatchStop = nil
	}
	if s.queue != nil {
		<-s.readerDone
		s.discardQueue()
		s.queue = nil
	}
}

// Close ends the subscription and discards the messages that Next has not returned. A blocked Next
// returns net.ErrClosed. When Close returns, the subscription's goroutine has ended. The error is
// always nil.
func (s *Subscription) Close() error {
	s.closeOnce.Do(func() {
		s.closed.Store(true)
		s.markClosed()
		s.source.Load().cancel() // makes Next return
		s.nextMu.Lock()
		s.detach()
		s.nextMu.Unlock()
		s.client.events.removeSubscription(s)
		s.noteClosed()
	})
	return nil
}

// cancelRead cancels the event stream after an error. The broker must learn that the stream has no
// reader any more: under the broker's block policy, an unread event stream would stall the publishers.
// If the stream has already ended, cancelRead does nothing.
func (s *Subscription) cancelRead() {
	s.source.Load().cancelWith(transport.CodeProtocol)
}

// streamError converts an error of the QUIC stream into one of this package's errors.
func (s *Subscription) streamError(err error) error {
	var reset *quic.StreamError
	switch {
	case errors.Is(err, io.EOF) && s.source.Load().sendsNotices(): // its complete end is a notice
		err = io.ErrUnexpectedEOF
	case errors.Is(err, io.EOF):
		return io.EOF
	case errors.As(err, &reset):
		if reset.Remote {
			return &ResetError{SubscriptionID: s.ID(), Scope: s.scope, Code: uint64(reset.ErrorCode)}
		}
		if err = s.source.Load().pace.failure(); err == nil { // Close has cancelled the stream
			return net.ErrClosed
		}
	}
	return fmt.Errorf("subscription %d of %s: %w", s.ID(), s.scope, markLost(err))
}

// SubscribeOptions are the options of Subscribe.
type SubscribeOptions struct {
	// Start selects the first message to deliver. The zero value selects the next message published.
	Start Start
	// From, unless it is zero, takes the place of Start and goes on where another subscription left off. If the
	// broker has restarted or has forgotten that message, the subscription begins with the oldest one that the
	// broker has, and the first Events says so. A position of another stream is refused with ErrForeignPosition.
	From Position
	// Notices makes Next report a loss at once, in Events without payloads. Otherwise the news comes with the
	// next message or error. Config.Reconnect implies it.
	Notices bool
}

// Subscribe starts a subscription. It returns when the broker has confirmed the subscription and
// its event stream has arrived. From then on every published message is delivered or counted in
// Events.Missed.
//
// Subscribe blocks for one round trip, or longer if another Subscribe is in progress on the same
// connection. It stops when ctx is done. If the broker refuses, the error is a *BrokerError or
// *CursorError, or matches ErrShuttingDown.
func (c *Client) Subscribe(ctx context.Context, scope Scope, o SubscribeOptions) (*Subscription, error) {
	s, err := c.subscribe(ctx, scope, o)
	if err != nil {
		return nil, fmt.Errorf("subscribe %s: %w", scope, err)
	}
	return s, nil
}

func (c *Client) subscribe(ctx context.Context, scope Scope, o SubscribeOptions) (*Subscription, error) {
	if err := checkStart(o.Start); err != nil {
		return nil, err
	}
	if err := o.From.checkStream(scope); err != nil {
		return nil, err
	}
	s := &Subscription{
		client:   c,
		slot:     c.events.nextSlot(),
		scope:    scope,
		start:    o.Start,
		series:   c.newSeries(),
		position: o.From,
		notices:  o.Notices || c.cfg.Reconnect != nil,
	}
	s.unclosed, s.markClosed = context.WithCancel(context.Background())
	opened, err := s.open(ctx, o.From, nil)
	for isReplaced(err) {
		opened, err = s.open(ctx, o.From, nil)
	}
	if err != nil {
		s.noteClosed() // the broker may have made it
		return nil, c.orClosed(err)
	}
	s.nextMu.Lock()
	s.attach(opened)
	s.tellPosition()
	s.unlockNext()
	if !c.events.addSubscription(s) { // Client.Close was called in the meantime
		s.Close()
		return nil, errClientClosed
	}
	return s, nil
}

// nextDirect reads the next frame straight from the QUIC stream. It is how Next works under
// PolicyBlock, which has no queue.
func (s *Subscription) nextDirect(ctx context.Context, ev *Events) error {
	for {
		if !s.in.ready() { // the read below may block
			s.reportWait()
			s.watch.follow(ctx, s.source.Load().stream)
		}
		_, _, err := s.readEvents(&s.decoder, ev)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			if err := ctx.Err(); err != nil {
				return err
			}
			continue // the deadline belonged to the context of an earlier call
		}
		if err != nil {
			s.cancelRead()
			return err
		}
		isNotice := s.decoder.notice != nil
		if isNotice && ev.Missed == 0 {
			continue
		}
		s.mu.Lock()
		if !isNotice {
			s.stats.countFrame(ev.Payloads)
		}
		s.countDelivered(s.account.spanOf(ev))
		s.mu.Unlock()
		return nil
	}
}

// contextWatch remembers which context can interrupt a subscription's reads. The zero value watches
// none.
type contextWatch struct {
	done    <-chan struct{} // Done channel of the watched context, or nil
	unwatch func()          // nil if no context is watched
}

// follow makes reads fail when ctx is done, by setting the read deadline. The watch stays in
// place across calls of Next, because most callers pass the same context every time.
func (w *contextWatch) follow(ctx context.Context, stream *quic.ReceiveStream) {
	done := ctx.Done()
	if done == w.done {
		return
	}
	w.stop()
	w.done = done
	if done != nil {
		w.unwatch = interrupt(ctx, stream.SetReadDeadline)
	}
}

// stop ends the watch, if there is one.
func (w *contextWatch) stop() {
	if w.unwatch != nil {
		w.unwatch()
		w.unwatch = nil
	}
	w.done = nil
}
