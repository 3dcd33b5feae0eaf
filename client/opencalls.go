package client

import (
	"sync"
	"sync/atomic"
)

// openCalls counts the calls of Publish and Flush that are in progress, so that Publisher.Close can
// wait for them. Each call is bracketed by enter and leave. Close calls shut and then waits on idle.
//
// It costs two atomic operations per call. A read lock would cost the same, but Close could not
// abandon the wait when its context is done.
type openCalls struct {
	n    atomic.Int64  // number of calls in progress, plus shutBit once shut has been called
	idle chan struct{} // closed after shut, when the last call has returned
	once sync.Once     // closes idle only once, although n returns to shutBit after every rejected call
}

const shutBit = 1 << 62 // larger than any possible number of calls

// enter registers a call and reports whether it may proceed, which it may until shut is called. If
// enter returns true, the caller must call leave.
func (c *openCalls) enter() bool {
	if c.n.Add(1) < shutBit {
		return true
	}
	c.leave()
	return false
}

// leave ends a call. The last call to leave after shut closes idle.
func (c *openCalls) leave() {
	if c.n.Add(-1) == shutBit {
		c.once.Do(func() { close(c.idle) })
	}
}

// shut makes enter return false from now on. It must be called only once.
func (c *openCalls) shut() {
	if c.n.Add(shutBit) == shutBit {
		c.once.Do(func() { close(c.idle) })
	}
}
