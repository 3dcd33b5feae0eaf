package system

import (
	"context"
	"sync"
)

// Inbox implements Subscription.Run for client libraries that deliver messages through a callback. The callback calls Put,
// which passes the message to the deliver function given to Run.
//
// Inbox has no queue. What Put does with a message depends on the state of Run:
//
//	before Run   Put blocks, because mu is locked from NewInbox until Run starts
//	during Run   Put calls deliver
//	after Run    Put discards the message
type Inbox struct {
	mu      sync.Mutex     // serialises calls to deliver
	deliver func([][]byte) // non-nil only while Run is active
	batch   [1][]byte      // reused as the argument of deliver, to avoid an allocation per message

	endOnce sync.Once
	ended   chan struct{} // closed by End
	err     error         // the argument of the first call to End
}

// NewInbox returns an Inbox whose Put method blocks until Run is called.
func NewInbox() *Inbox {
	b := &Inbox{ended: make(chan struct{})}
	b.mu.Lock() // unlocked by Run
	return b
}

// Put delivers one message. It blocks until Run has started and the subscriber has handled the message. After Run has
// returned, Put discards the message.
func (b *Inbox) Put(payload []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.deliver != nil {
		b.batch[0] = payload
		b.deliver(b.batch[:])
	}
}

// End makes Run return err. Later calls do nothing.
func (b *Inbox) End(err error) {
	b.endOnce.Do(func() {
		b.err = err
		close(b.ended)
	})
}

// Run passes messages from Put to deliver until End is called or ctx is done. It must be called at most once.
func (b *Inbox) Run(ctx context.Context, deliver func([][]byte)) error {
	b.deliver = deliver
	b.mu.Unlock() // locked by NewInbox

	err := b.waitForEnd(ctx)

	b.mu.Lock() // wait for any Put that is still in progress
	defer b.mu.Unlock()
	b.deliver = nil
	return err
}

// waitForEnd blocks until End is called or ctx is done, and returns the reason.
func (b *Inbox) waitForEnd(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-b.ended:
		return b.err
	}
}
