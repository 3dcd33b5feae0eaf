package rabbitmq

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
)

func parseHeartbeat(t *driver.Trial) (driver.Timeout, error) {
	beat, err := t.Timeout(heartbeat)
	if err != nil || beat.After%time.Second != 0 {
		return beat, fmt.Errorf("%s=%s: want whole seconds, from 1s to 1h", heartbeat, t.Set[heartbeat])
	}
	return beat, nil
}

// dialClient connects a publisher or a subscriber. As the library would, it gives up after a silence of one and a half heartbeats.
func (o *options) dialClient(ctx context.Context, s *driver.Server, wrap func(net.Conn) net.Conn) (*conn, error) {
	silence := o.heartbeat
	silence.After += silence.After / 2
	var opened atomic.Pointer[conn]
	ping := func() {
		if c := opened.Load(); c != nil && s.Roll.Calling() { // at any other time, the server's heartbeats come soon enough
			c.ping()
		}
	}
	c, err := dialBeating(ctx, s, o.heartbeat.After, func(c net.Conn) net.Conn {
		if c = s.WatchConn(c, silence, ping); wrap != nil {
			c = wrap(c)
		}
		return patientConn{c}
	})
	opened.Store(c)
	return c, err
}

// ping opens a channel, because AMQP has no request that only asks for an answer. Even a refusal is one.
func (c *conn) ping() {
	if ch, err := c.Channel(); err == nil {
		_ = ch.Close()
	}
}

// patientConn ignores the library's deadline for the server's heartbeats, which also passes while a connection is not read, or
// while the benchmark does not run.
type patientConn struct{ net.Conn }

func (patientConn) SetReadDeadline(time.Time) error { return nil }
