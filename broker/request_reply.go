package broker

import (
	"io"
	"sync"
	"time"

	"felix/internal/felix/fifo"
	"felix/internal/felix/wire"
)

// replies collects the replies to a client and writes them in the order of the requests.
//
// Its main user is the reader: the goroutine that reads and executes the requests. The reader adds
// replies with add and answerPublish. So that no reply is held back while the reader waits, it
// calls
//
//	flush     before it waits for the next request,
//	handOver  before it waits for anything else, and
//	takeOver  after either wait.
//
// By default a reply is known as soon as its request has been executed. The reader is then the only
// user, and nothing is locked. With Config.AckOnCommit other goroutines complete the acks later;
// see deferredAck.
type replies struct {
	send        replyWriter // nil on a publish-only stream
	ledger      *ledger     // takes the refusals; may be nil
	out         []byte      // encoded replies that can be written now
	ackOnCommit bool        // if false, the fields below are not used

	mu      sync.Mutex // guards out and the fields below
	changed sync.Cond  // L is mu; signals each change that drain or flush may wait for

	// Replies that are not in out yet, because they or earlier ones are incomplete.
	pending       fifo.Queue[pendingReply]
	firstSeq      uint64 // sequence number of the first reply in pending
	completeBytes int    // memory used by the complete replies in pending

	// Who writes out.
	readerWrites bool   // the reader will call flush before it waits for anything
	writing      bool   // some goroutine is in writeLocked
	closed       bool   // nothing can be written any more
	spare        []byte // an empty buffer that replaces out during a write, to save allocations

	// The timeout from the admission of a publish to its ack.
	ackWait      time.Duration
	timer        *time.Timer // calls expire
	timerRunning bool
}

// replyWriter is the sending half of a QUIC stream.
type replyWriter interface {
	io.Writer
	TryWriteAll(p []byte) error // writes everything at once, or nothing
}

const (
	// flushBytes is the amount of collected replies that triggers a write even though more requests
	// are buffered.
	flushBytes = 16 << 10
	// maxUnwritten is how many bytes of replies may wait for the client or for earlier replies. At
	// this limit the broker reads no more requests from the stream.
	maxUnwritten = 64 << 10
	// maxKeptBuffer is the largest buffer that is kept for further replies.
	maxKeptBuffer = 64 << 10
)

// add adds a message to the replies. On a publish-only stream it does nothing.
func (r *replies) add(m wire.Message) {
	if r.send == nil {
		return
	}
	if r.ackOnCommit {
		r.addBehindPending(m)
		return
	}
	r.out = wire.AppendMessage(r.out, m)
}

// addAhead adds a message that need not wait for the replies that are pending.
func (r *replies) addAhead(m wire.Message) {
	if r.ackOnCommit {
		r.mu.Lock()
		defer r.mu.Unlock()
	}
	r.out = wire.AppendMessage(r.out, m)
}

// useLedger lets the outcomes of all publishes be completed, even if the client can no longer read them on this stream.
func (r *replies) useLedger(l *ledger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ledger, r.closed = l, false
}

// answerPublish adds the reply to a publish whose outcome is known, if the client wants one. failure
// is "" if the publish succeeded.
func (r *replies) answerPublish(ack ackRequest, failure string) {
	if ack.form == noAck {
		return
	}
	if r.ackOnCommit {
		seq := r.reserve(ack)
		r.complete(seq, failure)
		return
	}
	r.ledger.noteRefusal(ack, failure)
	r.out = ack.append(r.out, failure)
}

// full reports whether the replies should be written now, although more requests are buffered.
func (r *replies) full() bool {
	if r.ackOnCommit {
		r.mu.Lock()
		defer r.mu.Unlock()
	}
	return r.unwrittenBytes() >= flushBytes
}

// unwrittenBytes returns the size of the replies that wait for the client or for earlier replies.
func (r *replies) unwrittenBytes() int { return len(r.out) + r.completeBytes }

