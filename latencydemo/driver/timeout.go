package driver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/small/quantity"
)

// Timeout is the value of a setting that says how long a client waits for a silent server.
type Timeout struct {
	Setting string // as "ack_timeout=1s"
	After   time.Duration
}

// Timeout parses the named setting. Call it in Promise too, so that a bad value is refused before the trial.
func (t *Trial) Timeout(name string) (Timeout, error) {
	const least, most = 100 * time.Millisecond, time.Hour
	setting := name + "=" + t.Set[name]
	after, err := quantity.ParseDuration(t.Set[name])
	if err != nil || after < least || after > most {
		return Timeout{}, fmt.Errorf("%s: want a time from %v to 1h", setting, least)
	}
	return Timeout{Setting: setting, After: after}, nil
}

// AtLeast returns the timeout for a wait that has no setting of the system: the usual time, or --idle-timeout if that is longer.
func (s *Server) AtLeast(usual time.Duration) Timeout {
	if s.IdleTimeout < usual {
		return Timeout{Setting: fmt.Sprintf("%v, or a longer --idle-timeout", usual), After: usual}
	}
	return Timeout{Setting: fmt.Sprintf("--idle-timeout %v", s.IdleTimeout), After: s.IdleTimeout}
}

// Within calls wait with a context that ends after the timeout. If wait fails that late, the error wraps a *TimeoutError.
func (t Timeout) Within(ctx context.Context, wait func(context.Context) error) error {
	deadline := time.Now().Add(t.After)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := wait(ctx)
	if time.Now().Before(deadline) { // a socket may notice the deadline before ctx does
		return err
	}
	return t.Name(err)
}

// Name returns err, which the expiry of t has caused, with a *TimeoutError, unless it is nil or has one.
func (t Timeout) Name(err error) error {
	if _, named := errors.AsType[*TimeoutError](err); named || err == nil {
		return err
	}
	return fmt.Errorf("%w: %w", &TimeoutError{Setting: t.Setting}, err)
}

// TimeoutError says that a client has stopped waiting for the server.
type TimeoutError struct {
	Setting string // of the Timeout
}

func (e *TimeoutError) Error() string { return "our client stopped waiting (" + e.Setting + ")" }

// Unwrap makes it a timeout for those who know only the errors of sockets.
func (e *TimeoutError) Unwrap() error { return os.ErrDeadlineExceeded }

// Expired tells the benchmark that a client has stopped waiting, and returns the *TimeoutError for that client.
func (s *Server) Expired(timeout Timeout) error {
	if s.TimedOut != nil {
		s.TimedOut(timeout.Setting)
	}
	return &TimeoutError{Setting: timeout.Setting}
}

// Patience returns how long a client waits now. A timeout that is short for the sake of a fault holds only once that is due:
// before, a hiccup of a busy machine would end the trial.
func (s *Server) Patience(timeout Timeout) time.Duration {
	const beforeFault = 30 * time.Second
	if s.FaultDue != nil && !s.FaultDue() {
		return max(timeout.After, beforeFault)
	}
	return timeout.After
}

// Watched is a client that may wait for the server. Any goroutine calls its functions.
type Watched struct {
	// State returns a count that changes with every sign of life of the server, and whether the client waits for one. It must not
	// block. A client that does not read, such as a slow subscriber, does not wait.
	State func() (heard uint64, waiting bool)
	// Ping asks for a sign of life. It is called once in a silence, after a quarter of the timeout, and by a RollCall. It may block,
	// or be nil.
	Ping func()
	// Expire gets the error of Server.Expired. The watch has then ended.
	Expire func(error)
	// Connection says that any sign of life on a connection counts, and not only a certain answer. It is then in Server.Roll.
	Connection bool
}

// A watchdog counts its own looks and not the time, so a pause of the benchmark does not pass for silence of the server.
const (
	looksPerTimeout = 8
	looksBeforePing = looksPerTimeout / 4
)

// Watch gives up on the server when the client has waited for its Patience without a sign of life. A server that is slow but
// keeps answering never expires. A watch costs a timer, and no goroutine. It lasts until stop is called.
func (s *Server) Watch(timeout Timeout, client Watched) (stop func()) {
	w := &watchdog{server: s, timeout: timeout, client: client}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(w.interval(), w.look)
	if !client.Connection {
		return w.stop
	}
	leave := s.Roll.enrol(Watched{State: client.State, Ping: client.Ping, Expire: func(err error) {
		w.stop()
		client.Expire(err)
	}})
	return func() {
		leave()
		w.stop()
	}
}

type watchdog struct {
	server  *Server
	timeout Timeout
	client  Watched

	mu      sync.Mutex
	timer   *time.Timer // nil after stop
	heard   uint64      // at the latest look
	waiting bool        // likewise
	silent  int         // whole intervals without a sign of life
}

func (w *watchdog) interval() time.Duration { return w.timeout.After / looksPerTimeout }

func (w *watchdog) look() {
	switch ping, expired := w.advance(); {
	case expired:
		w.client.Expire(w.server.Expired(w.timeout))
	case ping && w.client.Ping != nil:
		w.client.Ping()
	}
}

// advance counts an interval, and begins the next.
func (w *watchdog) advance() (ping, expired bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return false, false
	}
	heard, waiting := w.client.State()
	if w.silent++; heard != w.heard || !waiting || !w.waiting {
		w.heard, w.waiting, w.silent = heard, waiting, 0
	}
	if w.silent >= int(w.server.Patience(w.timeout)/w.interval()) {
		return false, true
	}
	w.timer.Reset(w.interval())
	return w.silent == looksBeforePing, false
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

// WatchConn is Watch for a connection with one reader. If a Read has got nothing for the timeout, the connection is closed, and
// Read and Write return a *TimeoutError. ping is that of Watched. Close ends the watch.
func (s *Server) WatchConn(conn net.Conn, timeout Timeout, ping func()) net.Conn {
	c := &watchedConn{Conn: conn}
	c.stop = s.Watch(timeout, Watched{State: c.state, Ping: ping, Expire: c.expire, Connection: true})
	return c
}

type watchedConn struct {
	net.Conn
	stop    func()
	steps   atomic.Uint64 // odd during a Read
	expired atomic.Pointer[error]
}

func (c *watchedConn) state() (heard uint64, waiting bool) {
	steps := c.steps.Load()
	return steps, steps%2 == 1
}

func (c *watchedConn) expire(err error) {
	c.expired.Store(&err)
	_ = c.Conn.Close() // err says more
}

func (c *watchedConn) Read(b []byte) (int, error) {
	c.steps.Add(1)
	n, err := c.Conn.Read(b)
	c.steps.Add(1)
	return n, c.cause(err)
}

func (c *watchedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.cause(err)
}

func (c *watchedConn) cause(err error) error {
	if expired := c.expired.Load(); err != nil && expired != nil {
		return *expired
	}
	return err
}

func (c *watchedConn) Close() error {
	c.stop()
	return c.Conn.Close()
}
