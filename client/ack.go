package client

import (
	"context"
	"sync"
	"time"
)

// Ack is the pending outcome of one call of Publish, which sends one batch of messages. It is safe
// for concurrent use. An Ack resolves exactly once, when the first of these happens:
//   - the broker acknowledges or refuses the batch;
//   - the batch was published with wire.AckNone and has been written to QUIC;
//   - the worker that sends the batch fails.
//
// The caller may keep an Ack indefinitely. A retained Ack keeps about 1 KiB alive (see ackSlab), but no
// payload.
type Ack struct {
	mu         sync.Mutex
	resolved   bool
	resolvedAt time.Time
	err        error
	done       chan struct{} // created by the first call of Done; most acks never need it

	batchState // used only by the worker that sends the batch
}

// Wait blocks until the Ack resolves and returns Err. If ctx is done first, Wait returns ctx's
// error.
func (a *Ack) Wait(ctx context.Context) error {
	// Check first, because Done would allocate a channel.
	a.mu.Lock()
	resolved := a.resolved
	err := a.err
	a.mu.Unlock()
	if resolved {
		return err
	}
	select {
	case <-a.Done():
		return a.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Done returns a channel that is closed when the Ack resolves. The first call allocates the
// channel.
func (a *Ack) Done() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.done == nil {
		a.done = make(chan struct{})
		if a.resolved {
			close(a.done)
		}
	}
	return a.done
}

// Err returns nil for success and while the Ack is unresolved. If the broker refused the batch, it
// returns a *PublishError. If the worker ended first, it returns a *WorkerError.
func (a *Ack) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// At returns the time at which the Ack resolved, or the zero time if it is unresolved.
func (a *Ack) At() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.resolvedAt
}

// resolve sets the outcome and wakes the waiters. Only the first call has an effect.
func (a *Ack) resolve(err error, at time.Time) {
	a.mu.Lock()
	if a.resolved {
		a.mu.Unlock()
		return
	}
	a.resolved = true
	a.resolvedAt = at
	a.err = err
	done := a.done
	a.mu.Unlock()
	if done != nil {
		close(done)
	}
}

// ackSlab allocates Acks in blocks of slabAcks, to amortise what would otherwise be the only allocation
// in Publish. Acks cannot be pooled, because the caller decides how long they live.
type ackSlab struct {
	mu     sync.Mutex
	unused []Ack // remainder of the current block
}

const slabAcks = 8

// next returns a new, zeroed Ack.
func (s *ackSlab) next() *Ack {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unused) == 0 {
		s.unused = make([]Ack, slabAcks)
	}
	a := &s.unused[0]
	s.unused = s.unused[1:]
	return a
}
