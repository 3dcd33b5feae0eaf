package workload

import (
	"errors"
	"math"
	"time"
)

// Ramp is the doubling time of an exponentially growing publish rate. With a Ramp of 1s, a rate of
// 1000 messages/s becomes 2000 after one second and 4000 after two. 0 means a constant rate.
//
// Publishers follow this schedule whether or not the system keeps up, so a run of a few seconds
// finds the highest rate that the system can sustain.
type Ramp time.Duration

// Case.Resolve checks these limits.
const (
	minRamp = 100 * time.Millisecond
	maxRamp = time.Minute
)

// String returns the doubling time, or "" for a constant rate.
func (r Ramp) String() string {
	if r == 0 {
		return ""
	}
	return shortDuration(time.Duration(r))
}

// Set parses a positive duration.
func (r *Ramp) Set(s string) error {
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 {
		return errors.New("want the time in which the rate doubles, such as 1s")
	}
	*r = Ramp(d)
	return nil
}

// Type returns the format, for the flag's help.
func (r Ramp) Type() string { return "duration" }

func (r Ramp) MarshalText() ([]byte, error)     { return []byte(r.String()), nil }
func (r *Ramp) UnmarshalText(text []byte) error { return r.Set(string(text)) }

// RateAt returns the target rate of all publishers together, in messages/s, at the given time after
// the start.
func (c Case) RateAt(elapsed time.Duration) float64 {
	if c.Ramp == 0 {
		return c.Rate
	}
	doublings := float64(elapsed) / float64(c.Ramp)
	return c.Rate * math.Exp2(doublings)
}

// Due returns the time after the start by which all publishers together should have sent the given
// number of messages.
func (c Case) Due(messages int64) time.Duration {
	steadyNanos := float64(messages) / c.Rate * float64(time.Second)
	return time.Duration(c.Ramp.dueTime(steadyNanos))
}

// dueTime converts a message's send time at a constant rate into its send time under the ramp. Both
// times are in nanoseconds since the start. With a Ramp of 1s, a message due at 10 s moves to 2.99 s.
//
// At time t, the rate is 2^(t/r) times the initial rate. Integrating this shows that by time t, the
// ramp has sent as many messages as the constant rate has sent by
//
//	steadyNanos = (2^(t/r) - 1) * r / ln 2
//
// dueTime solves this equation for t.
func (r Ramp) dueTime(steadyNanos float64) float64 {
	if r == 0 {
		return steadyNanos
	}
	doublingNanos := float64(r)
	growth := 1 + steadyNanos*math.Ln2/doublingNanos // 2^(t/r)
	return doublingNanos * math.Log2(growth)
}
