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
// deferredacks.go has that half.
type replies struct {
	send        replyWriter // nil on a publish-only stream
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

		if err != nil {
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
