package child

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/role"
)

// This file holds the commands that a trial sends to a child process. With them, a child can stand in
// for the publishers, the subscribers or the broker. A command is one line: a word, and for some words
// a number, as in "mark 123456789". The answer repeats the word.

// Warmup makes the publishers publish the warm-up, and waits until they have finished.
func (c *Handle) Warmup(ctx context.Context) (*role.Published, error) {
	answer, err := c.Ask(ctx, role.WordWarmup)
	return answer.Published, err
}

// Mark tells the role that the warm-up is over and that the measurement began at startNs.
func (c *Handle) Mark(ctx context.Context, startNs int64) error {
	_, err := c.Ask(ctx, fmt.Sprintf("%s %d", role.WordMark, startNs))
	return err
}

// Measure makes the publishers publish the messages to measure, and waits until they have finished.
func (c *Handle) Measure(ctx context.Context) (*role.Published, error) {
	answer, err := c.Ask(ctx, role.WordMeasure)
	if ctx.Err() != nil {
		return answer.Published, nil // cancellation by the trial is not an error
	}
	return answer.Published, err
}

// End makes the publishers finish the current phase early.
func (c *Handle) End() {
	_ = c.say(role.WordEnd) // an error means that the role has ended already
}

// Enter tells the publishers or the subscribers that a phase of a backlog begins.
func (c *Handle) Enter(phase role.BacklogPhase) {
	_ = c.say(fmt.Sprintf("%s %d", role.WordBacklog, phase)) // an error means that the role has ended already
}

// FaultPassed implements role.ClientSide.
func (c *Handle) FaultPassed() {
	_ = c.say(role.WordFaultPassed) // an error means that the role has ended already
}

// Doubt implements role.ClientSide.
func (c *Handle) Doubt(doubts bool) {
	_ = c.say(role.WordDoubt + phrase.Either(doubts, " 1", " 0")) // an error means that the role has ended already
}

// Counters returns the message counts of a broker or a relay.
func (c *Handle) Counters(ctx context.Context) (*role.ServerCounts, error) {
	answer, err := c.Ask(ctx, role.WordCounters)
	return answer.Counters, err
}

// Windows implements role.WindowSource for a broker or a relay.
func (c *Handle) Windows(ctx context.Context) ([]role.Window, error) {
	answer, err := c.Ask(ctx, role.WordWindows)
	return answer.Windows, err
}

// Restart implements role.Restarter for the role that runs a third-party server.
func (c *Handle) Restart(ctx context.Context, down time.Duration) error {
	_, err := c.Ask(ctx, fmt.Sprintf("%s %d", role.WordRestart, down))
	return err
}

// say sends a command without waiting for an answer.
func (c *Handle) say(command string) error {
	if _, err := io.WriteString(c.process, command+"\n"); err != nil {
		return c.whyUnwritable(err)
	}
	return nil
}

// whyUnwritable explains an error of writing to the process. A write can notice the end of the process before readLines does,
// which alone learns why it ended.
func (c *Handle) whyUnwritable(err error) error {
	select {
	case <-c.gone:
		return c.waitForEnd()
	case <-time.After(childKillDelay):
		return fmt.Errorf("the %v ended, or closed its input: %w", c, err)
	}
}

// Ask sends a command and waits for the answer. It must not be called concurrently.
//
// If ctx ends the wait, the answer may still arrive. ask counts such answers in c.unawaited, so that a
// later call does not mistake one for its own.
func (c *Handle) Ask(ctx context.Context, command string) (role.DoneLine, error) {
	if err := c.say(command); err != nil {
		return role.DoneLine{}, err
	}
	for {
		select {
		case answer, ok := <-c.answers:
			if !ok {
				return role.DoneLine{}, c.waitForEnd()
			}
			if c.unawaited[answer.Word] > 0 {
				c.unawaited[answer.Word]--
				continue
			}
			if answer.Error != "" {
				return answer, answer.Code.Errorf("%v: %s", c, answer.Error)
			}
			return answer, nil
		case <-ctx.Done():
			word, _, _ := strings.Cut(command, " ")
			c.unawaited[word]++
			return role.DoneLine{}, fmt.Errorf("the %v did not answer %q: %w", c, command, ctx.Err())
		}
	}
}
