package broker

import (
	"time"

	"felix/internal/wire"
)

// This file is the half of replies that only Config.AckOnCommit needs. The reply to a publish is then
// known only after its fan-out to the subscriptions, which may happen in another goroutine:
//
//  1. The reader calls reserve, which keeps the reply's place in the order of the requests.
//  2. When the publish is admitted, the reader calls startAckWait.
//  3. After the fan-out, complete sets the outcome. If that takes too long, expire does.
//  4. sendComplete passes the reply on as soon as all earlier replies are complete too.
//
// The goroutine of the fan-out must not block on a slow client, so it never writes.

// A deferredAck stands for a reserved reply, which is sent after the fan-out of its publish. The
// zero value means that there is none.
type deferredAck struct {
	to  *replies
	seq uint64
}

// complete sets the outcome; see replies.complete. On the zero value it does nothing.
func (a deferredAck) complete(failure string) {
	if a.to != nil {
		a.to.complete(a.seq, failure)
	}
}

// A pendingReply cannot be written yet: its publish has not been fanned out, or an earlier reply is
// still missing. It has either an ack or a message.
type pendingReply struct {
	ack      ackRequest
	message  []byte    // an encoded message from addBehindPending
	complete bool      // the outcome is known; the reply waits only for earlier replies
	failure  string    // why the publish failed; "" if it did not
	size     int       // bytes counted in replies.completeBytes
	deadline time.Time // when the ack times out; zero until the publish is admitted
}

// pendingReplyBytes approximates the memory of a complete pendingReply, excluding its error text.
const pendingReplyBytes = 64

// reserve adds a reply whose outcome is not known yet. Pass the returned sequence number to complete.
func (r *replies) reserve(ack ackRequest) (seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending.Push(pendingReply{ack: ack})
	return r.firstSeq + uint64(r.pending.Len()-1)
}

// addBehindPending adds a message that is written after all replies that are pending now.
func (r *replies) addBehindPending(m wire.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending.Len() == 0 {
		r.out = wire.AppendMessage(r.out, m)
		return
	}
	encoded := wire.AppendMessage(nil, m)
	r.completeBytes += len(encoded)
	r.pending.Push(pendingReply{message: encoded, complete: true, size: len(encoded)})
}

// complete sets the outcome of a reserved reply: failure is "" if the publish succeeded. It does
// nothing if the reply was completed before, for example by expire. It does not block.
func (r *replies) complete(seq uint64, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.findIncomplete(seq)
	if p == nil || r.closed {
		return
	}
	p.complete = true
	p.failure = failure
	if seq == r.firstSeq {
		r.sendComplete()
		return
	}
	p.size = pendingReplyBytes + len(failure)
	r.completeBytes += p.size
}

// findIncomplete returns the reserved reply with this sequence number, or nil if it is already
// complete. The caller holds mu.
func (r *replies) findIncomplete(seq uint64) *pendingReply {
	if seq < r.firstSeq {
		return nil // it has left r.pending
	}
	p := r.pending.At(int(seq - r.firstSeq))
	if p.complete {
		return nil
	}
	return p
}

// sendComplete moves complete replies from r.pending to r.out, stopping at the first incomplete
// reply. If the reader will not write them soon, it starts a goroutine to do so. The caller holds mu.
func (r *replies) sendComplete() {
	for r.pending.Len() > 0 && r.pending.Front().complete {
		p := r.pending.Pop()
		r.firstSeq++
		r.completeBytes -= p.size
		r.out = append(r.out, p.message...)
		r.out = p.ack.append(r.out, p.failure)
	}
	if !r.readerWrites && r.canStartWrite() {
		r.writing = true // set here, so that no second write starts before the goroutine runs
		go func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.writeLocked()
		}()
	}
	r.changed.Broadcast()
}

// startAckWait starts the ack timeout for a reserved reply whose publish has just been admitted.
func (r *replies) startAckWait(seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.findIncomplete(seq)
	if p == nil || r.closed {
		return
	}
	p.deadline = time.Now().Add(r.ackWait)
	if !r.timerRunning {
		r.expireAfter(r.ackWait)
	}
}

// expireAfter makes the timer call expire after d. The caller holds mu.
func (r *replies) expireAfter(d time.Duration) {
	r.timerRunning = true
	if r.timer == nil {
		r.timer = time.AfterFunc(d, r.expire)
		return
	}
	r.timer.Reset(d)
}

// expire completes the overdue replies with an error. Their publishes were accepted and will still
// be fanned out.
func (r *replies) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timerRunning = false
	if r.closed {
		return
	}
	now := time.Now()
	for i := range r.pending.Len() {
		p := r.pending.At(i)
		if p.complete {
			continue
		}
		if p.deadline.IsZero() { // this publish is not admitted yet, and no later one can be
			break
		}
		if p.deadline.After(now) {
			r.expireAfter(p.deadline.Sub(now))
			break
		}
		p.complete = true
		p.failure = "ack timeout: accepted, and not fanned out within " + r.ackWait.String()
	}
	r.sendComplete()
}
