package trial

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
)

// child is the handle through which the process that leads a trial controls another process. That
// process plays one role, such as the broker or the publishers. It reads one-line commands and answers
// with lines of JSON.
//
// startChild starts the process, and stop or kill ends it. In between, one goroutine (readLines) reads
// its output and passes each line on through a channel or a field guarded by mu.
type child struct {
	name    string // name of the role
	host    string // machine that runs the process; "" for this machine
	process roleProcess

	// Fed by readLines.
	ready     chan line     // receives one line: the role is ready, or the reason why it cannot start
	answers   chan doneLine // answers to commands, in order; closed when the output ends
	gone      chan struct{} // closed when the process has ended and all its output is read
	linesRead atomic.Int64
	readySent bool // whether ready has received its line; private to readLines

	mu           sync.Mutex
	lastProgress roleProgress
	result       *roleResult // nil until the process has printed its result
	signal       string      // name of the signal that asked the process to end; "" for none
	exit         error       // why the process has ended; set before gone closes

	// Private to ask: per command, the number of pending answers that it gave up on.
	unawaited map[string]int

	// Private to the goroutine that runs the trial.
	silence *idleWatch // detects a hung process by watching linesRead
	broken  error      // why the process is unusable; nil while it is healthy
}

const (
	// cleanExitText describes the end of a process that reported no error.
	cleanExitText = "exit status 0"

	// childStartTimeout is how long a role may take to become ready.
	childStartTimeout = 15 * time.Second
	// stopMargin is the extra time, after its close timeout, that a role has to deliver its result.
	stopMargin = 3 * time.Second
	// childKillDelay is how long a role has to exit by itself once its input is closed.
	childKillDelay = 500 * time.Millisecond
)

// startChild starts a process for the named role and waits until the role is ready. doc is the role's
// configuration, in which the caller fills in only the fields that are specific to the role.
func (t *trial) startChild(ctx context.Context, name string, doc roleDoc) (*child, *readyLine, error) {
	if err := t.completeRoleDoc(name, &doc); err != nil {
		return nil, nil, err
	}
	process, err := t.startRole(name)
	if err != nil {
		return nil, nil, err
	}
	return adoptChild(ctx, name, t.ranks.remoteHost(name), process, doc)
}

// adoptChild sends doc to a process that has just started, and waits until its role is ready. host names the machine that
// runs the process, and is "" for this machine.
func adoptChild(ctx context.Context, name, host string, process roleProcess, doc roleDoc) (*child, *readyLine, error) {
	c := &child{
		name:      name,
		host:      host,
		process:   process,
		ready:     make(chan line, 1),
		answers:   make(chan doneLine, 8),
		gone:      make(chan struct{}),
		unawaited: map[string]int{},
	}
	go c.readLines()
	if err := json.NewEncoder(c.process).Encode(doc); err != nil {
		c.kill()
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	ready, err := c.waitUntilReady(ctx)
	if err != nil {
		return nil, nil, err
	}
	return c, ready, nil
}

// completeRoleDoc fills in the part of the configuration that all roles have.
func (t *trial) completeRoleDoc(name string, doc *roleDoc) error {
	var err error
	if doc.Settings, err = t.Settings.Marshal(); err != nil {
		return err
	}
	doc.Case = t.Case
	doc.Sizes = t.Sizes
	doc.Tag = t.tag
	doc.Profile = t.profiling
	doc.UsersServer = t.UsersServer
	if name == processBroker && !brokerTraced(t.Plan, t.machines) {
		doc.Sizes.TraceEvery = -1 // trace nothing
	}
	if t.ranks != nil { // the trial spans several machines
		doc.Sharing = t.ranks.rolesOnSameCPUs(name)
		doc.ClockAheadNs = t.ranks.clockAhead(name)
	}
	return nil
}

// waitUntilReady waits for the role to report that it has started. If it returns an error, the process
// has ended.
func (c *child) waitUntilReady(ctx context.Context) (*readyLine, error) {
	ctx, cancel := context.WithTimeout(ctx, childStartTimeout)
	defer cancel()
	select {
	case l := <-c.ready:
		if l.Error != nil {
			c.kill()
			return nil, &cli.UsageError{Err: errors.New(l.Error.Text), Hint: l.Error.Hint}
		}
		return l.Ready, nil
	case <-c.gone:
		return nil, fmt.Errorf("the %v ended before it was ready: %w", c, c.exit)
	case <-ctx.Done():
		c.kill()
		return nil, fmt.Errorf("the %v was not ready: %w", c, ctx.Err())
	}
}

// readLines handles the role's lines until its output ends, then waits for the process.
func (c *child) readLines() {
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
		err = errors.New(cleanExitText)
	}
	c.setExit(err)
}

// handleLine decodes and dispatches one line of the role's output.
func (c *child) handleLine(text []byte) {
	var l line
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
		c.setExit(errors.New(l.Error.Text))
	case l.Ready != nil || l.Error != nil:
		c.readySent = true
		c.ready <- l
	case l.Progress != nil:
		c.mu.Lock()
		c.lastProgress = *l.Progress
		c.mu.Unlock()
	case l.Done != nil:
		c.answers <- *l.Done
	case l.Result != nil:
		c.mu.Lock()
		c.result = l.Result
		c.mu.Unlock()
	}
}

// setExit records why the process has ended. Only the first call has an effect.
func (c *child) setExit(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exit == nil {
		c.exit = err
	}
}

// progress returns the latest progress report of the role.
func (c *child) progress() roleProgress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastProgress
}

// waitForEnd waits until the process has ended, and returns the reason as an error.
func (c *child) waitForEnd() error {
	<-c.gone
	return fmt.Errorf("the %v ended: %w", c, c.exit)
}

// stop asks the role for its result and waits until the process has ended. The role has until the deadline of ctx to shut down,
// and is killed stopMargin later.
func (c *child) stop(ctx context.Context) (*roleResult, error) {
	timeout := closeTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(0, time.Until(deadline))
	}
	err := c.say(fmt.Sprintf("%s %d", wordStop, timeout.Milliseconds()))
	if err == nil {
		patience := timeout + stopMargin
		select {
		case <-c.gone:
		case <-time.After(patience):
			err = fmt.Errorf("the %v did not stop within %v", c, patience.Round(time.Second))
		}
	}
	c.kill() // the process has ended now, so c.result needs no lock
	if c.result == nil {
		return nil, errors.Join(err, c.waitForEnd())
	}
	return c.result, err
}

// kill closes the role's input, which makes a healthy role exit. If the process is still
// running childKillDelay later, it is killed. kill returns when the process has ended.
func (c *child) kill() {
	_ = c.process.Close()
	select {
	case <-c.gone:
		return
	case <-time.After(childKillDelay):
	}
	c.process.Kill()
	<-c.gone
}

// String names the process in messages.
func (c *child) String() string {
	if c.host != "" {
		return c.name + " process on " + c.host
	}
	return c.name + " process"
}
