// Package lag tells a reader that is slower than its stream from one that has paused, or has met a burst.
package lag

import "time"

const (
	// SampleEvery is the least time between two samples of a Trend.
	SampleEvery = 500 * time.Millisecond

	// A pause or a burst makes one peak, however long it is. A reader is too slow after leastPeaks if its backlog has doubled, and
	// otherwise only patience after the first: a long replay has much to lose, and its messages are old anyway.
	leastPeaks = 3
	patience   = 3500 * time.Millisecond
)

// A Trend follows the backlog of one reader. The zero value has seen nothing.
type Trend struct {
	read        uint64        // at the last call
	sampledAt   time.Duration // the time of the last sample
	begun       bool
	low, peak   uint64 // the lowest backlog, and the highest sample since
	peaks       int    // how often peak has risen
	firstPeakAt time.Duration
}

// TooSlow reports whether the reader keeps falling behind although it reads. Call it whenever messages arrive, with the number
// of all messages before those, and how many of them the reader has taken. now may count from any fixed moment.
func (t *Trend) TooSlow(now time.Duration, arrived, read uint64) bool {
	backlog, reads := arrived-min(read, arrived), read != t.read
	t.read = read
	switch {
	case !t.begun || backlog <= t.low:
		*t = Trend{read: read, sampledAt: now, begun: true, low: backlog, peak: backlog}
	case reads && now-t.sampledAt >= SampleEvery:
		t.sampledAt = now
		if backlog > t.peak {
			t.peak = backlog
			if t.peaks++; t.peaks == 1 {
				t.firstPeakAt = now
			}
			return t.peaks >= leastPeaks && (backlog >= 2*t.low || now-t.firstPeakAt >= patience)
		}
	}
	return false
}
