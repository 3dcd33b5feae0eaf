// Package resend carries one sequence of bytes over successive streams. It keeps what the receiver has not confirmed, and
// writes that again to the next stream.
package resend

import (
	"errors"
	"sync"
	"sync/atomic"

	"felix/internal/felix/fifo"
	"felix/internal/felix/wire"
)

// A Stream is the sending half of a QUIC stream.
type Stream interface {
	Write([]byte) (int, error)
	TryWriteAll([]byte) error // writes everything at once without waiting, or nothing
	Close() error
}

// A Budget limits what several Writers keep together, beyond the Floor of each.
type Budget struct {
	Max  int64
	held atomic.Int64
}

// Held returns the bytes of memory that the Writers have now.
func (b *Budget) Held() int64 { return b.held.Load() }

const (
	// Floor is what a Writer may keep whatever its Budget says, and piece how far it may then go beyond that.
	Floor = 2 * wire.EventReceiptBytes
	piece = 64 << 10

	chunkBytes = 8 << 10
)

type chunk [chunkBytes]byte

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// A Writer outlasts its streams: if one fails, a write waits for the next, or for End. Only one goroutine at a time may write.
type Writer struct {
	budget   *Budget // nil if nothing limits what is kept
	lossless bool

	mu         sync.Mutex
	changed    sync.Cond // L is mu
	kept       fifo.Queue[*chunk]
	start, end uint64 // of the kept bytes; byte n is at n%chunkBytes of its chunk
	stream     Stream
	level      bool // the stream has taken all bytes up to end, or is taking the last of them in Write
	closed     bool
	err        error
}

// NewWriter returns a Writer that begins with s. If the budget, which may be nil, has no room, a lossless Writer waits for a
// confirmation. Any other forgets its oldest bytes, from which it then cannot go on.
func NewWriter(s Stream, budget *Budget, lossless bool) *Writer {
	w := &Writer{budget: budget, lossless: lossless, stream: s, level: true}
	w.changed.L = &w.mu
	return w
}

// Write returns when a stream has taken all of p. Its error is that of End.
func (w *Writer) Write(p []byte) (written int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		for w.err == nil && (!w.level || written < len(p) && !w.makeRoom()) {
			w.changed.Wait()
		}
		if w.err != nil || written == len(p) {
			return written, w.err
		}
		next, s := p[written:], w.stream
		if w.budget != nil && w.budget.Held()+int64(len(next)) > w.budget.Max {
			next = next[:min(len(next), piece)]
		}
		w.keep(next)
		written += len(next)
		w.mu.Unlock()
		_, err := s.Write(next)
		w.mu.Lock()
		if err == nil && written == len(p) {
			return written, nil
		}
		if err != nil && w.stream == s {
			w.level = false
		}
	}
}

var errWouldWait = errors.New("the write would wait")

// TryWriteAll writes a small p at once without waiting, or nothing.
func (w *Writer) TryWriteAll(p []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil || !w.level || !w.makeRoom() {
		return errWouldWait
	}
	err := w.stream.TryWriteAll(p)
	if err == nil {
		w.keep(p)
	}
	return err
}

// Close ends the stream behind all bytes, and likewise each later one.
func (w *Writer) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed = true; w.level {
		_ = w.stream.Close() // if it has failed, the next one is closed
	}
	return nil
}

// Confirm forgets the first n bytes of the sequence.
func (w *Writer) Confirm(n uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forget(n)
	w.changed.Broadcast()
}

// Confirmed reports whether the receiver has confirmed everything.
func (w *Writer) Confirmed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err == nil && w.start == w.end
}

// Level reports whether the present stream has taken everything.
func (w *Writer) Level() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.level
}

// Has reports whether all that follows the first n bytes of the sequence is kept.
func (w *Writer) Has(n uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.has(n)
}

func (w *Writer) has(n uint64) bool { return w.err == nil && w.start <= n && n <= w.end }

// Resume goes on with s after the first n bytes of the sequence, and returns false if it does not have all that follows them.
// Otherwise the caller must end the earlier stream, because a write may be waiting in it.
func (w *Writer) Resume(s Stream, n uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.has(n) {
		return false
	}
	w.forget(n)
	w.stream, w.level = s, false
	go w.catchUp(s, n)
	return true
}

// catchUp writes the kept bytes from the given one on, unless s fails or is replaced.
func (w *Writer) catchUp(s Stream, from uint64) {
	var buf []byte // a copy, because a confirmation gives the chunks away
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.err == nil && w.stream == s && from >= w.start {
		if from == w.end {
			if w.level = true; w.closed {
				_ = s.Close() // as in Close
			}
			w.changed.Broadcast()
			return
		}
		for buf = buf[:0]; from < w.end && len(buf) < piece; {
			c := (*w.kept.At(int(from/chunkBytes - w.start/chunkBytes)))[from%chunkBytes:]
			c = c[:min(uint64(len(c)), w.end-from)]
			buf, from = append(buf, c...), from+uint64(len(c))
		}
		w.mu.Unlock()
		_, err := s.Write(buf)
		w.mu.Lock()
		if err != nil {
			return
		}
	}
}

// End frees what is kept, and makes all writes fail with err. The caller must end the stream. Only the first call has an effect.
func (w *Writer) End(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
		w.forget(w.end)
		w.changed.Broadcast()
	}
}

// makeRoom reports whether another piece may be kept. The stream must be level. Like keep and forget, it needs w.mu.
func (w *Writer) makeRoom() bool {
	switch {
	case w.budget == nil || w.end-w.start < Floor || w.budget.Held() < w.budget.Max:
	case w.lossless:
		return false
	default:
		w.forget(min(w.end-Floor, w.start+2*piece)) // more than it adds, so that the budget gets room for others
	}
	return true
}

func (w *Writer) keep(p []byte) {
	for len(p) > 0 {
		at := w.end % chunkBytes
		if at == 0 || w.kept.Len() == 0 {
			w.kept.Push(chunks.Get().(*chunk))
			w.charge(chunkBytes)
		}
		n := copy((*w.kept.Back())[at:], p)
		p, w.end = p[n:], w.end+uint64(n)
	}
}

func (w *Writer) forget(upTo uint64) {
	if upTo = min(upTo, w.end); upTo <= w.start {
		return
	}
	unused := int(upTo/chunkBytes - w.start/chunkBytes)
	if upTo == w.end {
		unused = w.kept.Len()
	}
	for range unused {
		chunks.Put(w.kept.Pop())
	}
	w.charge(-int64(unused) * chunkBytes)
	w.start = upTo
}

func (w *Writer) charge(bytes int64) {
	if w.budget != nil {
		w.budget.held.Add(bytes)
	}
}
