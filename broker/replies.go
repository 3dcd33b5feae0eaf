package broker

import (
	"io"
	"sync"
	"time"

	"felix/internal/fifo"
	"felix/internal/wire"
)

// replies collects the replies to a client and writes them in the order of the requests.
//
// By default a reply is known as soon as its request has been executed. The only user is then the
// reader: the goroutine that reads and executes the requests.
//
// With Config.AckOnCommit, the reply to a publish is known only after its fan-out to the
// subscriptions, which may happen in another goroutine. That goroutine must not block on a slow
// client. It leaves the write to the reader if the reader is about to flush, and otherwise starts a
// goroutine that writes until nothing is left.
type replies struct {
	send        replyWriter // nil on a publish-only stream
	out         []byte      // encoded replies that can be written now
	ackOnCommit bool        // if false, the fields below are not used, and out needs no lock

	ackWait time.Duration // timeout from the admission of a publish to its ack
	mu      sync.Mutex
	changed sync.Cond // L is mu; signals each change that drain or flush may wait for
	spare   []byte    // an empty buffer for out, to save allocations

	pending       fifo.Queue[pendingReply] // replies that are not in out yet
	firstSeq      uint64                   // sequence number of the first reply in pending
	completeBytes int                      // memory used by the complete replies in pending

	readerWrites bool        // the reader will call flush before it waits for anything
	writing      bool        // some goroutine is in write
	closed       bool        // nothing can be written any more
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

// An ackRequest says that the client wants a reply to a publish, and in which form. The zero value
// means that it wants none.
type ackRequest struct {
	form ackForm
	id   uint64 // the client's number for the publish
}

type ackForm uint8

const (
	noAck ackForm = iota
	binaryAck
	jsonAck
)

// append appends the encoded reply to dst: an ack if err is "", and otherwise an error message.
func (a ackRequest) append(dst []byte, err string) []byte {
	switch {
	case a.form == binaryAck:
		return wire.PublishAck{RequestID: a.id, Err: err, OK: err == ""}.Append(dst)
	case a.form == jsonAck && err == "":
		return wire.AppendMessage(dst, wire.PublishOK{RequestID: a.id})
	case a.form == jsonAck:
		return wire.AppendMessage(dst, wire.PublishError{RequestID: a.id, Message: err})
	}
	return dst
}

// A pendingReply cannot be written yet: its publish has not been fanned out, or an earlier reply is
// still missing.
type pendingReply struct {
	ack      ackRequest
	message  []byte    // an encoded message, instead of ack
	complete bool      // the outcome is known; the reply waits only for earlier replies
	err      string    // why the publish failed; "" if it did not
	size     int       // bytes counted in replies.completeBytes
	deadline time.Time // when the ack times out; zero until the publish is admitted
}

// pendingReplyBytes approximates the memory of a complete pendingReply, excluding its error text.
const pendingReplyBytes = 64

// add adds a message to the replies.
func (r *replies) add(m wire.Message) {
	if r.send == nil {
		return
	}
	if !r.ackOnCommit {
		r.out = wire.AppendMessage(r.out, m)
		return
	}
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

// answerPublish adds the reply to a publish whose outcome is known. err is "" if it succeeded.
func (r *replies) answerPublish(ack ackRequest, err string) {
	switch {
	case ack.form == noAck:
	case !r.ackOnCommit:
		r.out = ack.append(r.out, err)
	default:
		r.complete(r.reserve(ack), err)
	}
}

// reserve adds a reply whose outcome is not known yet. Pass the returned sequence number to complete.
func (r *replies) reserve(ack ackRequest) (seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending.Push(pendingReply{ack: ack})
	return r.firstSeq + uint64(r.pending.Len()-1)
}

// complete sets the outcome of a reserved reply: err is "" if the publish succeeded. It does
// nothing if the reply was completed before, for example by expire. It does not block.
func (r *replies) complete(seq uint64, err string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.find(seq)
	if p == nil || p.complete || r.closed {
		return
	}
	p.complete, p.err = true, err
	if seq == r.firstSeq {
		r.sendComplete()
		return
	}
	p.size = pendingReplyBytes + len(err)
	r.completeBytes += p.size
}

// find returns the reply with this sequence number, or nil if it has already moved to r.out.
func (r *replies) find(seq uint64) *pendingReply {
	if seq < r.firstSeq {
		return nil
	}
	return r.pending.At(int(seq - r.firstSeq))
}

// A deferredAck stands for a reserved reply, which is sent after the fan-out of its publish. The
// zero value means that there is none.
type deferredAck struct {
	to  *replies
	seq uint64
}

// complete sets the outcome; see replies.complete. On the zero value it does nothing.
func (a deferredAck) complete(err string) {
	if a.to != nil {
		a.to.complete(a.seq, err)
	}
}

// sendComplete moves complete replies from r.pending to r.out, stopping at the first incomplete
// reply. If the reader will not write them soon, it starts a goroutine to do so.
func (r *replies) sendComplete() {
	for r.pending.Len() > 0 && r.pending.Front().complete {
		p := r.pending.Pop()
		r.firstSeq++
		r.completeBytes -= p.size
		r.out = append(r.out, p.message...)
		r.out = p.ack.append(r.out, p.err)
	}
	if len(r.out) > 0 && !r.readerWrites && !r.writing && !r.closed {
		r.writing = true
		go func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.write()
		}()
	}
	r.changed.Broadcast()
}

// write writes r.out until it is empty. The caller holds mu; write releases it during each Write.
func (r *replies) write() {
	r.writing = true
	for len(r.out) > 0 && !r.closed {
		buf := r.out
		r.out, r.spare = r.spare[:0], nil
		r.mu.Unlock()
		_, err := r.send.Write(buf)
		r.mu.Lock()
		r.closed = r.closed || err != nil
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

// full reports whether the replies should be written now, although more requests are buffered.
func (r *replies) full() bool {
	if r.ackOnCommit {
		r.mu.Lock()
		defer r.mu.Unlock()
	}
	return len(r.out)+r.completeBytes >= flushBytes
}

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
		case len(r.out) > 0 && !r.writing:
			r.write()
		case len(r.out)+r.completeBytes >= maxUnwritten:
			r.changed.Wait()
		default:
			r.readerWrites = false // the reader is about to block
			return nil
		}
	}
	return errReply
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

// handOver sends the collected replies without blocking. The reader calls it before it waits for
// something other than a request. With AckOnCommit another goroutine writes the replies. Otherwise
// they are written only if QUIC accepts them immediately.
func (r *replies) handOver() {
	if !r.ackOnCommit {
		if len(r.out) > 0 && r.send.TryWriteAll(r.out) == nil {
			r.out = reusable(r.out)
		}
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
		return len(r.out) > 0, r.writeUnlocked()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readerWrites = true
	// When r is closed, drain waits only for a Write that has already begun.
	for r.writing || !r.closed && (r.pending.Len() > 0 || len(r.out) > 0) {
		hadReplies = true
		if len(r.out) > 0 && !r.writing && !r.closed {
			r.write()
		} else {
			r.changed.Wait()
		}
	}
	if r.closed {
		return hadReplies, errReply
	}
	return hadReplies, nil
}

// close stops all writing: further replies are discarded. It does not block.
func (r *replies) close() {
	if !r.ackOnCommit {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.timer != nil {
		r.timer.Stop()
	}
	r.changed.Broadcast()
}

// startAckWait starts the ack timeout for a reserved reply whose publish has just been admitted.
func (r *replies) startAckWait(seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.find(seq)
	if p == nil || p.complete || r.closed {
		return
	}
	p.deadline = time.Now().Add(r.ackWait)
	if !r.timerRunning {
		r.expireAfter(r.ackWait)
	}
}

// expireAfter makes the timer call expire after d.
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
		p.complete, p.err = true, "ack timeout: accepted, and not fanned out within "+r.ackWait.String()
	}
	r.sendComplete()
}
