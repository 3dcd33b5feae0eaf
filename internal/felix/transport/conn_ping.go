package transport

import (
	"fmt"
	"reflect"
	"sync"

	"github.com/quic-go/quic-go"
)

type pingQueue interface{ QueuePing() }

// Ping sends a PING frame, which a living peer acknowledges whether or not its application reads. The frame passes even a
// full congestion window. quic-go has no API for that, so Ping uses private fields, and returns false if they are missing.
func (c *Conn) Ping() bool {
	c.loop.hold(func() { c.loop.letPingPass() })
	return c.queuePing()
}

// queuePing puts a PING frame into the next packet, and makes quic-go send what it may.
func (c *Conn) queuePing() bool {
	if pingFieldsError() != nil {
		return false
	}
	conn := reflect.ValueOf(c.Conn)
	private(conn, "framer").Interface().(pingQueue).QueuePing()
	select {
	case private(conn, "sendingScheduled").Interface().(chan struct{}) <- struct{}{}:
	default: // the connection is about to send anyway
	}
	return true
}

// pingFieldsError says why Ping does not work with this version of quic-go, or is nil.
var pingFieldsError = sync.OnceValue(func() error {
	var c fieldCheck
	conn := reflect.TypeFor[*quic.Conn]()
	framer, scheduled := c.private(conn, "framer"), c.private(conn, "sendingScheduled")
	switch {
	case c.err != nil:
		return c.err
	case !framer.Implements(reflect.TypeFor[pingQueue]()):
		return fmt.Errorf("%v has no method QueuePing", framer)
	case scheduled != reflect.TypeFor[chan struct{}]():
		return fmt.Errorf("sendingScheduled is a %v, want a chan struct{}", scheduled)
	}
	return nil
})
