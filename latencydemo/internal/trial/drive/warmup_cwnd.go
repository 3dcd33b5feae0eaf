package drive

import (
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/latencydemo/internal/trial/role"
)

// windowLook has the publishers' congestion windows for the runner, which ends the warm-up. Its zero value never looks.
type windowLook struct {
	wanted atomic.Bool
	far    atomic.Bool // some connection has a long path

	// Only the caller of latest uses these.
	at      time.Time
	windows []role.Window
}

// latest returns the windows as they were a moment ago, while they are wanted.
func (l *windowLook) latest(monitor *transport.Monitor) []role.Window {
	if !l.wanted.Load() {
		return nil
	}
	if time.Since(l.at) >= role.WindowsEvery/2 {
		l.at, l.windows = time.Now(), role.WindowsOf(monitor.Finals())
		l.far.Store(len(l.windows) > 0)
	}
	return l.windows
}
