package broker

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"felix/broker/internal/chain"
	"felix/internal/felix/fifo"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A ledger is what the broker remembers of a series of publish streams, so that the next one goes on exactly where the last one
// has stopped; see wire.PublishReceipt. A frame is either executed and in the ledger, or has left no trace.
type ledger struct {
	book       *ledgers
	name       string
	generation uint64 // of its first stream

	// Owned by the stream whose turn it is.
	executed wire.PublishReceipt
	joined   bool    // clientStream.joined after those frames
	ending   error   // with which the next frame has ended its stream; nil if it has not
	stalled  *uint64 // executed.Bytes when a stream last stalled in a frame

	// Guarded by book.mu.
	reach        *reach                        // of the latest stream, which has inherited that of the earlier ones
	refusals     fifo.Queue[wire.PublishError] // that the client may not have read
	refusalsGone uint64                        // how many came before those
	waiting      chain.Link[ledger]            // in book.waiting
	lastConn     context.Context               // of the last stream, while the ledger waits
	cancelExpiry func()
	waitingBytes int64 // what it adds to book.bytes meanwhile
}

// ledgers are those of one tenant. If they take too much memory, the ledger that has waited longest is forgotten first, and then
// the oldest refusals of the one that grows.
type ledgers struct {
	maxBytes int64

	mu      sync.Mutex
	byName  map[string]*ledger
	waiting chain.List[ledger] // those without a stream, oldest first
	bytes   int64              // of those, and of all refusals
}

const (
	// leastLedgerBytes keeps a tiny Config.PubInflightBytes from making all ledgers useless.
	leastLedgerBytes   = 1 << 20
	waitingLedgerBytes = 512
)

func refusalBytes(r wire.PublishError) int64 {
	const inQueue = 48 // in a buffer that may be half empty
	return inQueue + int64(len(r.Message))
}

// begin lets an empty ledger wait in the place of any earlier one of the series. That must not wait for the stream's turn, or the
// next stream could take the earlier ledger for this one's.
func (b *ledgers) begin(series wire.Series, r *reach, c *transport.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old := b.byName[series.Name]; old != nil && old.generation >= series.Generation {
		return
	} else if old != nil {
		old.forget()
	}
	l := &ledger{book: b, name: series.Name, generation: series.Generation, reach: r}
	b.byName[l.name] = l
	l.waitLocked(c)
}

// allows reports whether g may take over the ledger of a series, or there is none.
func (b *ledgers) allows(name string, g *Grant) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.byName[name]
	return l == nil || l.reach.allows(g)
}

// resume gives a waiting ledger to the stream that has r, and returns it with its refusals after the first few. It returns nil if
// it does not have them all.
func (b *ledgers) resume(name string, r *reach, refusalsRead uint64) (l *ledger, unread []wire.PublishError) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l = b.byName[name]; l == nil || refusalsRead < l.refusalsGone {
		return nil, nil
	}
	l.endWait()
	r.inherit(l.reach)
	l.reach = r
	l.dropRefusals(refusalsRead)
	for i := range l.refusals.Len() {
		unread = append(unread, *l.refusals.At(i))
	}
	return l, unread
}

// wait keeps the ledger for a next stream, until its connection has been gone for the idle timeout.
func (l *ledger) wait(c *transport.Conn) {
	l.book.mu.Lock()
	defer l.book.mu.Unlock()
	if l.book.byName[l.name] == l {
		l.waitLocked(c)
	} else {
		l.forget() // the refusals that it has had since it was replaced
	}
}

func (l *ledger) waitLocked(c *transport.Conn) {
	b, conn, timeout := l.book, c.Context(), c.IdleTimeout()
	var expiry *time.Timer
	cancelled := false
	unlessCancelled := func(f func()) func() {
		return func() {
			b.mu.Lock()
			defer b.mu.Unlock()
			if !cancelled {
				f()
			}
		}
	}
	unwatch := context.AfterFunc(conn, unlessCancelled(func() {
		if transport.MayResume(context.Cause(conn)) {
			expiry = time.AfterFunc(timeout, unlessCancelled(l.forget))
		} else {
			l.forget()
		}
	}))
	l.lastConn, l.cancelExpiry = conn, func() {
		cancelled = true
		if unwatch(); expiry != nil {
			expiry.Stop()
		}
	}
	b.waiting.PushBack(l, &l.waiting)
	l.waitingBytes = waitingLedgerBytes + l.reach.size()
	b.bytes += l.waitingBytes
	b.shrink()
}

