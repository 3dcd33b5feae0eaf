// Package clock provides timestamps that the processes of a trial can compare, at the cost of reading Go's own clock.
package clock

import "time"

// Clock provides timestamps that can be compared between processes, so that one process can stamp a
// message and another can compute its latency. Timestamps are nanoseconds on the machine's
// monotonic clock.
//
// A Clock reads the machine's clock once, in New, and from then on adds the elapsed time that
// the Go runtime reports. A timestamp therefore costs 0.03 us instead of the 1.4 us of a system
// call.
//
// The error between two processes is at most the sum of their Check.BaseErrorNs. Clocks on
// different machines are comparable only after a call to Correct.
type Clock struct {
	start        time.Time
	startNs      int64 // start on the machine's clock, minus correctedNs
	startErrorNs int64 // maximum error of startNs
	correctedNs  int64 // total offset subtracted by Correct
}

// New returns a Clock that starts now.
func New() *Clock {
	reading := readMachineClock()
	return &Clock{start: reading.at, startNs: reading.ns, startErrorNs: reading.maxErrorNs}
}

// Correct aligns c with the clock of another machine. aheadNs is how far c is ahead of the other
// clock. Correct must be called before the first call to Now.
func (c *Clock) Correct(aheadNs int64) {
	c.startNs -= aheadNs
	c.correctedNs += aheadNs
}

// Now returns the current time in nanoseconds on the machine's monotonic clock. It is safe for concurrent use.
func (c *Clock) Now() int64 {
	return c.startNs + int64(time.Since(c.start))
}

// At converts t to a timestamp of this clock. t must carry a monotonic reading, as the result of time.Now does.
func (c *Clock) At(t time.Time) int64 {
	return c.startNs + int64(t.Sub(c.start))
}

// Check describes the accuracy of a Clock.
type Check struct {
	// BaseErrorNs is the maximum error of the initial reading, which is half the duration of that reading.
	BaseErrorNs int64 `json:"base_error_ns"`
	// DriftNs is the error accumulated since New: a second reading of the machine's clock minus the Clock's time.
	DriftNs int64 `json:"drift_ns"`
	// CheckErrorNs is the maximum error of the second reading.
	CheckErrorNs int64 `json:"check_error_ns"`
	// Source names the machine's clock that was read.
	Source string `json:"source"`
}

// Check reads the machine's clock again and compares it with c.
func (c *Clock) Check() Check {
	reading := readMachineClock()
	actualNs := reading.ns - c.correctedNs // an offset applied by Correct is not drift
	return Check{
		BaseErrorNs:  c.startErrorNs,
		DriftNs:      actualNs - c.At(reading.at),
		CheckErrorNs: reading.maxErrorNs,
		Source:       clockSource,
	}
}

// clockReading is one instant, both as a Go time and as nanoseconds on the machine's clock.
type clockReading struct {
	at         time.Time
	ns         int64
	maxErrorNs int64 // how far apart at and ns can really be
}

// readMachineClock returns the most accurate of several readings, because the goroutine can be
// interrupted during any one of them.
func readMachineClock() clockReading {
	const attempts = 5
	best := readMachineClockOnce()
	for range attempts - 1 {
		if reading := readMachineClockOnce(); reading.maxErrorNs < best.maxErrorNs {
			best = reading
		}
	}
	return best
}

// readMachineClockOnce reads the machine's clock between two readings of Go's clock and takes their
// midpoint, so the error is at most half the time between the two.
func readMachineClockOnce() clockReading {
	before := time.Now()
	ns := monotonicNs()
	half := time.Since(before) / 2
	return clockReading{at: before.Add(half), ns: ns, maxErrorNs: int64(half)}
}
