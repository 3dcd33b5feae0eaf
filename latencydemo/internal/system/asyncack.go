package system

import (
	"context"
	"sync"
	"time"
)

// Answer implements Ack for client libraries that report the outcome of each published message asynchronously. It combines
// the outcomes of all messages in a batch: the publisher calls Wait, and the library's callback calls Resolve.
type Answer struct {
	mu         sync.Mutex
	unresolved int           // messages whose outcome is not known yet
	at         time.Time     // when the last outcome became known
	err        error         // the first error passed to Resolve
	done       chan struct{} // closed when unresolved reaches 0
}

// NewAnswer returns an Answer for a batch with the given number of messages. Resolve must be called once per message.
func NewAnswer(messages int) *Answer { return &Answer{unresolved: messages, done: make(chan struct{})} }

// Resolve records the outcome of one message; err is nil if the server accepted the message. The first non-nil error
// becomes the outcome of the batch.
func (a *Answer) Resolve(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
	a.unresolved--
	if a.unresolved == 0 {
		a.at = time.Now()
		close(a.done)
	}
}

// At returns when the last message was resolved, or the zero time if messages are still unresolved.
func (a *Answer) At() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.at
}

// Wait blocks until every message is resolved or ctx is done, and returns the outcome of the batch or the context's error.
func (a *Answer) Wait(ctx context.Context) error {
	select {
	case <-a.done:
		return a.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Window is a counting semaphore that limits the number of unacknowledged messages. The channel's capacity is the limit,
// for example make(Window, 4000).
type Window chan struct{}

// Enter acquires n slots, blocking until they are free. If ctx is done first, Enter releases the slots that it has
// acquired. Enter must not be called concurrently: two callers that each hold some of their slots could deadlock.
func (w Window) Enter(ctx context.Context, n int) error {
	for acquired := range n {
		select {
		case w <- struct{}{}:
		case <-ctx.Done():
			w.Leave(acquired)
			return ctx.Err()
		}
	}
	return nil
}

// Leave releases n slots.
func (w Window) Leave(n int) {
	for range n {
		<-w
	}
}

// Drain waits until all slots are free, that is, until no message is unacknowledged. It must not run concurrently with
// Enter.
func (w Window) Drain(ctx context.Context) error {
	if err := w.Enter(ctx, cap(w)); err != nil {
		return err
	}
	w.Leave(cap(w))
	return nil
}
