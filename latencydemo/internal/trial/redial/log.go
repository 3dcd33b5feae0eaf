package redial

import (
	"errors"
	"sync"
	"sync/atomic"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// Log notes the clients that lose their server. It is safe for concurrent use.
type Log struct {
	Now func() int64 // the clock of the trial
	// TimeoutOf may be nil. It returns the setting that has caused the error of a client which does not call NoteTimeout, or "".
	TimeoutOf func(error) string
	Roll      driver.RollCall // of the clients that report to the log

	open atomic.Bool
	mu   sync.Mutex
	cuts role.Cuts
}

// Open lets the clients connect again from now on.
func (l *Log) Open() { l.open.Store(true) }

// Cuts returns what has happened so far. l may be nil.
func (l *Log) Cuts() role.Cuts {
	if l == nil {
		return role.Cuts{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cuts
}

// takes reports whether a client goes on after err. It does not if the error is known to be about something else than its connection.
func (l *Log) takes(err error) bool {
	_, ofUser := errors.AsType[*cli.UsageError](err)
	return l != nil && l.open.Load() && !ofUser && !driver.IsPermanent(err) && finding.CodeOf(err) == finding.Code{}
}

// lose counts a client as away, until back is called.
func (l *Log) lose(why error, faultDue bool) (back func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.cuts
	if c.Away == 0 {
		c.LostAt, c.Error, c.RetryError = l.Now(), why.Error(), ""
	}
	if l.TimeoutOf != nil {
		if setting := l.TimeoutOf(why); setting != "" {
			c.TimedOutAt, c.Timeout = l.Now(), setting
		}
	}
	c.Count, c.Away = c.Count+1, c.Away+1
	if faultDue {
		c.SinceFault++
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		c.Away, c.BackAt = c.Away-1, l.Now()
	}
}

// NoteTimeout is driver.Server.TimedOut.
func (l *Log) NoteTimeout(settings string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cuts.TimedOutAt, l.cuts.Timeout = l.Now(), settings
}

// NoteBreak is driver.Server.Broke.
func (l *Log) NoteBreak(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cuts.BrokeAt, l.cuts.Break = l.Now(), "the connection to the server ended: "+why.Error()
}

func (l *Log) noteRetry(err error) {
	if l != nil && err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.cuts.RetryError = err.Error()
	}
}
