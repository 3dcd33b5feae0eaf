package rabbitmq

import (
	"context"
	"fmt"
	"net"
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
	return dialBeating(ctx, s, o.heartbeat.After, func(c net.Conn) net.Conn {
		if c = s.WatchConn(c, silence, nil); wrap != nil {
			c = wrap(c)
		}
		return patientConn{c}
	})
}

// patientConn ignores the library's deadline for the server's heartbeats, which also passes while a connection is not read, or
// while the benchmark does not run.
type patientConn struct{ net.Conn }

func (patientConn) SetReadDeadline(time.Time) error { return nil }
