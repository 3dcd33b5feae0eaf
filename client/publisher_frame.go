package client

import (
	"slices"
	"sync"
	"sync/atomic"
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

	// endsAt counts the bytes of the worker's streams up to the end of this frame. It is 0 until the frame is encoded for a
	// stream that can be resumed.
	endsAt atomic.Uint64

	partOf *outFrame // the joined frame that this one was split from, or nil; see unjoin

	outcome
	first Ack // of the first batch, which so needs no allocation of its own
}

// frameContent is what a worker needs to know about the batches of a frame.
type frameContent struct {
	buf         *buffer // the encoded frame; nil once a write has taken it
	scope       wire.Scope
	carries     tally    // the calls of Publish, and their messages
	requestID   uint64   // identifies the frame in the broker's ack; 0 without acks
	budgetBytes int64    // bytes taken from Config.PublishInflightBytes
	traces      []uint64 // the ids of the batches that Config.Trace follows
	tailAt      int      // where the payloads begin in a binary frame of the queue; otherwise 0
	ackMode     wire.AckMode

	// flushMarker marks a placeholder that Flush queues instead of a frame. It carries nothing, and
	// resolves after all earlier frames.
	flushMarker bool
	// streamCheck marks a publish without messages, whose ack says whether the broker takes those for scope.
	streamCheck bool
}

// wantsAck reports whether the broker will send an ack.
func (c *frameContent) wantsAck() bool { return c.ackMode != wire.AckNone }

// isJoined reports whether the frame carries several batches.
func (c *frameContent) isJoined() bool { return c.carries.batches > 1 }

// mayJoin reports whether the frame is binary and has one message for each of its batches.
func (c *frameContent) mayJoin() bool { return c.tailAt > 0 && c.carries.messages == c.carries.batches }

// outcome is the result of a frame, which the callers of Publish may wait for.
type outcome struct {
	mu         sync.Mutex
	resolved   bool
	awaited    uint32 // the frame's Acks for which somebody is waiting
	partsLeft  uint32 // of partErrs
	resolvedAt time.Time
	err        error
	partErrs   []error       // for each batch of a frame that was split, in place of err
	done       chan struct{} // created by the first call of Done; most frames never need it
}

// resolve sets the outcome and wakes the waiters. Only the first call has an effect.
func (f *outFrame) resolve(err error, at time.Time) {
	f.mu.Lock()
	if f.resolved {
		f.mu.Unlock()
		return
	}
	f.resolved = true
	f.resolvedAt = at
	f.err = err
	done := f.done
	f.mu.Unlock()
	if done != nil {
		close(done)
	}
	if f.partOf != nil {
		f.partOf.resolvePart(f.first.index, err, at)
	}
}

// resolvePart sets the outcome of one batch of a frame that was split. The frame resolves with the last of them.
func (f *outFrame) resolvePart(index int32, err error, at time.Time) {
	f.mu.Lock()
	f.partErrs[index] = err
	f.partsLeft--
	last := f.partsLeft == 0
	f.mu.Unlock()
	if last {
		f.resolve(nil, at)
	}
}

// errOf returns the error of one batch. The caller must hold o.mu.
func (o *outcome) errOf(index int32) error {
	if o.resolved && o.partErrs != nil {
		return o.partErrs[index]
	}
	return o.err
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

	// For a stream that can be resumed.
	resumes                bool
	bytes                  uint64 // that it has encoded
	refusals, toldRefusals uint64 // that the worker has read, and what the latest wire.RefusalReceipt has said
}

// encode returns the bytes to write, and the number of frames with batches in them. It takes the buffers of the group. A lone frame is
// usually not copied.
func (e *frameWriter) encode(group []*outFrame) (out *buffer, frames uint64) {
	defer func() { e.bytes += uint64(len(out.b)) }()
	owesReceipt := e.resumes && e.refusals > e.toldRefusals
	if f := group[0]; len(group) == 1 && !e.mustSwitchFor(f) && !owesReceipt {
		out, f.buf = f.buf, nil
		e.noteEnd(f, out)
		return out, 1
	}
	size := 0
	for _, f := range group {
		size += len(f.buf.b)
	}
	out = getBuffer(size)
	if owesReceipt {
		out.b, e.toldRefusals = wire.AppendMessage(out.b, wire.RefusalReceipt{Refusals: e.refusals}), e.refusals
	}
	for _, f := range group {
		if e.mustSwitchFor(f) {
			e.joinedOn = !e.joinedOn
			out.b = wire.AppendMessage(out.b, wire.PublishJoined{On: e.joinedOn})
		}
		out.b = append(out.b, f.buf.b...)
		e.noteEnd(f, out)
		if !f.streamCheck {
			frames++
		}
		putBuffer(f.buf)
		f.buf = nil
	}
	return out, frames
}

// noteEnd takes the frame with which out ends.
func (e *frameWriter) noteEnd(f *outFrame, out *buffer) {
	if e.resumes && f.wantsAck() {
		f.endsAt.Store(e.bytes + uint64(len(out.b)))
	}
}

// mustSwitchFor reports whether the broker would miscount the batches of f.
func (e *frameWriter) mustSwitchFor(f *outFrame) bool {
	countsEitherWay := f.tailAt == 0 || f.carries.messages == 1
	return !countsEitherWay && e.joinedOn != f.isJoined()
}

// mustSplit reports whether f is joined beyond the broker's limits. That happens only if it has waited for a reconnect.
func (e *frameWriter) mustSplit(f *outFrame) bool {
	return f.isJoined() && !e.limits.Admits(int(f.carries.messages), len(f.buf.b)-wire.HeaderLen)
}

// unjoin splits those frames of the group that are joined beyond the broker's limits. Each of their batches gets a frame,
// a request id and an outcome of its own.
func (w *worker) unjoin() {
	if !slices.ContainsFunc(w.group, w.encoder.mustSplit) {
		return
	}
	var group []*outFrame
	for _, f := range w.group {
		if !w.encoder.mustSplit(f) {
			group = append(group, f)
			continue
		}
		var index int32
		for payload := range wire.TailPayloads(f.buf.b[f.tailAt:]) {
			part := w.ownFrame(f.scope, f.ackMode, payload)
			part.partOf, part.first.index, part.carries = f, index, tally{batches: 1, messages: 1}
			group = append(group, part)
			index++
		}
		last := group[len(group)-1]
		last.budgetBytes, last.traces = f.budgetBytes, f.traces
		putBuffer(f.buf)
		f.buf = nil
		f.mu.Lock()
		f.partErrs, f.partsLeft = make([]error, index), uint32(index)
		f.mu.Unlock()
	}
	w.group = group
}

// ownFrame encodes a binary publish that writeLoop adds to its group.
func (w *worker) ownFrame(scope wire.Scope, mode wire.AckMode, payloads ...[]byte) *outFrame {
	b := wire.PublishBatch{Scope: scope, Acked: mode != wire.AckNone, AckMode: mode, Payloads: payloads}
	if b.Acked {
		b.RequestID = w.lastID.Add(1)
	}
	buf := getBuffer(b.FrameLen())
	buf.b = b.Append(buf.b)
	return &outFrame{frameContent: frameContent{buf: buf, scope: scope, ackMode: mode, requestID: b.RequestID}}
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
