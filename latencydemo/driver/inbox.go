package driver

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Inbox implements Subscription.Run for client libraries that deliver messages through a callback. The callback calls Put,
// which passes the message to the deliver function given to Run.
//
// Inbox has no queue. What Put does with a message depends on the state of Run:
//
//	before Run   Put blocks, because mu is locked from NewInbox until Run starts
//	during Run   Put calls deliver
//	after Run    Put discards the message
//
// If the client library goes on reading while its callback blocks, give it a connection from LimitReads.
type Inbox struct {
	mu      sync.Mutex     // serialises calls to deliver
	deliver func([][]byte) // non-nil only while Run is active
	batch   [1][]byte      // reused as the argument of deliver, to avoid an allocation per message

	ended *Failure                    // holds the argument of the first call to End
	onEnd atomic.Pointer[func(error)] // of Attach, until it is called
}

// PassiveSubscription is a Subscription whose Run is that of an Inbox, and so only waits. The benchmark may call Attach
// instead, which saves a goroutine for each subscriber.
type PassiveSubscription interface {
	Subscription
	PassiveInbox() *Inbox
}

// NewInbox returns an Inbox whose Put method blocks until Run is called.
func NewInbox() *Inbox {
	b := &Inbox{ended: NewFailure()}
	b.mu.Lock() // unlocked by Run
	return b
}

// Put delivers one message. It blocks until Run has started and the subscriber has handled the message. After Run has
// returned, Put discards the message.
func (b *Inbox) Put(payload []byte) { b.Offer(payload) }

// Offer is Put, and reports whether the message was delivered.
func (b *Inbox) Offer(payload []byte) (delivered bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.deliver != nil {
		b.batch[0] = payload
		b.deliver(b.batch[:])
	}
	return b.deliver != nil
}

// End makes Run return err. Later calls do nothing.
func (b *Inbox) End(err error) {
	b.ended.Fail(err)
	b.reportEnd()
}

func (b *Inbox) reportEnd() {
	if err := b.ended.Err(); err != nil {
		if onEnd := b.onEnd.Swap(nil); onEnd != nil {
			(*onEnd)(err)
		}
	}
}

// Attach takes the place of Run, and returns at once. Messages go to deliver until detach is called. ended gets the error of
// End, once, and must not block.
func (b *Inbox) Attach(deliver func([][]byte), ended func(error)) (detach func()) {
	b.deliver = deliver
	b.mu.Unlock() // locked by NewInbox
	b.onEnd.Store(&ended)
	b.reportEnd()
	return b.detach
}

func (b *Inbox) detach() {
	b.mu.Lock() // wait for any Put that is still in progress
	defer b.mu.Unlock()
	b.deliver = nil
}

// Run passes messages from Put to deliver until End is called or ctx is done. It must be called at most once.
func (b *Inbox) Run(ctx context.Context, deliver func([][]byte)) error {
	defer b.Attach(deliver, func(error) {})()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-b.ended.Failed():
		return b.ended.Err()
	}
}

// InboxBytes returns how many bytes of received messages may wait for the subscribers of one connection: 8 MiB, or less
// if all connections together would hold more than 256 MiB.
func (t *Trial) InboxBytes() int {
	const least, most, total = 64 << 10, 8 << 20, 256 << 20
	return max(least, min(most, total/max(1, t.Case.SubConns)))
}

// LimitReads returns a connection whose Read blocks while queued returns more than limit. queued must return the bytes of
// the complete messages that the client library has read from conn and not yet delivered. A slow subscriber then pushes
// back on the server, as it would with a library that has no queue, and the benchmark's memory stays bounded.
//
// queued is called from Read, once per eighth of limit, so the queue can exceed limit by that much plus one read.
// Close ends a blocked Read.
func LimitReads(conn net.Conn, limit int, queued func() int) net.Conn {
	return &limitedConn{Conn: conn, limit: limit, queued: queued}
}

type limitedConn struct {
	net.Conn
	limit     int
	queued    func() int
	unchecked int // bytes read since the last call of queued
	closed    atomic.Bool
}

func (c *limitedConn) Read(b []byte) (int, error) {
	// Polling costs the delivery of a message nothing. In 1 ms, no subscriber empties a queue of 8 MiB.
	const pollEvery = time.Millisecond
	if c.unchecked >= c.limit/8 {
		c.unchecked = 0
		for !c.closed.Load() && c.queued() > c.limit {
			time.Sleep(pollEvery)
		}
	}
	n, err := c.Conn.Read(b)
	c.unchecked += n
	return n, err
}

func (c *limitedConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}
