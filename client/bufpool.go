package client

import (
	"math/bits"
	"sync"
)

// buffer is a pooled byte slice that holds one frame, so that sending or queueing a frame normally does
// not allocate. There is one pool per power-of-two size class, so that a small frame does not occupy a
// large buffer.
type buffer struct {
	b        []byte
	payloads [][]byte // slices of b, used while PublishFunc's fill writes them
}

// The smallest and largest size classes, as powers of two.
const (
	minBufferBits = 9  // 512 B
	maxBufferBits = 25 // 32 MiB: holds a frame of the default maximum size (16 MiB) with its header
)

// maxKeptPayloads is the maximum capacity of a pooled buffer's payloads slice. Each entry takes 24 bytes.
const maxKeptPayloads = 1 << 10

// bufferPools[i] holds buffers with a capacity of at least 1<<(minBufferBits+i) bytes.
var bufferPools [maxBufferBits - minBufferBits + 1]sync.Pool

// getBuffer returns an empty buffer with a capacity of at least n bytes.
func getBuffer(n int) *buffer {
	class := max(bits.Len(uint(max(n, 1)-1)), minBufferBits) // log2(n), rounded up
	if class > maxBufferBits {
		return &buffer{b: make([]byte, 0, n)}
	}
	if b, ok := bufferPools[class-minBufferBits].Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, 0, 1<<class)}
}

// putBuffer returns a buffer to the pool that fits its capacity, which append may have grown. A
// buffer that fits no pool is left to the garbage collector. A nil buffer is ignored.
func putBuffer(b *buffer) {
	if b == nil {
		return
	}
	class := bits.Len(uint(cap(b.b))) - 1 // log2(capacity), rounded down
	if class < minBufferBits || class > maxBufferBits {
		return
	}
	b.b = b.b[:0]
	if cap(b.payloads) > maxKeptPayloads {
		b.payloads = nil
	}
	bufferPools[class-minBufferBits].Put(b)
}
