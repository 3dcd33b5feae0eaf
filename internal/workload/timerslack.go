package workload

import (
	"fmt"
	"time"
)

// TimerSlack is the time by which Linux may delay waking a sleeping thread. It applies to every
// process of a benchmark. 0 means auto; see Case.EffectiveTimerSlack.
//
// It matters because in a busy process, the Go runtime's monitor thread sleeps for 20 us at a time.
// The slack decides how often that thread really wakes. See docs/performance.md.
type TimerSlack time.Duration

const (
	// KernelTimerSlack is the Linux default. The monitor thread wakes about every 80 us.
	KernelTimerSlack = 50 * time.Microsecond

	// longTimerSlack saves CPU time, because the monitor thread wakes only every 2 ms.
	longTimerSlack = 2 * time.Millisecond

	maxTimerSlack = 100 * time.Millisecond
)

// EffectiveTimerSlack returns the timer slack of a resolved case. Auto means longTimerSlack, except
// when publishers send single messages and wait for each ack.
func (c Case) EffectiveTimerSlack() time.Duration {
	if c.TimerSlack != 0 {
		return time.Duration(c.TimerSlack)
	}
	waitsForEachMessage := c.Load == LoadClosed && !c.MeasuresThroughput()
	if waitsForEachMessage {
		// The processors would go idle during every message, and waking them adds latency. The
		// frequent wake-ups of the monitor thread happen to keep them awake.
		return KernelTimerSlack
	}
	return longTimerSlack
}

// String returns the text that Set can parse.
func (t TimerSlack) String() string {
	if t == 0 {
		return "auto"
	}
	return shortDuration(time.Duration(t))
}

// Set parses "auto" or a duration.
func (t *TimerSlack) Set(s string) error {
	if s == "auto" {
		*t = 0
		return nil
	}
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 || d > maxTimerSlack {
		return fmt.Errorf("%q: want auto, or more than 0 and at most %v", s, maxTimerSlack)
	}
	*t = TimerSlack(d)
	return nil
}

// Type returns the format, for the flag's help.
func (t TimerSlack) Type() string { return "auto|DURATION" }

func (t TimerSlack) MarshalText() ([]byte, error)     { return []byte(t.String()), nil }
func (t *TimerSlack) UnmarshalText(text []byte) error { return t.Set(string(text)) }
