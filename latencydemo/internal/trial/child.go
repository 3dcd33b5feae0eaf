package trial

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/cli"
)

// child is the handle through which the process that leads a trial (the runner) controls another process of the trial. The other
// process plays one role, such as the broker or the publishers. It reads one-line commands, called words, and answers with lines
// of JSON.
type child struct {
	name    string // name of the role
	host    string // machine that runs the process; "" for this machine
	process roleProcess
	gone    chan struct{} // closed when the process has ended and all its output is read

	mu           sync.Mutex
	lastProgress roleProgress
	result       *roleResult // nil until the process has printed its result
	signal       string      // name of the signal that asked the process to end; "" for none
	exit         error       // why the process has ended; set before gone closes

	started bool          // whether a line was sent on ready; used by readLines only
	ready   chan line     // receives one line: the role is ready, or the reason why it cannot start
	answers chan doneLine // answers to commands, in order; closed when the output ends

	unawaited map[string]int // per command, the number of pending answers that ask gave up on; used by ask only

	linesRead atomic.Int64
	// Only the goroutine that runs the trial uses silence and broken.
	silence *idleWatch // detects a hung process by watching linesRead
	broken  error      // why the process is unusable; nil while it is healthy
}

// roleArg is the first command-line argument of a child process.
const roleArg = "role"

// childStartTimeout is how long a role may take to become ready.
const childStartTimeout = 15 * time.Second

// startChild starts a process for the named role and waits until the role is ready. The caller fills in the fields of doc that
// are specific to the role. startChild adds the fields that all roles share.
func (t *trial) startChild(ctx context.Context, name string, doc roleDoc) (*child, *readyLine, error) {
	var err error
	if doc.Settings, err = t.Settings.Marshal(); err != nil {
		return nil, nil, err
	}
	doc.Case, doc.Sizes, doc.Tag, doc.Profile = t.Case, t.Sizes, t.tag, t.profiling
	if name == "broker" && !t.brokerTraced() {
		doc.Sizes.TraceEvery = -1 // trace nothing
	}
	if t.ranks != nil {
		doc.Sharing, doc.ClockAheadNs = t.ranks.rolesOnSameCPUs(name), t.ranks.clockAhead(name)
	}
	process, err := t.startRole(name)
	if err != nil {
		return nil, nil, err
	}
	c := &child{
		name: name, host: t.ranks.remoteHost(name), process: process, gone: make(chan struct{}),
		ready: make(chan line, 1), answers: make(chan doneLine, 8), unawaited: map[string]int{},
	}
	go c.readLines()
	if err := json.NewEncoder(c.process).Encode(doc); err != nil {
		c.kill()
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, childStartTimeout)
	defer cancel()
	select {
	case l := <-c.ready:
		if l.Error != nil {
			c.kill()
			return nil, nil, &cli.UsageError{Err: errors.New(l.Error.Text), Hint: l.Error.Hint}
		}
		return c, l.Ready, nil
	case <-c.gone:
		return nil, nil, fmt.Errorf("the %v ended before it was ready: %w", c, c.exit)
	case <-ctx.Done():
		c.kill()
		return nil, nil, fmt.Errorf("the %v was not ready: %w", c, ctx.Err())
	}
}

// readLines handles the role's lines until its output ends, then waits for the process.
func (c *child) readLines() {
	defer close(c.gone)
	defer close(c.answers)
	br := bufio.NewReaderSize(c.process, 64<<10)
	for {
		text, err := br.ReadBytes('\n')
		if len(bytes.TrimSpace(text)) > 0 {
			var l line
			if jerr := json.Unmarshal(text, &l); jerr != nil {
				c.setExit(fmt.Errorf("the %v printed a line that is not JSON: %w", c, jerr))
			} else {
				c.handle(l)
			}
		}
		if err != nil {
			break
		}
	}
	if err := c.process.Wait(); err != nil {
		c.setExit(err)
	}
	c.setExit(errors.New("exit status 0")) // takes effect only if no other reason was recorded
}

// String names the process in messages.
func (c *child) String() string {
	if c.host != "" {
		return c.name + " process on " + c.host
	}
	return c.name + " process"
}

