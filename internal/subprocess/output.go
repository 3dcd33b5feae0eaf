package subprocess

import (
	"bytes"
	"sync"
)

const tailSize = 64 << 10

// Tail keeps the last 64 KiB that were written to it: a failed process usually prints the reason last. Several goroutines
// may write.
type Tail struct {
	mu  sync.Mutex
	buf []byte
}

func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	// Cut only at twice the size, or every write would move 64 KiB.
	if len(t.buf) > 2*tailSize {
		t.buf = append(t.buf[:0], t.buf[len(t.buf)-tailSize:]...)
	}
	return len(p), nil
}

// Bytes returns a copy of the last 64 KiB.
func (t *Tail) Bytes() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Clone(t.buf[max(0, len(t.buf)-tailSize):])
}
