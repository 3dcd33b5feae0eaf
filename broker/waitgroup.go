package broker

import "sync"

// A group is like a sync.WaitGroup that can be closed to new goroutines. Shutdown needs this: add
// and close may be called concurrently, and add fails once the group is closed.
type group struct {
	mu     sync.Mutex
	n      int // running goroutines
	closed bool
	idle   chan struct{} // created by the close method; closed once n reaches 0
}

// add counts one more goroutine. It returns false if the group is closed.
func (g *group) add() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.n++
	return true
}

// done marks the end of a goroutine for which add returned true.
func (g *group) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.n--
	if g.n == 0 && g.closed {
		close(g.idle)
	}
}

// close closes the group. The returned channel is closed when all goroutines have called done.
func (g *group) close() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.closed = true
		g.idle = make(chan struct{})
		if g.n == 0 {
			close(g.idle)
		}
	}
	return g.idle
}
