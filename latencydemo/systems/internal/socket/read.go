package socket

import (
	"cmp"
	"io"
)

// A buffer for reading doubles whenever a read fills it.
const (
	firstReadBytes = 512
	mostReadBytes  = 256 << 10 // beyond this, it grows only to hold one frame
	keptReadBytes  = 64 << 20  // for all connections together, between frames
)

// input holds what was read and not yet handled.
type input struct {
	buffer  *Buffer
	handled int // bytes at the start of buffer
	share   int // of keptReadBytes
}

// newInput returns the input for one of conns connections.
func newInput(conns int) input {
	return input{buffer: Borrow(firstReadBytes), share: max(firstReadBytes, keptReadBytes/max(1, conns))}
}

func (in *input) unhandled() []byte { return in.buffer.Bytes[in.handled:] }
func (in *input) skip(n int)        { in.handled += n }

// fill reads once.
func (in *input) fill(r io.Reader) error {
	in.makeRoom()
	b := in.buffer.Bytes
	n, err := r.Read(b[len(b):cap(b)])
	in.buffer.Bytes = b[:len(b)+n]
	if n > 0 {
		return nil // the next read repeats the error
	}
	return err
}

func (in *input) makeRoom() {
	b := in.buffer
	size, wasFull := cap(b.Bytes), len(b.Bytes) == cap(b.Bytes)
	if in.handled > 0 {
		b.Bytes, in.handled = b.Bytes[:copy(b.Bytes, in.unhandled())], 0
	}
	switch {
	case len(b.Bytes) == size, wasFull && 2*size <= min(in.share, mostReadBytes):
		in.buffer = b.resized(2 * size)
	case len(b.Bytes) == 0 && size > in.share:
		in.buffer = b.resized(in.share/2 + 1)
	}
}

func (c *Conn) readLoop() {
	var err error
	for err == nil {
		if err = c.handleFrames(); err == nil {
			c.alive.steps.Add(1)
			err = c.in.fill(c.conn)
			c.alive.steps.Add(1)
		}
	}
	c.end(err)
}

// handleFrames handles the complete frames, and sends the answers to them in one write.
func (c *Conn) handleFrames() error {
	for data := c.in.unhandled(); len(data) > 0; data = c.in.unhandled() {
		n, err := c.protocol.Handle(data)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if c.in.skip(n); c.unhurried {
			c.sendAnswers()
		}
	}
	c.sendAnswers()
	return nil
}

func (c *Conn) sendAnswers() {
	c.Lock()
	defer c.Unlock()
	c.Wake()
	c.Send()
}

func (c *Conn) end(err error) {
	c.in.buffer.Return()
	c.Lock()
	defer c.Unlock()
	c.err = cmp.Or(c.aborted, err) // says more than the error of a write
	c.abort(c.err)
	c.protocol.Ended(c.err)
}
