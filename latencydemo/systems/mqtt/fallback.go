package mqtt

import (
	"context"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"felix/latencydemo/driver"
)

// This file finds out which version of MQTT a server speaks. Inspect reports it, and all later clients use it without trying.

var (
	errOlderConnack = errors.New("the answer to CONNECT is no CONNACK of MQTT 5")
	errIgnores5     = errors.New("the server does not answer MQTT 5")
)

// ignoring5 holds each *driver.Server that has left MQTT 5 unanswered, so that the clients before the end of Inspect wait for
// that only once. A refusal is not kept: it costs no time, and a server that is starting hangs up too.
var ignoring5 sync.Map

// dial opens a connection. Unless the version is decided, it tries MQTT 5 and then 3.1.1.
func dial(ctx context.Context, t *driver.Trial, s *driver.Server, hooks connHooks) (*conn, error) {
	decided := versionOf(t)
	if decided == version311 || decided == version5 && t.Facts != nil {
		return dialAs(ctx, decided, t, s, hooks)
	}
	c, err := try5(ctx, t, s, hooks)
	switch {
	case !refusesVersion5(err):
		return c, err
	case decided == "":
		return dialAs(ctx, version311, t, s, hooks)
	case answers311(ctx, t, s):
		return nil, &driver.HintError{
			Err: errors.New("the server speaks MQTT 3.1.1, and not MQTT 5"), Hint: "use --system-set version=3.1.1",
		}
	}
	return nil, err
}

// try5 opens a connection in MQTT 5. Silence alone may come from a server that is busy or still starting. So it counts as
// errIgnores5 only if it lasts well beyond the answer to a client of 3.1.1 that has asked later.
func try5(ctx context.Context, t *driver.Trial, s *driver.Server, hooks connHooks) (*conn, error) {
	const headStart, grace = time.Second, 2 * time.Second // together less than clients.ConnectTimeout
	if _, known := ignoring5.Load(s); known {
		return nil, errIgnores5
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	rival := time.AfterFunc(headStart, func() {
		if answers311(ctx, t, s) {
			select {
			case <-time.After(grace):
				giveUp(errIgnores5)
			case <-ctx.Done():
			}
		}
	})
	defer rival.Stop()
	c, err := dialAs(ctx, version5, t, s, hooks)
	if err != nil && errors.Is(context.Cause(ctx), errIgnores5) {
		ignoring5.Store(s, true)
		return nil, errIgnores5
	}
	return c, err
}

// answers311 reports whether the server understands a client of MQTT 3.1.1, even if it refuses its login.
func answers311(ctx context.Context, t *driver.Trial, s *driver.Server) bool {
	c, err := dialAs(ctx, version311, t, s, connHooks{})
	if err == nil {
		c.Close()
	}
	return err == nil || errors.Is(err, driver.ErrLogin)
}

// refusesVersion5 reports whether err may be how an older server takes a CONNECT of MQTT 5.
func refusesVersion5(err error) bool {
	if refusal, ok := errors.AsType[*refusalError](err); ok {
		return refusal.code == packets.ConnackUnsupportedProtocolVersion || refusal.code == packets.ConnackMalformedPacket ||
			refusal.code == packets.ConnackProtocolError
	}
	hungUp := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	return errors.Is(err, errOlderConnack) || errors.Is(err, errIgnores5) || hungUp && !errors.Is(err, driver.ErrNoTLS)
}
