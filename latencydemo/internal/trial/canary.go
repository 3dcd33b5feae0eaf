package trial

import (
	"context"
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// Canary slows a trial on purpose, by a known amount. It tests the checks that compare two builds: a check that misses a
// canary would miss a real slowdown too. The zero value slows nothing.
type Canary struct {
	// Delay is a wait in every publish, after its timestamp is taken. So the measured latency grows by at least Delay. It
	// is for latency cases only: when publishers send as fast as they can, they wait for the system anyway.
	Delay time.Duration `json:"delay_ns"`
	// Pause is the same wait, but before the timestamp. It is for the normal trial that a slowed one is compared with. A wait
	// keeps a processor busy, which can delay the subscriber too. If both trials wait, only the effect of Delay is different.
	Pause time.Duration `json:"pause_ns"`
	// Rate limits all publishers together, in messages per second; 0 = no limit. It is for throughput cases only.
	Rate float64 `json:"rate"`
}

// check returns an error if the canary does not fit the case.
func (y Canary) check(c *workload.Case) error {
	const hint = "use matrix ab --canary, which chooses the flag that fits the case"
	switch {
	case y.Delay < 0 || y.Delay > time.Second:
		return cli.Usagef(hint, "--canary-delay %v: want more than 0 and at most 1s", y.Delay)
	case y.Pause < 0 || y.Pause > time.Second:
		return cli.Usagef(hint, "--canary-pause %v: want more than 0 and at most 1s", y.Pause)
	case y.Rate < 0 || !optional.Finite(y.Rate):
		return cli.Usagef(hint, "--canary-rate %v: want messages per second, more than 0", y.Rate)
	case y.Delay+y.Pause > 0 && c.MeasuresRate():
		return cli.Usagef(hint, "--canary-delay and --canary-pause cannot slow a throughput case: use --canary-rate")
	case y.Rate > 0 && !c.MeasuresRate():
		return cli.Usagef(hint, "--canary-rate cannot slow a latency case: use --canary-delay")
	}
	return nil
}

// warning returns the text for the record's warnings, "" without a canary.
func (y Canary) warning() string {
	switch {
	case y.Delay > 0:
		return fmt.Sprintf("canary: every publish was delayed by %v on purpose", y.Delay)
	case y.Pause > 0:
		return fmt.Sprintf("canary: the publishers waited %v before each publish, like those of a trial that is slowed", y.Pause)
	case y.Rate > 0:
		return fmt.Sprintf("canary: the publishers were limited to %.1f messages/s on purpose", y.Rate)
	}
	return ""
}

// brake applies a canary to the publisher that a generator plays. All times are in ns.
type brake struct {
	delay    int64
	pause    int64
	interval int64 // between messages; 0 = no limit
	next     int64 // earliest time of the next batch, if there is a limit
}

func (g *generator) newBrake() brake {
	b := brake{delay: int64(g.canary.Delay), pause: int64(g.canary.Pause)}
	if g.canary.Rate > 0 {
		b.interval = int64(float64(g.plan.Publishers) / g.canary.Rate * 1e9)
		b.next = g.clock.Now()
	}
	return b
}

// waitForRate waits until the rate allows this many more messages. It returns false if ctx ended the wait.
func (b *brake) waitForRate(ctx context.Context, g *generator, messages int) bool {
	if b.interval == 0 {
		return true
	}
	if !g.sleepUntil(ctx, b.next) {
		return false
	}
	// The generator catches up on the lateness of its timer, but not on a longer stall.
	const maxTimerDelay = int64(5 * time.Millisecond)
	b.next = max(b.next, g.clock.Now()-maxTimerDelay) + int64(messages)*b.interval
	return true
}

// delayAfter waits until Delay has passed since the timestamp of the message.
func (b *brake) delayAfter(g *generator, timestamp int64) { spin(g.clock, timestamp, b.delay) }

// pauseBefore waits for Pause, before the timestamp is taken.
func (b *brake) pauseBefore(g *generator) {
	if b.pause > 0 {
		spin(g.clock, g.clock.Now(), b.pause)
	}
}

// spin returns when wait has passed since from. It keeps the processor busy, because a timer is not exact enough.
func spin(clock *measure.Clock, from, wait int64) {
	for wait > 0 && clock.Now() < from+wait {
	}
}
