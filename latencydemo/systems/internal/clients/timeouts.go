package clients

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
)

// The usual times for driver.Server.AtLeast.
const (
	// ConnectTimeout is for connecting, with TLS and the login.
	ConnectTimeout = 5 * time.Second
	// ServerTimeout is for a connected server to accept a write or to answer a request.
	ServerTimeout = 30 * time.Second
)

// ToConnect calls connect, and gives it ConnectTimeout. Once a fault is due, the timeout of pings may shorten that. ping may be zero.
//
// That timeout is meant for one answer. Connecting takes several round trips and a login, so it gets as much more as it took
// before the fault. Otherwise no client would ever come back to a distant server.
func ToConnect(ctx context.Context, s *driver.Server, ping driver.Timeout, connect func(context.Context) error) error {
	usual := s.AtLeast(ConnectTimeout)
	if ping.After == 0 || s.ConnectTime == nil {
		return usual.Within(ctx, connect)
	}
	if !s.FaultDue() {
		defer keepLongest(s.ConnectTime, time.Now())
		return usual.Within(ctx, connect)
	}
	short := driver.Timeout{Setting: ping.Setting, After: ping.After + time.Duration(s.ConnectTime.Load())}
	if short.After > usual.After {
		return usual.Within(ctx, connect)
	}
	err := short.Within(ctx, connect)
	if _, expired := errors.AsType[*driver.TimeoutError](err); expired {
		_ = s.Expired(ping) // err names it already
	}
	return err
}

// keepLongest raises longest to the time that has passed since began.
func keepLongest(longest *atomic.Int64, began time.Time) {
	for took := int64(time.Since(began)); ; {
		if before := longest.Load(); before >= took || longest.CompareAndSwap(before, took) {
			return
		}
	}
}

// The timeouts that several drivers have among their settings.
var (
	// PingTimeout finds a server that has fallen silent.
	PingTimeout = driver.Setting{
		Name: "ping_timeout", Default: "2m", Fault: "1s", ByClient: true,
		Help: "silence, in spite of a ping, after which a client gives up its connection",
	}
	// AckTimeout finds a server that answers pings, but no publishes.
	AckTimeout = driver.Setting{
		Name: "ack_timeout", Default: "30s", Fault: "1s", ByClient: true,
		Help: "how long a publisher waits for the next ack that is due",
	}
)
