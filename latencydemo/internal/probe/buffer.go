package probe

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// buffer is a pooled, reference-counted byte slice that holds frames. Reference counting lets the relay read a frame once
// and write it to every subscriber without copying.
type buffer struct {
	b    []byte
	refs atomic.Int32
}

const (
	minBufferBits = 16 // 64 KiB: the size of one read
	maxBufferBits = 25 // 32 MiB: holds the largest frame (16 MiB) with its header
)

// pools holds one pool per power-of-two size, so that a small read does not occupy a large buffer. Buffers of 1<<k bytes
// are in pools[k-minBufferBits].
var pools [maxBufferBits - minBufferBits + 1]sync.Pool

// getBuffer returns a buffer of at least n bytes, with a reference count of 1. n must not exceed 32 MiB.
func getBuffer(n int) *buffer {
	sizeBits := bits.Len(uint(max(n, 1) - 1)) // log2(n), rounded up
	sizeBits = min(max(sizeBits, minBufferBits), maxBufferBits)
	b, ok := pools[sizeBits-minBufferBits].Get().(*buffer)
	if !ok {
		b = &buffer{b: make([]byte, 1<<sizeBits)}
	}
	b.refs.Store(1)
	return b
}

// hold adds n references. The caller must already hold a reference.
func (b *buffer) hold(n int) { b.refs.Add(int32(n)) }

// release drops one reference. Dropping the last reference returns the buffer to its pool.
func (b *buffer) release() {
	if b.refs.Add(-1) == 0 {
		sizeBits := bits.Len(uint(len(b.b))) - 1
		pools[sizeBits-minBufferBits].Put(b)
	}
}
