package client

import (
	"sync"
	"time"

	"felix/internal/felix/wire"
)

// An outFrame is a publish frame from its place in a worker's queue until its outcome is known. It carries one batch, or
// several of one message each that have joined. These share the outcome, and each has an Ack that points to the frame.
type outFrame struct {
	frameContent // guarded by sendQueue.mu while the frame is queued; then buf belongs to writeLoop, and the rest is fixed

	// noAckBefore counts the batches without acks that were written to the QUIC stream before this
	// frame. The broker reads in order, so this frame's ack also confirms those earlier batches.
	noAckBefore tally
	// sentAt is the time at which Write returned, and zero until then. It is guarded by worker.mu.
	sentAt time.Time

	outcome
	first Ack // of the first batch, which so needs no allocation of its own
}

// frameContent is what a worker needs to know about the batches of a frame.
type frameContent struct {
	buf         *buffer  // the encoded frame; nil once a write has taken it
	carries     tally    // the calls of Publish, and their messages
	requestID   uint64   // identifies the frame in the broker's ack; 0 without acks
	budgetBytes int64    // bytes taken from Config.PublishInflightBytes
	traces      []uint64 // the ids of the batches that Config.Trace follows
	tailAt      int      // where the payloads begin in a binary frame; 0 for JSON
	wantsAck    bool     // the broker will send an ack

	// flushMarker marks a placeholder that Flush queues instead of a frame. It carries nothing, and
	// resolves after all earlier frames.
	flushMarker bool
}

// mayJoin reports whether the frame is binary and has one message for each of its batches.
func (c *frameContent) mayJoin() bool { return c.tailAt > 0 && c.carries.messages == c.carries.batches }

// outcome is the result of a frame, which the callers of Publish may wait for.
type outcome struct {
	mu         sync.Mutex
	resolved   bool
	awaited    uint32 // the frame's Acks for which somebody is waiting
	resolvedAt time.Time
	err        error
	done       chan struct{} // created by the first call of Done; most frames never need it
}

// resolve sets the outcome and wakes the waiters. Only the first call has an effect.
func (o *outcome) resolve(err error, at time.Time) {
	o.mu.Lock()
	if o.resolved {
		o.mu.Unlock()
		return
	}
	o.resolved = true
	o.resolvedAt = at
	o.err = err
	done := o.done
	o.mu.Unlock()
	if done != nil {
		close(done)
	}
}

// unawaitedMessages counts the messages of the batches for whose outcome nobody is waiting.
func (f *outFrame) unawaitedMessages() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	perBatch := f.carries.messages / f.carries.batches
	return f.carries.messages - perBatch*uint64(f.awaited)
}

// frameSlab allocates outFrames in blocks of slabFrames, to amortise what would otherwise be the only allocation
// in Publish. They cannot be pooled, because the caller decides how long an Ack lives.
type frameSlab struct {
	unused []outFrame // remainder of the current block
}

const slabFrames = 8

// next returns a new, empty frame.
func (s *frameSlab) next() *outFrame {
	if len(s.unused) == 0 {
		s.unused = make([]outFrame, slabFrames)
	}
	f := &s.unused[0]
	s.unused = s.unused[1:]
	f.first.frame = f
	return f
}

// A frameWriter turns the frames of one write into bytes for a QUIC stream, and tells the broker which of them are joined.
type frameWriter struct {
	limits   wire.JoinLimits
	joinedOn bool // what the latest wire.PublishJoined has said
}

// encode returns the bytes to write, and the number of publish frames in them. It takes the buffers of the group. A lone frame is
// usually not copied.
func (e *frameWriter) encode(group []*outFrame) (out *buffer, frames uint64) {
	if f := group[0]; len(group) == 1 && !e.mustSwitchFor(f) && !e.mustSplit(f) {
		out, f.buf = f.buf, nil
		return out, 1
	}
	size := 0
	for _, f := range group {
		size += len(f.buf.b)
	}
	out = getBuffer(size)
	for _, f := range group {
		if e.mustSwitchFor(f) {
			e.joinedOn = !e.joinedOn
			out.b = wire.AppendMessage(out.b, wire.PublishJoined{On: e.joinedOn})
		}
		if e.mustSplit(f) {
			out.b = wire.AppendUnjoined(out.b, f.buf.b, f.tailAt)
			frames += f.carries.batches
		} else {
			out.b = append(out.b, f.buf.b...)
			frames++
		}
		putBuffer(f.buf)
		f.buf = nil
	}
	return out, frames
}

// admitsJoined reports whether f is joined, and within the limits. It can exceed them only if it has waited for a reconnect.
func (e *frameWriter) admitsJoined(f *outFrame) bool {
	return f.carries.batches > 1 && e.limits.Admits(int(f.carries.messages), len(f.buf.b)-wire.HeaderLen)
}

// mustSplit reports whether the batches of f need a frame each. Those that share a request id cannot have that, and go as
// one ordinary batch.
func (e *frameWriter) mustSplit(f *outFrame) bool {
	return f.carries.batches > 1 && !f.wantsAck && !e.admitsJoined(f)
}

// mustSwitchFor reports whether the broker would miscount the batches of f.
func (e *frameWriter) mustSwitchFor(f *outFrame) bool {
	countsEitherWay := f.tailAt == 0 || f.carries.messages == 1
	return !countsEitherWay && e.joinedOn != e.admitsJoined(f)
}

// tally is a number of batches and the messages in them.
type tally struct{ batches, messages uint64 }

// add counts the batches of f.
func (t *tally) add(f *outFrame) { *t = t.plus(f.carries) }

func (t tally) plus(u tally) tally {
	return tally{batches: t.batches + u.batches, messages: t.messages + u.messages}
}

func (t tally) minus(u tally) tally {
	return tally{batches: t.batches - u.batches, messages: t.messages - u.messages}
}
