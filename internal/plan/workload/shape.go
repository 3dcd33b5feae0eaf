package workload

import (
	"math"
	"time"
)

// Shape says when the messages of a load are due: at an even rate, on a ramp, or in steps. Rates are in messages/s over all
// publishers, and times count from the start of the measurement.
type Shape interface {
	RateAt(elapsed time.Duration) float64
	Range() (lowest, peak float64)                 // of the rate; a ramp has no planned end, and gives its first rate for both
	Cycle() time.Duration                          // after which the changes of the rate repeat; 0 if none do
	LongestTimeFor(messages float64) time.Duration // within which so many further messages are due, wherever it begins
	offeredBy(elapsed time.Duration) float64       // the messages that are due until then
	dueTime(before float64) time.Duration          // the inverse of offeredBy
}

// Shape returns the shape of the load. A load without a schedule has the even rate 0.
func (c Case) Shape() Shape {
	switch {
	case c.Uneven():
		return c.RateProfile
	case c.Ramp > 0:
		return risingRate{evenRate(c.Rate), time.Duration(c.Ramp).Seconds() / math.Ln2}
	}
	return evenRate(c.Rate)
}

// AtEvenRate returns c with an even rate in place of its shape.
func (c Case) AtEvenRate(rate float64) Case {
	c.Rate, c.Ramp, c.RateProfile = rate, 0, nil
	return c
}

// Scaled returns c with each rate of its shape multiplied by factor.
func (c Case) Scaled(factor float64) Case {
	c.Rate, c.RateProfile = c.Rate*factor, c.RateProfile.Scaled(factor)
	return c
}

// FixedRate reports whether the load has a schedule that the system is meant to keep. A ramp is meant to outrun it.
func (c Case) FixedRate() bool { return c.Load == LoadOpen && c.Ramp == 0 }

// RateAt returns the target rate of all publishers together, in messages/s, at the given time after the start.
func (c Case) RateAt(elapsed time.Duration) float64 { return c.Shape().RateAt(elapsed) }

// PeakRate returns the rate of the highest step of a profile, and otherwise Rate.
func (c Case) PeakRate() float64 { return max(c.Shape().Range()) }

// LowestRate returns the rate of the lowest step of a profile, and otherwise Rate.
func (c Case) LowestRate() float64 { return min(c.Shape().Range()) }

// Due returns when the message is due that has so many before it. With a profile, that is after any steps of rate 0.
func (c Case) Due(messages int64) time.Duration { return c.Shape().dueTime(float64(messages)) }

// OfferedBetween returns how many messages are due between two times. None is due before the start, or without a rate.
func (c Case) OfferedBetween(from, to time.Duration) float64 {
	return c.Shape().offeredBy(max(0, from, to)) - c.Shape().offeredBy(max(0, from))
}

// never is the latest due time. Sums of a few such times do not overflow.
const never = math.MaxInt64 / 4

func dueAfter(seconds float64) time.Duration {
	return time.Duration(math.Round(min(seconds*1e9, never)))
}

type evenRate float64

func (r evenRate) RateAt(time.Duration) float64                  { return float64(r) }
func (r evenRate) Range() (lowest, peak float64)                 { return float64(r), float64(r) }
func (r evenRate) Cycle() time.Duration                          { return 0 }
func (r evenRate) LongestTimeFor(messages float64) time.Duration { return r.dueTime(messages) }
func (r evenRate) offeredBy(t time.Duration) float64             { return float64(r) * t.Seconds() }
func (r evenRate) dueTime(before float64) time.Duration          { return dueAfter(before / float64(r)) }

// risingRate is the rate of a ramp: evenRate * e^(t/tau). Its integral is tau times the rise of the rate.
type risingRate struct {
	evenRate         // at the start
	tau      float64 // seconds
}

func (r risingRate) RateAt(t time.Duration) float64 {
	return float64(r.evenRate) * math.Exp(t.Seconds()/r.tau)
}
func (r risingRate) offeredBy(t time.Duration) float64 { return r.tau * (r.RateAt(t) - r.RateAt(0)) }
func (r risingRate) dueTime(before float64) time.Duration {
	return dueAfter(r.tau * math.Log1p(before/float64(r.evenRate)/r.tau))
}
