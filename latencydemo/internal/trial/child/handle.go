package child

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Handle is the handle through which the process that leads a trial controls another process. That
// process plays one role, such as the broker or the publishers. It reads one-line commands and answers
// with lines of JSON.
//
// Adopt takes the process over, and Stop or Kill ends it. In between, one goroutine (readLines) reads
// its output and passes each line on through a channel or a field guarded by mu.
type Handle struct {
	name      string // name of the role
	host      string // machine that runs the process; "" for this machine
	process   role.Process
	serverPID int // see role.ReadyLine

	// Fed by readLines.
	ready     chan role.Line     // receives one line: the role is ready, or the reason why it cannot start
	answers   chan role.DoneLine // answers to commands, in order; closed when the output ends
	gone      chan struct{}      // closed when the process has ended and all its output is read
	linesRead atomic.Int64
	takeNews  atomic.Pointer[func(json.RawMessage)] // nil until Follow
	readySent bool                                  // whether ready has received its line; private to readLines

	mu           sync.Mutex
	lastProgress role.Progress
	snapshot     []role.SubscriberProgress // the copy of lastProgress.Subs that Progress returns
	report       func([]role.Position)     // nil until ReportTo
	result       *role.Result              // nil until the process has printed its result
	signal       string                    // name of the signal that asked the process to end; "" for none
	exit         error                     // why the process has ended; set before gone closes

	// Private to readLines: the series that have come before the result.
	series []role.SeriesLine

	// Private to ask: per command, the number of pending answers that it gave up on.
	unawaited map[string]int

	// Private to the goroutine that runs the trial.
	silence *role.IdleWatch // detects a hung process by watching linesRead
	broken  error           // why the process is unusable; nil while it is healthy
}

const (
	// CleanExitText describes the end of a process that reported no error.
	CleanExitText = "exit status 0"

	// childStartTimeout is how long a role may take to become ready.
	childStartTimeout = 15 * time.Second
	// StopMargin is the extra time, after its close timeout, that a role has to deliver its result.
	StopMargin = 3 * time.Second
	// childKillDelay is how long a role has to exit by itself once its input is closed.
	childKillDelay = 500 * time.Millisecond
)

// Adopt sends doc to a process that has just started, and waits until its role is ready. host names the machine that
// runs the process, and is "" for this machine.
func Adopt(ctx context.Context, name, host string, process role.Process, doc role.Doc) (*Handle, *role.ReadyLine, error) {
	c := &Handle{
		name:      name,
		host:      host,
		process:   process,
		ready:     make(chan role.Line, 1),
		answers:   make(chan role.DoneLine, 8),
		gone:      make(chan struct{}),
		unawaited: map[string]int{},
	}
	go c.readLines()
	if err := json.NewEncoder(c.process).Encode(doc); err != nil {
		err = c.whyUnwritable(err)
		c.dismiss()
		return nil, nil, err
	}
	ready, err := c.waitUntilReady(ctx, childStartTimeout+doc.Serve.StartTime()+doc.Sizes.ExtraPatience()+runplan.ConnectTime(&doc.Case))
	if err != nil {
		return nil, nil, err
	}
	if host == "" {
		c.serverPID = ready.ServerPID
	}
	return c, ready, nil
}

// Name returns that of the role.
func (c *Handle) Name() string { return c.name }

// ServerPID implements role.LocalServer.
func (c *Handle) ServerPID() int { return c.serverPID }

// PID returns the id of the process, or 0 if another rank has started it.
func (c *Handle) PID() int {
	if local, ok := c.process.(*role.LocalProcess); ok {
		return local.PID()
	}
	return 0
}

// waitUntilReady waits for the role to report that it has started. If it returns an error, the process
// has ended.
func (c *Handle) waitUntilReady(ctx context.Context, timeout time.Duration) (*role.ReadyLine, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case l := <-c.ready:
		if l.Error != nil {
			c.dismiss()
			return nil, &cli.UsageError{Err: l.Error.Code.Errorf("%s", l.Error.Text), Hint: l.Error.Hint}
		}
		return l.Ready, nil
	case <-c.gone:
		return nil, fmt.Errorf("the %v ended before it was ready: %w", c, c.exit)
	case <-ctx.Done():
		c.dismiss()
		return nil, finding.CodeSlowStart.Errorf("the %v was not ready: %w", c, ctx.Err())
	}
}

// readLines handles the role's lines until its output ends, then waits for the process.
func (c *Handle) readLines() {
	defer close(c.gone)
	defer close(c.answers)
	output := bufio.NewReaderSize(c.process, 64<<10)
	for {
		text, err := output.ReadBytes('\n')
		if len(bytes.TrimSpace(text)) > 0 {
			c.handleLine(text)
		}
		if err != nil {
			break
		}
	}
	err := c.process.Wait()
	if err == nil {
		err = errors.New(CleanExitText)
	}
	c.setExit(err)
}

