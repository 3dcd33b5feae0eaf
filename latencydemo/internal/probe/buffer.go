package probe

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// buffer is a pooled, reference-counted byte slice that holds frames. Reference counting lets the relay read a frame once
// and write it to every subscriber without copying.
//
// Every reference, whether from getBuffer or from hold, must be released exactly once. The bytes must
// not be used after that.
type buffer struct {
	b    []byte // never resliced: its length selects the pool
	refs atomic.Int32
}

const (
	minBufferBits = 16 // 64 KiB: the size of one read
	maxBufferBits = 25 // 32 MiB: holds the largest frame (16 MiB) with its header
)

// pools holds one pool per power-of-two size, so that a small read does not occupy a large buffer.
var pools [maxBufferBits - minBufferBits + 1]sync.Pool

// getBuffer returns a buffer of at least n bytes, with a reference count of 1. n must not exceed 32 MiB.
func getBuffer(n int) *buffer {
	sizeBits := bufferBitsFor(n)
	b, ok := poolFor(sizeBits).Get().(*buffer)
	if !ok { // the pool is empty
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
		sizeBits := bufferBitsFor(len(b.b))
		poolFor(sizeBits).Put(b)
	}
}

// bufferBitsFor returns k such that 1<<k is the smallest buffer size that holds n bytes. For example,
// 100 KiB needs a buffer of 128 KiB, so k is 17.
func bufferBitsFor(n int) int {
	if n <= 1<<minBufferBits {
		return minBufferBits
	}
	log2RoundedUp := bits.Len(uint(n - 1))
	return min(log2RoundedUp, maxBufferBits)
}

// poolFor returns the pool for buffers of 1<<sizeBits bytes.
func poolFor(sizeBits int) *sync.Pool { return &pools[sizeBits-minBufferBits] }
