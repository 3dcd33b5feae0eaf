package system

import (
	"context"
	"sync"
	"time"
)

// Answer is the Ack of a published batch, for clients that learn the outcome in another goroutine.
type Answer struct {
	mu         sync.Mutex
	unresolved int       // messages whose outcome is not known yet
	at         time.Time // when the last outcome became known
	err        error     // the first one
	done       chan struct{}
}

// NewAnswer returns the Ack of a batch. Resolve must be called once for each of its messages.
func NewAnswer(messages int) *Answer { return &Answer{unresolved: messages, done: make(chan struct{})} }

// Resolve sets the outcome of one message, nil if the server accepted it. The first error is the outcome of the batch.
func (a *Answer) Resolve(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
	if a.unresolved--; a.unresolved == 0 {
		a.at = time.Now()
		close(a.done)
	}
}

func (a *Answer) At() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.at
}

func (a *Answer) Wait(ctx context.Context) error {
	select {
	case <-a.done:
		return a.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Window limits how many messages may wait for their outcome. Its capacity is the limit: make(Window, 4000).
type Window chan struct{}

// Enter waits until there is room for n more messages. If ctx ends first, Enter takes no room. Only one goroutine at a time
// may enter: two that each hold a part of the room could wait for each other.
func (w Window) Enter(ctx context.Context, n int) error {
	for entered := range n {
		select {
		case w <- struct{}{}:
		case <-ctx.Done():
			w.Leave(entered)
			return ctx.Err()
		}
	}
	return nil
}

// Leave makes room for n more messages.
func (w Window) Leave(n int) {
	for range n {
		<-w
	}
}

// Drain waits until the outcome of every message is known. Nobody else enters meanwhile.
func (w Window) Drain(ctx context.Context) error {
	if err := w.Enter(ctx, cap(w)); err != nil { // the whole room is free only when every message has left
		return err
	}
	w.Leave(cap(w))
	return nil
}
