package trial

import (
	"context"
	"fmt"
	"io"
	"strings"
)

// This file holds the commands that a trial sends to a child process. With them, a child can stand in
// for the publishers, the subscribers or the broker. A command is one line: a word, and for some words
// a number, as in "mark 123456789". The answer repeats the word.

// warmup makes the publishers publish the warm-up, and waits until they have finished.
func (c *child) warmup(ctx context.Context) (*published, error) {
	answer, err := c.ask(ctx, wordWarmup)
	return answer.Published, err
}

// mark tells the role that the warm-up is over and that the measurement began at startNs.
func (c *child) mark(ctx context.Context, startNs int64) error {
	_, err := c.ask(ctx, fmt.Sprintf("%s %d", wordMark, startNs))
	return err
}

// measure makes the publishers publish the messages to measure, and waits until they have finished.
func (c *child) measure(ctx context.Context) (*published, error) {
	answer, err := c.ask(ctx, wordMeasure)
	if ctx.Err() != nil {
		return answer.Published, nil // cancellation by the trial is not an error
	}
	return answer.Published, err
}

// end makes the publishers finish the current phase early.
func (c *child) end() {
	_ = c.say(wordEnd) // an error means that the role has ended already
}

// counters returns the message counts of a broker or a relay.
func (c *child) counters(ctx context.Context) (*serverCounts, error) {
	answer, err := c.ask(ctx, wordCounters)
	return answer.Counters, err
}

// say sends a command without waiting for an answer.
func (c *child) say(command string) error {
	if _, err := io.WriteString(c.process, command+"\n"); err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// ask sends a command and waits for the answer. It must not be called concurrently.
//
// If ctx ends the wait, the answer may still arrive. ask counts such answers in c.unawaited, so that a
// later call does not mistake one for its own.
func (c *child) ask(ctx context.Context, command string) (doneLine, error) {
	if err := c.say(command); err != nil {
		return doneLine{}, err
	}
	for {
		select {
		case answer, ok := <-c.answers:
			if !ok {
				return doneLine{}, c.waitForEnd()
			}
			if c.unawaited[answer.Word] > 0 {
				c.unawaited[answer.Word]--
				continue
			}
			if answer.Error != "" {
				return answer, fmt.Errorf("%v: %s", c, answer.Error)
			}
			return answer, nil
		case <-ctx.Done():
			word, _, _ := strings.Cut(command, " ")
			c.unawaited[word]++
			return doneLine{}, fmt.Errorf("the %v did not answer %q: %w", c, command, ctx.Err())
		}
	}
}
