package socket

import (
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
)

// liveness tells each side that the other is still there.
type liveness struct {
	server    *driver.Server
	timeout   driver.Timeout // zero if the client waits for ever
	steps     atomic.Uint64  // odd while the reader waits for the server
	stopWatch func()
	keepAlive *time.Timer
	idle      bool          // see Idle
	pingedAt  atomic.Uint64 // the steps at the latest ping
}

// Idle says that the client expects silence. It then waits for the server only after a ping of KeepAlive. It must precede Start.
func (c *Conn) Idle() { c.alive.idle = true }

// watch pings a silent server, and ends the connection if it stays silent. c must be locked.
func (c *Conn) watch() {
	if c.alive.timeout.After == 0 {
		return
	}
	c.alive.stopWatch = c.alive.server.Watch(c.alive.timeout, driver.Watched{
		State: func() (uint64, bool) {
			steps := c.alive.steps.Load()
			return steps, steps%2 == 1 && (!c.alive.idle || steps == c.alive.pingedAt.Load())
		},
		Ping: func() {
			c.Lock()
			defer c.Unlock()
			c.ping()
		},
		Expire: func(err error) {
			c.Lock()
			defer c.Unlock()
			c.abort(err)
		},
		Connection: true,
	})
}

// KeepAlive pings whenever nothing was written for the given time, also while a subscriber does not read. It must follow Start.
func (c *Conn) KeepAlive(idle time.Duration) {
	c.Lock()
	defer c.Unlock()
	c.alive.keepAlive = time.AfterFunc(idle, func() {
		c.Lock()
		defer c.Unlock()
		left := idle - time.Since(c.out.lastWrite)
		if left <= 0 {
			c.ping()
			left = idle
		}
		if c.err == nil {
			c.alive.keepAlive.Reset(left)
		}
	})
}

func (c *Conn) ping() {
	if c.err == nil {
		c.alive.pingedAt.Store(c.alive.steps.Load())
		c.protocol.Ping()
		c.Send()
	}
}

func (l *liveness) stop() {
	if l.stopWatch != nil {
		l.stopWatch()
	}
	if l.keepAlive != nil {
		l.keepAlive.Stop()
	}
}
