package driver

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Answer implements Ack for client libraries that report the outcome of each published message asynchronously. It combines
// the outcomes of all messages in a batch: the publisher calls Wait, and the library's callback calls Resolve.
//
//	answer := NewAnswer(len(batch))
//	for _, msg := range batch {
//		client.PublishAsync(msg, answer.Resolve)
//	}
//	err := answer.Wait(ctx)
//
// An Answer is safe for concurrent use.
type Answer struct {
	mu         sync.Mutex
	unresolved int           // messages whose outcome is not known yet
	at         time.Time     // when the last outcome became known
	err        error         // the first error passed to Resolve
	mayArrive  bool          // a message was not refused outright
	done       chan struct{} // closed when unresolved reaches 0; nil unless somebody has had to wait
}

// NewAnswer returns an Answer for a batch with the given number of messages. Resolve must be called once per message.
func NewAnswer(messages int) *Answer {
	return &Answer{unresolved: messages}
}

// Resolve records the outcome of one message; err is nil if the server accepted the message. The first non-nil error
// becomes the outcome of the batch. If that is a refusal, it is marked as Partly unless all messages are refused.
func (a *Answer) Resolve(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
	a.mayArrive = a.mayArrive || err == nil || !refusedOutright(err)
	a.unresolved--
	if a.unresolved == 0 {
		if refusal, ok := errors.AsType[*PublishError](a.err); ok && refusal.Refused && a.mayArrive {
			a.err = &PublishError{Cause: refusal.Cause, Refused: true, Partly: true, Err: a.err}
		}
		a.at = time.Now()
		if a.done != nil {
			close(a.done)
		}
	}
}

func refusedOutright(err error) bool {
	refusal, ok := errors.AsType[*PublishError](err)
	return ok && refusal.Refused && !refusal.Partly
}

// At returns when the last message was resolved, or the zero time if messages are still unresolved.
func (a *Answer) At() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.at
}

// Wait blocks until every message is resolved or ctx is done, and returns the outcome of the batch or the context's error.
func (a *Answer) Wait(ctx context.Context) error {
	done := a.pending()
	if done == nil {
		return a.err
	}
	select {
	case <-done:
		return a.err // needs no lock: the last Resolve has set it before closing done
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pending returns a channel that is closed when every message is resolved, or nil if they are.
func (a *Answer) pending() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.at.IsZero() {
		return nil
	}
	if a.done == nil {
		a.done = make(chan struct{})
	}
	return a.done
}