// setExit records why the process has ended. Only the first call has an effect.
func (c *child) setExit(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exit == nil {
		c.exit = err
	}
}

// handle dispatches one line of the role's output.
func (c *child) handle(l line) {
	c.linesRead.Add(1)
	switch {
	case l.Exit != "":
		c.setExit(errors.New(l.Exit))
	case l.Signal != "":
		c.mu.Lock()
		c.signal = l.Signal
		c.mu.Unlock()
	case l.Error != nil && c.started: // the role failed after it became ready
		c.setExit(errors.New(l.Error.Text))
	case l.Ready != nil || l.Error != nil:
		c.started = true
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

func (c *child) progress() roleProgress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastProgress
}

// say sends a command without waiting for an answer.
func (c *child) say(word string) error {
	if _, err := io.WriteString(c.process, word+"\n"); err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// ask sends a command and waits for the answer. It must not be called concurrently.
func (c *child) ask(ctx context.Context, word string) (doneLine, error) {
	if err := c.say(word); err != nil {
		return doneLine{}, err
	}
	for {
		select {
		case d, ok := <-c.answers:
			switch {
			case !ok:
				return doneLine{}, c.waitForEnd()
			case c.unawaited[d.Word] > 0: // a late answer to an earlier, cancelled call
				c.unawaited[d.Word]--
				continue
			case d.Error != "":
				return d, fmt.Errorf("%v: %s", c, d.Error)
			}
			return d, nil
		case <-ctx.Done():
			name, _, _ := strings.Cut(word, " ")
			c.unawaited[name]++
			return doneLine{}, fmt.Errorf("the %v did not answer %q: %w", c, word, ctx.Err())
		}
	}
}

// waitForEnd waits until the process has ended, and returns the reason as an error.
func (c *child) waitForEnd() error {
	<-c.gone
	return fmt.Errorf("the %v ended: %w", c, c.exit)
}

// mark tells the role that the warm-up is over and that the measurement began at startNs.
func (c *child) mark(ctx context.Context, startNs int64) error {
	_, err := c.ask(ctx, fmt.Sprintf("%s %d", wordMark, startNs))
	return err
}

// stopMargin is the extra time, after its close timeout, that a role has to deliver its result.
const stopMargin = 3 * time.Second

// stop asks the role for its result and waits until the process has ended. The role has until the deadline of ctx to shut down,
// and is killed stopMargin later.
func (c *child) stop(ctx context.Context) (*roleResult, error) {
	timeout := closeTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(0, time.Until(deadline))
	}
	err := c.say(fmt.Sprintf("%s %d", wordStop, timeout.Milliseconds()))
	if err == nil {
		select {
		case <-c.gone:
		case <-time.After(timeout + stopMargin):
			err = fmt.Errorf("the %v did not stop within %v", c, (timeout + stopMargin).Round(time.Second))
		}
	}
	c.kill() // the process has ended now, so c.result needs no lock
	if c.result == nil {
		return nil, errors.Join(err, c.waitForEnd())
	}
	return c.result, err
}

// kill closes the role's input, which makes a healthy role exit. If the process is still running 500 ms later, it is killed.
func (c *child) kill() {
	_ = c.process.Close()
	select {
	case <-c.gone:
		return
	case <-time.After(500 * time.Millisecond):
	}
	c.process.Kill()
	<-c.gone
}

// The remaining methods let a child stand in for any part of the trial. Only publishers support warmup, measure and end. Only a
// broker or a relay supports counters.

func (c *child) warmup(ctx context.Context) (*published, error) {
	d, err := c.ask(ctx, wordWarmup)
	return d.Published, err
}

func (c *child) measure(ctx context.Context) (*published, error) {
	d, err := c.ask(ctx, wordMeasure)
	if ctx.Err() != nil {
		return d.Published, nil // cancellation by the trial is not an error
	}
	return d.Published, err
}

func (c *child) end() { _ = c.say(wordEnd) } // an error means that the role has ended already

func (c *child) counters(ctx context.Context) (*serverCounts, error) {
	d, err := c.ask(ctx, wordCounters)
	return d.Counters, err
}
