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
// By default every reply is known when its request has been executed. Then only the reader uses
// replies, the goroutine that reads and executes the requests.
//
// With Config.AckOnCommit the reply to a publish is known only after its fan-out. The goroutine
// that does the fan-out must not wait for the client to read. So it leaves the writing to the
// reader, if the reader will write soon. Otherwise it starts a goroutine that writes until nothing
// is left.
type replies struct {
	send        replyWriter // nil on a publish-only stream
	out         []byte      // encoded replies that can be written now
	ackOnCommit bool        // if false, the fields below are not used, and out needs no lock

	ackWait time.Duration // limit for the time from the admission of a publish to its ack
	mu      sync.Mutex
	changed sync.Cond // L is mu; signals each change that drain or flush may wait for
	spare   []byte    // an empty buffer for out, to save allocations

	pending       fifo.Queue[pendingReply] // replies that are not in out yet
	firstSeq      uint64                   // sequence number of the first one in pending
	completeBytes int                      // memory of the complete ones in pending

	readerWrites bool // the reader will call flush before it waits for anything
	writing      bool // some goroutine is in write
	closed       bool // nothing can be written any more
	timer        *time.Timer
	timing       bool // timer is running
}

// replyWriter is the sending half of a QUIC stream.
type replyWriter interface {
	io.Writer
	TryWriteAll(p []byte) error // writes everything at once, or nothing
}

const (
	// flushBytes is how many bytes of replies are collected before they are written even though
	// more requests are waiting.
	flushBytes = 16 << 10
	// maxUnwritten is how many bytes of replies may wait for the client or for earlier replies.
	// Above it the broker reads no more requests from the stream.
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
	complete bool      // only earlier replies are missing
	err      string    // why the publish failed; "" if it did not
	size     int       // its part of replies.completeBytes
	deadline time.Time // when the client gets an error instead; zero: the publish is not admitted yet
}

// pendingReplyBytes is about the memory of a complete pendingReply without its error.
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

// reserve adds a reply whose outcome is not known yet. Its sequence number is for complete.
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

// find returns the reply with this sequence number, or nil if it is in out already.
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

// sendComplete moves complete replies from pending to out, up to the first incomplete one. If the
// reader will not write them soon, it starts a goroutine to do so.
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

// write writes out until it is empty. The caller holds mu; write releases it during each Write.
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

// reusable returns the buffer without its content, or nil if it is too large to be kept.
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
			r.readerWrites = false // because it waits from now on
			return nil
		}
	}
	return errReply
}

// writeUnlocked writes out if ackOnCommit is false.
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

// handOver is called before the reader waits for something other than requests. It never blocks. It
// writes the replies only if QUIC takes them at once; with AckOnCommit another goroutine writes
// them.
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

// takeOver is called when the reader has stopped waiting. It will call flush before it waits again.
func (r *replies) takeOver() {
	if !r.ackOnCommit {
		return
	}
	r.mu.Lock()
	r.readerWrites = true
	r.mu.Unlock()
}

// drain waits until every reply is complete and written. had reports whether there was any.
func (r *replies) drain() (had bool, err error) {
	if !r.ackOnCommit {
		return len(r.out) > 0, r.writeUnlocked()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readerWrites = true
	// When r is closed, drain waits only for a Write that has already begun.
	for r.writing || !r.closed && (r.pending.Len() > 0 || len(r.out) > 0) {
		had = true
		if len(r.out) > 0 && !r.writing && !r.closed {
			r.write()
		} else {
			r.changed.Wait()
		}
	}
	if r.closed {
		return had, errReply
	}
	return had, nil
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

// startAckWait starts the time limit for a reserved reply, because its publish has been admitted.
func (r *replies) startAckWait(seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.find(seq)
	if p == nil || p.complete || r.closed {
		return
	}
	p.deadline = time.Now().Add(r.ackWait)
	if !r.timing {
		r.expireAfter(r.ackWait)
	}
}

// expireAfter makes the timer call expire after d.
func (r *replies) expireAfter(d time.Duration) {
	r.timing = true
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
	r.timing = false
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
