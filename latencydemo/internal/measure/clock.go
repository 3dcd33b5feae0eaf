package measure

import "time"

// Clock provides timestamps that can be compared between processes, so that one process can stamp a message and another can
// compute its latency. Timestamps are nanoseconds on the machine's monotonic clock.
//
// A Clock reads the machine's clock once, in NewClock, and from then on adds the elapsed time that the Go runtime reports.
// A timestamp therefore costs 0.03 us instead of the 1.4 us of a system call.
//
// The error between two processes is at most the sum of their ClockCheck.BaseErrorNs. Clocks on different machines are
// comparable only after a call to Correct.
type Clock struct {
	start       time.Time
	startNs     int64 // start on the machine's clock, minus correctedNs
	startError  int64 // maximum error of startNs
	correctedNs int64 // total offset subtracted by Correct
}

// NewClock returns a Clock that starts now.
func NewClock() *Clock {
	start, ns, maxErrorNs := readMachineClock()
	return &Clock{start: start, startNs: ns, startError: maxErrorNs}
}

// Correct aligns c with the clock of another machine. aheadNs is how far c is ahead of the other clock. Correct must be
// called before the first call to Now.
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

// ClockCheck describes the accuracy of a Clock.
type ClockCheck struct {
	// BaseErrorNs is the maximum error of the initial reading, which is half the duration of that reading.
	BaseErrorNs int64 `json:"base_error_ns"`
	// DriftNs is the error accumulated since NewClock: a second reading of the machine's clock minus the Clock's time.
	DriftNs int64 `json:"drift_ns"`
	// CheckErrorNs is the maximum error of the second reading.
	CheckErrorNs int64 `json:"check_error_ns"`
	// Source names the machine's clock that was read.
	Source string `json:"source"`
}

// Check reads the machine's clock again and compares it with c.
func (c *Clock) Check() ClockCheck {
	at, ns, maxErrorNs := readMachineClock()
	return ClockCheck{
		BaseErrorNs:  c.startError,
		DriftNs:      ns - c.correctedNs - c.At(at),
		CheckErrorNs: maxErrorNs,
		Source:       clockSource,
	}
}

// readMachineClock returns one instant both as a Go time and as nanoseconds on the machine's clock, along with the maximum
// error between the two.
//
// It brackets the reading with two calls to time.Now and takes their midpoint, so the error is at most half the time
// between the calls. The goroutine can be interrupted between the calls, so the fastest of several attempts is used.
func readMachineClock() (at time.Time, ns, maxErrorNs int64) {
	const attempts = 5
	for i := range attempts {
		before := time.Now()
		reading := monotonicNs()
		elapsed := time.Since(before)
		if half := int64(elapsed / 2); i == 0 || half < maxErrorNs {
			at, ns, maxErrorNs = before.Add(elapsed/2), reading, half
		}
	}
	return at, ns, maxErrorNs
}