// flush writes the replies that are complete. The reader calls it before it waits for requests.
// flush blocks while the client does not read, so that no further requests are read from such a
// client.
func (r *replies) flush() error {
	if !r.ackOnCommit {
		return r.writeUnlocked()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.closed {
		switch {
		case r.canStartWrite():
			r.writeLocked()
		case r.unwrittenBytes() >= maxUnwritten:
			r.changed.Wait()
		default:
			r.readerWrites = false // the reader is about to block
			return nil
		}
	}
	return errReply
}

// handOver sends the collected replies without blocking. The reader calls it before it waits for
// something other than a request. With AckOnCommit another goroutine writes the replies. Otherwise
// they are written only if QUIC accepts them immediately.
func (r *replies) handOver() {
	if !r.ackOnCommit {
		r.tryWriteUnlocked()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readerWrites = false
	r.sendComplete()
}

// takeOver makes the reader responsible for writing again after a wait. The reader must call flush
// or handOver before its next wait.
func (r *replies) takeOver() {
	if !r.ackOnCommit {
		return
	}
	r.mu.Lock()
	r.readerWrites = true
	r.mu.Unlock()
}

// drain waits until every reply is complete and written. hadReplies reports whether any reply was
// outstanding.
func (r *replies) drain() (hadReplies bool, err error) {
	if !r.ackOnCommit {
		hadReplies = len(r.out) > 0
		return hadReplies, r.writeUnlocked()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readerWrites = true
	for !r.drained() {
		hadReplies = true
		if r.canStartWrite() {
			r.writeLocked()
		} else {
			r.changed.Wait()
		}
	}
	if r.closed {
		return hadReplies, errReply
	}
	return hadReplies, nil
}

// drained reports whether nothing is left to wait for. Once r is closed, only a Write that has
// already begun counts. The caller holds mu.
func (r *replies) drained() bool {
	if r.writing {
		return false
	}
	if r.closed {
		return true
	}
	return r.pending.Len() == 0 && len(r.out) == 0
}

// connectionEnded is close, unless a ledger waits for the outcomes.
func (r *replies) connectionEnded() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ledger == nil {
		r.closeLocked()
	}
}

// close stops all writing: further replies are discarded. It does not block.
func (r *replies) close() {
	if !r.ackOnCommit {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closeLocked()
}

func (r *replies) closeLocked() {
	r.closed = true
	if r.timer != nil {
		r.timer.Stop()
	}
	r.changed.Broadcast()
}

// writeUnlocked writes r.out without locking. It may be used only if ackOnCommit is false.
func (r *replies) writeUnlocked() error {
	if len(r.out) == 0 {
		return nil
	}
	_, err := r.send.Write(r.out)
	r.out = reusable(r.out)
	if err != nil {
		return errReply
	}
	return nil
}

// tryWriteUnlocked is like writeUnlocked, but never blocks. If QUIC does not accept the replies at
// once, they stay in r.out for the next write.
func (r *replies) tryWriteUnlocked() {
	if len(r.out) == 0 {
		return
	}
	if err := r.send.TryWriteAll(r.out); err == nil {
		r.out = reusable(r.out)
	}
}

// canStartWrite reports whether there is something for writeLocked to do, and no other goroutine is
// doing it. The caller holds mu.
func (r *replies) canStartWrite() bool {
	return len(r.out) > 0 && !r.writing && !r.closed
}

// writeLocked writes r.out until it is empty. The caller holds mu. It is released during each
// Write, so that other goroutines can go on adding replies.
func (r *replies) writeLocked() {
	r.writing = true
	for len(r.out) > 0 && !r.closed {
		buf := r.out
		r.out = r.spare[:0]
		r.spare = nil

		r.mu.Unlock()
		_, err := r.send.Write(buf)
		r.mu.Lock()

		if err != nil && r.ledger == nil {
			r.closed = true // flush and drain report this as errReply
		}
		r.spare = reusable(buf)
	}
	r.writing = false
	r.changed.Broadcast()
}

// reusable returns buf emptied for reuse, or nil if buf is too large to keep.
func reusable(buf []byte) []byte {
	if cap(buf) > maxKeptBuffer {
		return nil
	}
	return buf[:0]
}

// Only Config.AckOnCommit needs deferred acks. The reply to a publish is then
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
func (a deferredAck) complete(failure string) (set bool) {
	return a.to != nil && a.to.complete(a.seq, failure)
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

// withdrawNewest takes back the latest call of reserve, whose publish was not admitted.
func (r *replies) withdrawNewest() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending.PopBack()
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
func (r *replies) complete(seq uint64, failure string) (set bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.findIncomplete(seq)
	if p == nil || r.closed {
		return false
	}
	p.complete = true
	p.failure = failure
	if seq == r.firstSeq {
		r.sendComplete()
		return true
	}
	p.size = pendingReplyBytes + len(failure)
	r.completeBytes += p.size
	return true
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
		r.ledger.noteRefusal(p.ack, p.failure)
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
		p.failure = wire.PrefixUncommitted + ", and not fanned out within " + r.ackWait.String()
	}
	r.sendComplete()
}

// An ackRequest says that the client wants a reply to a publish, and in which form. The zero value
// means that it wants none.
type ackRequest struct {
	form ackForm
	id   uint64 // the client's number for the publish
}

// An ackForm is the encoding of the reply to a publish. It matches the encoding of the publish.
type ackForm uint8

const (
	noAck ackForm = iota
	binaryAck
	jsonAck
)

// append appends the encoded reply to dst: an ack if failure is "", and otherwise an error with
// that text. If the client wants no reply, it appends nothing.
func (a ackRequest) append(dst []byte, failure string) []byte {
	ok := failure == ""
	switch a.form {
	case binaryAck:
		return wire.PublishAck{RequestID: a.id, Err: failure, OK: ok}.Append(dst)
	case jsonAck:
		if ok {
			return wire.AppendMessage(dst, wire.PublishOK{RequestID: a.id})
		}
		return wire.AppendMessage(dst, wire.PublishError{RequestID: a.id, Message: failure})
	default:
		return dst
	}
}
