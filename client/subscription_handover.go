package client

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// With Config.Reconnect, the broker keeps what it writes to a subscription until the client confirms it; see wire.EventReceipt.
// A handover goes on at the very byte that readLoop needs next, so nothing behind its frameReader notices it.

// receipts counts the bytes that readLoop takes from the event streams of one subscription, and tells the broker.
type receipts struct {
	src        io.Reader // owned by readLoop
	read, told atomic.Uint64
	untold     chan struct{} // says that read has grown; capacity 1
	due        chan struct{} // says that it has by wire.EventReceiptBytes
}

// receiptDelay is how long fewer than wire.EventReceiptBytes wait for their receipt, which only frees memory in the broker.
const receiptDelay = time.Second

// countReceipts begins with the first event stream of a subscription.
func countReceipts(source *eventStream) *receipts {
	r := &receipts{src: source.in.src, untold: make(chan struct{}, 1), due: make(chan struct{}, 1)}
	r.add(len(source.in.unread)) // it has come with the hello
	source.in.src = r
	r.reportOn(source)
	return r
}

func (r *receipts) Read(p []byte) (int, error) {
	n, err := r.src.Read(p)
	r.add(n)
	return n, err
}

func (r *receipts) add(n int) {
	if n == 0 {
		return
	}
	wake(r.untold)
	if r.read.Add(uint64(n))-r.told.Load() >= wire.EventReceiptBytes {
		wake(r.due)
	}
}

// reportOn sends receipts until source is cancelled or its connection ends.
func (r *receipts) reportOn(source *eventStream) {
	conn := source.conn
	ctx, cancel := context.WithCancel(conn.quicConn.Context())
	source.endReceipts = cancel
	go func() {
		running := conn.brokerRunning.Done()
		delay := time.NewTimer(receiptDelay)
		defer delay.Stop()
		for failed := false; ; {
			if !failed {
				select {
				case <-r.untold:
				case <-running: // the broker may not have read the last receipt
					running = nil
				case <-ctx.Done():
					return
				}
			}
			due := r.due
			if failed {
				due = nil
			}
			delay.Reset(receiptDelay)
			select {
			case <-due:
			case <-delay.C:
			case <-ctx.Done():
				return
			}
			read := r.read.Load()
			r.told.Store(read)
			failed = conn.tell(ctx, wire.EventReceipt{SubscriptionID: source.id, Bytes: read}) != nil
		}
	}()
}

// takeHandover lets readLoop go on with an event stream that continues the old one.
func (s *Subscription) takeHandover(old, source *eventStream) error {
	s.receipts.src = io.MultiReader(bytes.NewReader(source.in.unread), source.stream)
	s.spareBacklog(source.first.Offset)
	source.in, source.first, source.replayed, source.pace, source.resumes = s.in, old.first, old.replayed, old.pace, true
	s.receipts.reportOn(source)
	if source.pace != nil {
		go source.pace.report(source)
		wake(source.pace.due)
	}
	s.source.Store(source)
	if s.closed.Load() { // Close may have cancelled the old stream instead
		source.cancel()
		return net.ErrClosed
	}
	return nil
}

// closedSeries lists the subscriptions that were closed on a connection, and of whose end the broker may not have heard. It would keep
// them for a handover, and they could hold up their streams.
type closedSeries struct {
	mu    sync.Mutex
	list  []closedSubscription // oldest first
	ended error                // that of the connection, once the list is released
}

type closedSubscription struct {
	series string
	at     time.Time
}

// noteClosed makes sure that the broker hears of the end of the subscription. readLoop must not be running.
func (s *Subscription) noteClosed() {
	e := s.asked
	if e == nil || !e.resumes {
		return
	}
	c := &e.closed
	c.mu.Lock()
	heard := e.quicConn.AnsweredAt().Add(-e.quicConn.Deadline()) // the broker has had what was sent before that
	for len(c.list) > 0 && c.list[0].at.Before(heard) {
		c.list = c.list[1:]
	}
	c.list = append(c.list, closedSubscription{s.series.Name, time.Now()})
	ended := c.ended
	c.mu.Unlock()
	if ended != nil {
		e.releaseClosed(ended)
	}
}

// releaseClosed tells the broker on another connection of the subscriptions that were closed on this one, which err has ended.
func (e *eventConn) releaseClosed(err error) {
	c, l := &e.closed, e.client.link
	c.mu.Lock()
	list := c.list
	c.list, c.ended = nil, err
	c.mu.Unlock()
	if !transport.MayResume(err) {
		return
	}
	for _, closed := range list { // each on its own, so that their requests go together
		l.releases.Add(1)
		l.start(func() {
			defer l.releases.Add(-1)
			ctx, cancel := context.WithTimeout(l.ctx, 2*e.quicConn.IdleTimeout()) // by then the broker has forgotten it
			defer cancel()
			_ = l.retry(ctx, err, nil, func(ctx context.Context) error { // if all fails, it ends with that timeout
				return l.unsubscribe(ctx, closed.series)
			})
		})
	}
}

func (l *link) unsubscribe(ctx context.Context, series string) error {
	err := l.awaitBroker(ctx)
	if first := l.first.Load(); err == nil && first.resumes { // otherwise it is another broker
		_, err = first.request(ctx, wire.Unsubscribe{Series: series})
	}
	return err
}
