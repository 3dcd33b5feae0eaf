package socket

import (
	"math/bits"
	"sync"
)

// Buffer is memory that all connections share.
type Buffer struct{ Bytes []byte }

// pools holds the unused buffers. Those of pools[i] have room for 1<<i bytes.
var pools [bits.UintSize]sync.Pool

func poolFor(size int) int { return bits.Len(uint(max(1, size) - 1)) }

// Borrow returns an empty buffer with room for at least size bytes.
func Borrow(size int) *Buffer {
	i := poolFor(size)
	if b, ok := pools[i].Get().(*Buffer); ok {
		return b
	}
	return &Buffer{Bytes: make([]byte, 0, 1<<i)}
}

// Return ends the use of b, whose capacity must be unchanged.
func (b *Buffer) Return() {
	b.Bytes = b.Bytes[:0]
	pools[poolFor(cap(b.Bytes))].Put(b)
}

// resized returns a buffer of the given size with the content of b, which it replaces.
func (b *Buffer) resized(size int) *Buffer {
	next := Borrow(size)
	next.Bytes = append(next.Bytes, b.Bytes...)
	b.Return()
	return next
}

// withRoom returns b, or a buffer that replaces it, with room for more bytes. b may be nil.
func (b *Buffer) withRoom(more int) *Buffer {
	if b == nil {
		return Borrow(more)
	}
	if need := len(b.Bytes) + more; need > cap(b.Bytes) {
		return b.resized(need)
	}
	return b
}
