package frames

import "sync"

// A readBuffer holds the bytes that were read from a client stream but not consumed yet. It starts
// small, and changes to a large, pooled array once a Read has filled it. Idle streams and control
// streams therefore use little memory. The zero value is an empty buffer.
//
// To add data, Read into the slice that makeRoom returns, and pass the count to extend.
type readBuffer struct {
	data       []byte
	start, end int                    // data[start:end] is not consumed yet
	filled     bool                   // the last Read reached the end of data
	large      *[LargeReadBuffer]byte // pooled backing array of data; nil while the buffer is small
}

// The two sizes of a readBuffer.
const (
	smallReadBuffer = 4 << 10
	LargeReadBuffer = 32 << 10
)

var largeBuffers = sync.Pool{New: func() any { return new([LargeReadBuffer]byte) }}

// bytes returns the unconsumed bytes. They are valid until the next makeRoom or release.
func (b *readBuffer) bytes() []byte { return b.data[b.start:b.end] }

// len returns the number of unconsumed bytes.
func (b *readBuffer) len() int { return b.end - b.start }

// size returns how many bytes the buffer can hold at present.
func (b *readBuffer) size() int { return len(b.data) }

// consume removes the first n bytes.
func (b *readBuffer) consume(n int) { b.start += n }

// makeRoom moves the unconsumed bytes to the front, and returns the free space behind them.
func (b *readBuffer) makeRoom() []byte {
	switch {
	case b.data == nil:
		b.data = make([]byte, smallReadBuffer)
	case b.filled && b.large == nil:
		b.large = largeBuffers.Get().(*[LargeReadBuffer]byte)
		b.moveTo(b.large[:])
	case b.start > 0:
		b.moveTo(b.data)
	}
	return b.data[b.end:]
}

// moveTo copies the unconsumed bytes to the front of data, which becomes the buffer's storage.
func (b *readBuffer) moveTo(data []byte) {
	b.end = copy(data, b.bytes())
	b.start = 0
	b.data = data
}

// extend adds the n bytes that were read into the free space.
func (b *readBuffer) extend(n int) {
	b.end += n
	b.filled = b.end == len(b.data)
}

// release empties the buffer and returns a large array to its pool.
func (b *readBuffer) release() {
	if b.large != nil {
		largeBuffers.Put(b.large)
	}
	*b = readBuffer{}
}