// handleLine decodes and dispatches one line of the role's output.
func (c *Handle) handleLine(text []byte) {
	var l role.Line
	if err := json.Unmarshal(text, &l); err != nil {
		c.setExit(fmt.Errorf("the %v printed a line that is not JSON: %w", c, err))
		return
	}
	c.linesRead.Add(1)
	switch {
	case l.Exit != "":
		c.setExit(errors.New(l.Exit))
	case l.Signal != "":
		c.mu.Lock()
		c.signal = l.Signal
		c.mu.Unlock()
	case l.Error != nil && c.readySent: // the role failed after it became ready
		c.setExit(l.Error.Code.Errorf("%s", l.Error.Text))
	case l.Ready != nil || l.Error != nil:
		c.readySent = true
		c.ready <- l
	case l.Progress != nil:
		c.mu.Lock()
		c.lastProgress.Apply(*l.Progress)
		c.mu.Unlock()
	case l.Passed != nil:
		c.mu.Lock()
		report := c.report
		c.mu.Unlock()
		if report != nil {
			report(l.Passed)
		}
	case l.News != nil:
		if take := c.takeNews.Load(); take != nil {
			(*take)(l.News)
		}
	case l.Done != nil:
		c.answers <- *l.Done
	case l.Series != nil:
		c.series = append(c.series, *l.Series)
	case l.Result != nil:
		l.Result.Restore(c.series)
		c.mu.Lock()
		c.result = l.Result
		c.mu.Unlock()
	}
}

// setExit records why the process has ended. Only the first call has an effect.
func (c *Handle) setExit(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exit == nil {
		c.exit = err
	}
}

// Progress returns the latest progress report of the role. It is valid until the next call.
func (c *Handle) Progress() role.Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lastProgress
	c.snapshot = append(c.snapshot[:0], p.Subs...)
	p.Subs = c.snapshot
	return p
}

// waitForEnd waits until the process has ended, and returns the reason as an error.
func (c *Handle) waitForEnd() error {
	<-c.gone
	return fmt.Errorf("the %v ended: %w", c, c.exit)
}

// Stop asks the role for its result and waits until the process has ended. The role has until the deadline of ctx to shut down,
// and is killed StopMargin later.
func (c *Handle) Stop(ctx context.Context) (*role.Result, error) {
	timeout := role.CloseTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(0, time.Until(deadline))
	}
	err := c.say(fmt.Sprintf("%s %d", role.WordStop, timeout.Milliseconds()))
	if err == nil {
		patience := timeout + StopMargin
		select {
		case <-c.gone:
		case <-time.After(patience):
			err = fmt.Errorf("the %v did not stop within %v", c, patience.Round(time.Second))
		}
	}
	c.dismiss() // the process has ended now, so c.result needs no lock
	if c.result == nil {
		return nil, errors.Join(err, c.waitForEnd())
	}
	return c.result, err
}

// dismiss closes the role's input, which makes a healthy role exit. If the process is still
// running childKillDelay later, it is killed. dismiss returns when the process has ended.
func (c *Handle) dismiss() {
	_ = c.process.Close()
	select {
	case <-c.gone:
		return
	case <-time.After(childKillDelay):
	}
	c.Kill()
}

// Kill ends the process at once, and returns when it has ended.
func (c *Handle) Kill() {
	c.process.Kill()
	<-c.gone
}

// String names the process in messages.
func (c *Handle) String() string {
	if c.host != "" {
		return c.name + " process on " + c.host
	}
	return c.name + " process"
}

// minHangTime is the minimum silence after which a process is killed, even if the idle timeout is shorter. A healthy process
// prints a line every aliveEvery, but may be late on a busy machine.
const minHangTime = 3 * time.Second

// KillIfHung kills the process if it has printed nothing for idleTimeout, so that no later call
// blocks on it. It returns an error if the process has hung or exited, and nil if the process is
// healthy. The error is kept in c.broken for later calls.
func (c *Handle) KillIfHung(idleTimeout time.Duration) error {
	if c.broken != nil {
		return c.broken
	}
	select {
	case <-c.gone:
		c.broken = c.waitForEnd()
		return c.broken
	default:
	}
	hangTime := max(idleTimeout, minHangTime)
	if c.silence == nil {
		c.silence = role.NewIdleWatch(hangTime)
	}
	if c.silence.Stalled(c.linesRead.Load()) {
		c.broken = finding.CodeHang.Errorf("the %v printed nothing for %v: it hangs, or a signal stopped it", c, hangTime)
		c.process.Kill()
	}
	return c.broken
}

// Signalled returns the name of the termination signal that the process received, or "" if there was none.
func (c *Handle) Signalled() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.signal
}

// Healthy reports whether KillIfHung has found nothing wrong so far.
func (c *Handle) Healthy() bool { return c.broken == nil }

// CountAsSilent makes d, which the caller has just spent waiting instead of calling KillIfHung, count as silence.
func (c *Handle) CountAsSilent(d time.Duration) { c.silence.CountAsIdle(d) }
