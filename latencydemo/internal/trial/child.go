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

// child is another process of the trial, as the process that runs the trial sees it. It plays one role, such as the broker or
// the publishers. It gets commands, which are called words, and answers with lines of JSON.
type child struct {
	name    string // of the role
	host    string // the machine that it runs on; "" for this one
	process roleProcess
	gone    chan struct{} // closed when the process has ended and its output is read

	mu           sync.Mutex
	lastProgress roleProgress
	result       *roleResult
	signal       string // the signal that asked the process to end; "" for none
	exit         error  // why the process has ended; set before gone closes

	started bool          // whether ready has got its line; used by readLines only
	ready   chan line     // gets one line: that the role is ready, or why it cannot start
	answers chan doneLine // to words, in order; closed when the output ends

	unawaited map[string]int // answers still to come for which ask no longer waits, by word; used by ask only

	linesRead atomic.Int64
	// Only the goroutine that runs the trial uses silence and broken.
	silence *idleWatch // notices that linesRead stands still
	broken  error      // why the process can no longer do its part; nil while it can
}

// roleArg is the first argument with which this program plays a role.
const roleArg = "role"

// childStart bounds how long a role may take to become ready.
const childStart = 15 * time.Second

// startChild starts a process for a role and waits until it is ready. doc has what only this role needs to know.
// startChild adds what all roles share.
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
	ctx, cancel := context.WithTimeout(ctx, childStart)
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
	c.setExit(errors.New("exit status 0")) // if nothing else has told why it ended
}

// String names the process in messages.
func (c *child) String() string {
	if c.host != "" {
		return c.name + " process on " + c.host
	}
	return c.name + " process"
}

// setExit notes why the process has ended. The first reason counts.
func (c *child) setExit(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exit == nil {
		c.exit = err
	}
}

func (c *child) handle(l line) {
	c.linesRead.Add(1)
	switch {
	case l.Exit != "":
		c.setExit(errors.New(l.Exit))
	case l.Signal != "":
		c.mu.Lock()
		c.signal = l.Signal
		c.mu.Unlock()
	case l.Error != nil && c.started: // the role was ready, but cannot go on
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

// say sends a word without waiting for an answer.
func (c *child) say(word string) error {
	if _, err := io.WriteString(c.process, word+"\n"); err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// ask sends a word and waits for the answer. Only one goroutine at a time may call it.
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
			case c.unawaited[d.Word] > 0: // the answer to an earlier call that gave up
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

// waitForEnd waits until the process has ended, and returns why.
func (c *child) waitForEnd() error {
	<-c.gone
	return fmt.Errorf("the %v ended: %w", c, c.exit)
}

// mark tells the role that the warm-up is over at this time, and the measurement begins.
func (c *child) mark(ctx context.Context, at int64) error {
	_, err := c.ask(ctx, fmt.Sprintf("%s %d", wordMark, at))
	return err
}

// stopMargin is how long a role may take to hand over its result after its time for closing has ended.
const stopMargin = 3 * time.Second

// stop asks the role for its result and waits until the process is gone. The role may close for as long as ctx allows. It
// is killed stopMargin later.
func (c *child) stop(ctx context.Context) (*roleResult, error) {
	patience := closeTimeout
	if deadline, ok := ctx.Deadline(); ok {
		patience = max(0, time.Until(deadline))
	}
	err := c.say(fmt.Sprintf("%s %d", wordStop, patience.Milliseconds()))
	if err == nil {
		select {
		case <-c.gone:
		case <-time.After(patience + stopMargin):
			err = fmt.Errorf("the %v did not stop within %v", c, (patience + stopMargin).Round(time.Second))
		}
	}
	c.kill() // result needs no lock after that
	if c.result == nil {
		return nil, errors.Join(err, c.waitForEnd())
	}
	return c.result, err
}

// kill closes the role's input, which ends a healthy role. It kills the process if that still runs 500 ms later.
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

// A child can stand for any side. Only publishers answer warmup, measure and end. Only a broker or a relay answers counters.

func (c *child) warmup(ctx context.Context) (*published, error) {
	d, err := c.ask(ctx, wordWarmup)
	return d.Published, err
}

func (c *child) measure(ctx context.Context) (*published, error) {
	d, err := c.ask(ctx, wordMeasure)
	if ctx.Err() != nil {
		return d.Published, nil // the trial itself has cut it short
	}
	return d.Published, err
}

func (c *child) end() { _ = c.say(wordEnd) } // an error means that the role has ended already

func (c *child) counters(ctx context.Context) (*serverCounts, error) {
	d, err := c.ask(ctx, wordCounters)
	return d.Counters, err
}
