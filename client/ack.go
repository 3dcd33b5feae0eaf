package client

import (
	"context"
	"sync"
	"time"
)

// Ack is the pending outcome of one call of Publish, which sends one batch of messages. An Ack resolves
// exactly once:
//   - with acks: when the broker's ack arrives;
//   - without acks: when the batch has been written to QUIC;
//   - in both cases: as soon as the worker that sends the batch fails.
//
// The caller may keep an Ack indefinitely. A retained Ack keeps about 1 KiB alive (see ackSlab), but no
// payload.
type Ack struct {
	mu         sync.Mutex
	resolved   bool
	resolvedAt time.Time
	err        error
	done       chan struct{} // created by the first call of Done; most acks never need it

	// The fields below belong to the worker that sends the batch. They are unused once the Ack has
	// resolved.
	frame       *buffer // the encoded frame; nil after the write
	requestID   uint64  // identifies the batch in the broker's ack; 0 without acks
	budgetBytes int64   // bytes taken from Config.PublishInflightBytes
	messages    uint64  // number of messages in the batch
	wantsAck    bool    // the broker will send an ack
	flushMarker bool    // queued by Flush; has no frame and resolves after all earlier batches
	traced      bool    // Config.Trace follows this batch
	traceID     uint64  // id for Config.Trace, if traced
	// noAckBefore counts the batches without acks that were written to the QUIC stream before this
	// batch. The broker reads in order, so this batch's ack also confirms those earlier batches.
	noAckBefore tally
	sentAt      time.Time // when Write returned; zero until then; guarded by worker.mu
}

// Wait blocks until the Ack resolves and returns Err. If ctx is done first, Wait returns ctx's
// error.
func (a *Ack) Wait(ctx context.Context) error {
	a.mu.Lock()
	if a.resolved { // checked first, because Done would allocate a channel
		defer a.mu.Unlock()
		return a.err
	}
	a.mu.Unlock()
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
	a.resolved, a.err, a.resolvedAt = true, err, at
	done := a.done
	a.mu.Unlock()
	if done != nil {
		close(done)
	}
}

// tally is a number of batches and the messages in them.
type tally struct{ batches, messages uint64 }

func (t *tally) add(a *Ack)         { t.batches++; t.messages += a.messages }
func (t tally) minus(u tally) tally { return tally{t.batches - u.batches, t.messages - u.messages} }
func (t tally) plus(u tally) tally  { return tally{t.batches + u.batches, t.messages + u.messages} }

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
