package broker

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// batchPool keeps unused batches by the size class of their buffer.
type batchPool struct {
	live    atomic.Int64 // batches in use; tests check that it returns to 0
	classes [numClasses]sync.Pool
}

// get returns a batch with room for a body of n bytes. The caller owns the only reference.
func (p *batchPool) get(n int) *batch {
	p.live.Add(1)
	class, size := sizeClass(eventHeadBytes + n)
	b, _ := p.classes[class].Get().(*batch)
	if b == nil {
		b = &batch{pool: p, buf: make([]byte, size)}
	}
	b.traced = false
	b.refs.Store(1)
	return b
}

func (p *batchPool) put(b *batch) {
	b.tail = nil
	b.frame = nil
	// An unused batch must not keep its publisher's connection in memory.
	b.ingress.conn = nil
	b.ingress.ack = deferredAck{}
	class, _ := sizeClass(len(b.buf))
	p.classes[class].Put(b)
	p.live.Add(-1)
}

// Size classes begin at 512 bytes, with four steps from one power of two to the next. So a buffer
// is at most 25 % larger than needed. For example, 64 payloads of 4 KiB with their headers need a
// little more than 256 KiB, and get 320. With plain powers of two they would get 512.
const (
	minClassBits  = 9
	maxClassBits  = 31
	stepsPerPower = 4
	numClasses    = (maxClassBits-minClassBits)*stepsPerPower + 1
)

// sizeClass returns the smallest class with buffers of at least n bytes, and the size of its
// buffers.
func sizeClass(n int) (class, size int) {
	if n <= 1<<minClassBits {
		return 0, 1 << minClassBits
	}
	exponent := bits.Len(uint(n-1)) - 1
	power := 1 << exponent // the largest power of two below n
	step := power / stepsPerPower
	steps := (n - power + step - 1) / step // from power up to n, rounded up: 1 to 4
	classOfPower := (exponent - minClassBits) * stepsPerPower
	return classOfPower + steps, power + steps*step
}
