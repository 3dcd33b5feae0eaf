package trial

import (
	"context"
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure/clock"
)

// Canary is a deliberate slowdown of known size. It tests the comparison of two builds: a comparison
// that misses a canary would also miss a real regression. The zero value slows nothing.
//
// Delay and Pause are for cases that measure latency. They differ in which side of the message's
// timestamp the publisher waits on:
//
//	Pause -> take the timestamp -> Delay -> publish
//
// Rate is for cases that measure throughput, whose publishers are blocked by the system anyway.
type Canary struct {
	// Delay makes the measured latency grow by at least this much.
	Delay time.Duration `json:"delay_ns"`
	// Pause is for the baseline that a delayed trial is compared with. Waiting keeps a processor busy,
	// which can slow the subscriber. If both trials wait, they differ only in the effect of Delay.
	Pause time.Duration `json:"pause_ns"`
	// Rate is the maximum number of messages per second over all publishers; 0 = no limit.
	Rate float64 `json:"rate"`
}

// check returns an error if a value is out of range or does not apply to the benchmark case.
func (c Canary) check(benchmark *workload.Case) error {
	const hint = "use matrix ab --canary, which chooses the flag that fits the case"
	switch {
	case c.Delay < 0 || c.Delay > time.Second:
		return cli.Usagef(hint, "--canary-delay %v: want more than 0 and at most 1s", c.Delay)
	case c.Pause < 0 || c.Pause > time.Second:
		return cli.Usagef(hint, "--canary-pause %v: want more than 0 and at most 1s", c.Pause)
	case c.Rate < 0 || !optional.Finite(c.Rate):
		return cli.Usagef(hint, "--canary-rate %v: want messages per second, more than 0", c.Rate)
	case c.Delay+c.Pause > 0 && benchmark.MeasuresRate():
		return cli.Usagef(hint, "--canary-delay and --canary-pause cannot slow a throughput case: use --canary-rate")
	case c.Rate > 0 && !benchmark.MeasuresRate():
		return cli.Usagef(hint, "--canary-rate cannot slow a latency case: use --canary-delay")
	}
	return nil
}

// warning describes the canary for the trial's list of warnings. It returns "" if there is no canary.
func (c Canary) warning() string {
	switch {
	case c.Delay > 0:
		return fmt.Sprintf("canary: every publish was delayed by %v on purpose", c.Delay)
	case c.Pause > 0:
		return fmt.Sprintf("canary: the publishers waited %v before each publish, like those of a trial that is slowed",
			c.Pause)
	case c.Rate > 0:
		return fmt.Sprintf("canary: the publishers were limited to %.1f messages/s on purpose", c.Rate)
	}
	return ""
}

// brake applies a Canary to one publisher. All times are in ns.
type brake struct {
	delay    int64 // Canary.Delay
	pause    int64 // Canary.Pause
	interval int64 // time between two messages; 0 = no rate limit
	next     int64 // earliest time of the next batch; used only with a rate limit
}

func (g *generator) newBrake() brake {
	b := brake{delay: int64(g.canary.Delay), pause: int64(g.canary.Pause)}
	if g.canary.Rate > 0 {
		// The publishers share the rate equally: at 4000 messages/s, each of 2 sends one every 500 us.
		intervalSeconds := float64(g.plan.AllPublishers()) / g.canary.Rate
		b.interval = int64(intervalSeconds * float64(time.Second))
		b.next = g.clock.Now()
	}
	return b
}

// waitForRate waits until the rate limit allows the next batch, which has the given number of messages. It returns false if ctx
// ended the wait.
func (b *brake) waitForRate(ctx context.Context, g *generator, messages int) bool {
	if b.interval == 0 {
		return true
	}
	if !g.sleepUntil(ctx, b.next) {
		return false
	}
	// The publisher catches up after a late timer, but not after a longer stall.
	const maxTimerDelay = int64(5 * time.Millisecond)
	batchStart := max(b.next, g.clock.Now()-maxTimerDelay)
	b.next = batchStart + int64(messages)*b.interval
	return true
}

// delayAfter waits until Delay has passed since the timestamp of the message.
func (b *brake) delayAfter(g *generator, timestamp int64) {
	if b.delay > 0 {
		spinUntil(g.clock, timestamp+b.delay)
	}
}

// pauseBefore waits for Pause, before the timestamp is taken.
func (b *brake) pauseBefore(g *generator) {
	if b.pause > 0 {
		spinUntil(g.clock, g.clock.Now()+b.pause)
	}
}

// spinUntil busy-waits until clock reaches deadline. A timer would not be precise enough.
func spinUntil(clock *clock.Clock, deadline int64) {
	for clock.Now() < deadline {
	}
}
