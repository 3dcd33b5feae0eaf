package client

import (
	"math/bits"
	"sync"
)

// buffer is a pooled byte slice that holds one frame, so that sending or queueing a frame normally does
// not allocate. There is one pool per power-of-two size class, so that a small frame does not occupy a
// large buffer.
type buffer struct {
	b        []byte   // the frame
	payloads [][]byte // slices of b, used while PublishFunc's fill writes them
}

// A buffer of size class c has a capacity of at least 1<<c bytes.
const (
	minSizeClass = 9  // 512 B
	maxSizeClass = 25 // 32 MiB: holds a frame of the default maximum size (16 MiB) with its header
)

// maxKeptPayloads is the maximum capacity of a pooled buffer's payloads slice. Each entry takes 24 bytes.
const maxKeptPayloads = 1 << 10

var bufferPools [maxSizeClass - minSizeClass + 1]sync.Pool

func poolOfClass(class int) *sync.Pool { return &bufferPools[class-minSizeClass] }

// getBuffer returns an empty buffer with a capacity of at least n bytes. It rounds n up to a size
// class: a request for 600 bytes is served from the pool of 1024-byte buffers.
func getBuffer(n int) *buffer {
	class := max(ceilLog2(n), minSizeClass)
	if class > maxSizeClass {
		return &buffer{b: make([]byte, 0, n)}
	}
	if b, ok := poolOfClass(class).Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, 0, 1<<class)}
}

// putBuffer returns a buffer to its pool. A buffer that fits no pool is left to the garbage
// collector. A nil buffer is ignored.
func putBuffer(b *buffer) {
	if b == nil {
		return
	}
	// append may have grown the buffer to any capacity. Round down, so that the buffer is large
	// enough for every request that its pool serves.
	class := floorLog2(cap(b.b))
	if class < minSizeClass || class > maxSizeClass {
		return
	}
	b.b = b.b[:0]
	if cap(b.payloads) > maxKeptPayloads {
		b.payloads = nil
	}
	poolOfClass(class).Put(b)
}

// ceilLog2 returns log2(n), rounded up. It returns 0 if n is less than 1.
func ceilLog2(n int) int {
	if n < 1 {
		return 0
	}
	return bits.Len(uint(n - 1))
}

// floorLog2 returns log2(n), rounded down. It returns -1 if n is 0.
func floorLog2(n int) int { return bits.Len(uint(n)) - 1 }