// noteRefusal records the reply to a publish if that is a refusal. l may be nil.
func (l *ledger) noteRefusal(ack ackRequest, failure string) {
	if l == nil || failure == "" {
		return
	}
	b, refusal := l.book, wire.PublishError{RequestID: ack.id, Message: failure}
	b.mu.Lock()
	defer b.mu.Unlock()
	l.refusals.Push(refusal)
	b.bytes += refusalBytes(refusal)
	for b.shrink(); b.bytes > b.maxBytes && l.refusals.Len() > 0; {
		l.dropRefusals(l.refusalsGone + 1)
	}
}

// refusalsRead takes a wire.RefusalReceipt.
func (l *ledger) refusalsRead(count uint64) {
	l.book.mu.Lock()
	defer l.book.mu.Unlock()
	l.dropRefusals(count)
}

// The next four methods need ledgers.mu.

func (b *ledgers) shrink() {
	for b.bytes > b.maxBytes && b.waiting.Len() > 0 {
		b.waiting.First().forget()
	}
}

func (l *ledger) dropRefusals(upTo uint64) {
	for ; l.refusalsGone < upTo && l.refusals.Len() > 0; l.refusalsGone++ {
		l.book.bytes -= refusalBytes(l.refusals.Pop())
	}
	if l.refusals.Len() == 0 {
		l.refusals = fifo.Queue[wire.PublishError]{} // its buffer never shrinks
	}
}

func (l *ledger) endWait() {
	if l.waiting.Linked() {
		l.waiting.Unlink()
		l.cancelExpiry()
		l.lastConn, l.cancelExpiry = nil, nil
		l.book.bytes -= l.waitingBytes
	}
}

func (l *ledger) forget() {
	l.endWait()
	l.dropRefusals(l.refusalsGone + uint64(l.refusals.Len()))
	if l.book.byName[l.name] == l {
		delete(l.book.byName, l.name)
	}
}

// clear forgets all ledgers, none of which may have a stream.
func (b *ledgers) clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.byName {
		l.forget()
	}
}

// usage returns the number of ledgers, and their memory apart from what their streams cost anyway.
func (b *ledgers) usage() (count int, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.byName), b.bytes
}

// expectReturn reports whether a ledger waits whose client has replaced its connection, and so is about to ask for it.
func (b *ledgers) expectReturn() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for link := b.waiting.Head(); link != nil; link = link.Next() {
		if wasReplaced(link.Owner().lastConn) {
			return true
		}
	}
	return false
}

var errForgotten = &refusal{code: transport.CodeDone, message: wire.MessageForgotten}

// openLedger gives a stream that has its turn the ledger of its series. If the stream goes on with earlier publishes, the client is
// told what has become of them.
func (s *clientStream) openLedger() error {
	l, unread := s.resumes.ledgers.resume(s.series.Name, s.reach, *cmp.Or(s.refusalsRead, new(uint64)))
	if l == nil {
		return errForgotten
	}
	if s.useLedger(l); s.refusalsRead == nil {
		return nil
	}
	s.conn.broker.resumedLedgers.Add(1)
	for _, refusal := range unread {
		s.replies.add(refusal)
	}
	resumed := l.executed
	resumed.Resumed = true
	s.replies.add(resumed)
	if l.ending == nil && s.late {
		return os.ErrDeadlineExceeded // as for the streams that the stop has interrupted
	}
	return l.ending
}

func (s *clientStream) useLedger(l *ledger) {
	s.ledger, s.receipt, s.confirmed, s.joined = l, l.executed, l.executed.Batches, l.joined
	s.replies.useLedger(l)
}

// noteExecuted enters a frame into the ledger, together with those that have joined it. err is the result of execute.
func (s *clientStream) noteExecuted(h wire.Header, err error) {
	switch l := s.ledger; {
	case err == nil && s.owesReceipt:
		s.receipt.Bytes += uint64(wire.HeaderLen + h.Length)
		l.executed, l.joined = s.receipt, s.joined
	case errors.As(err, new(*refusal)), errors.As(err, new(*violation)):
		l.ending = err
	}
}

// confirmReads sends a receipt if the ledger has new publishes without acks.
func (s *clientStream) confirmReads() {
	if l := s.ledger; l != nil && l.executed.Batches > s.confirmed {
		s.confirmed = l.executed.Batches
		s.replies.addAhead(l.executed)
	}
}

// stallsAnew reports whether the stream has a ledger, and no earlier one has stalled in the same frame. The cause may then
// be an outage of the network, so the client gets to send that frame again.
func (s *clientStream) stallsAnew() bool {
	l := s.ledger
	if l == nil || l.stalled != nil && *l.stalled == l.executed.Bytes {
		return false
	}
	l.stalled = new(l.executed.Bytes)
	return true
}

// replaced returns a channel that is closed when another stream waits for the ledger, or nil if there is no ledger.
func (s *clientStream) replaced() <-chan struct{} {
	if s.ledger == nil {
		return nil
	}
	return s.turn.outdated
}
