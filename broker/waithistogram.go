package broker

import "time"

// WaitHistogram is a histogram of waiting times, with one bucket per power of ten from 10 us to
// 10 s. The zero value is an empty histogram.
type WaitHistogram struct {
	// Counts[i] is the number of waits longer than the previous bound and no longer than
	// WaitBounds()[i]. The last bucket counts the waits that exceed every bound.
	Counts [len(waitBounds) + 1]uint64 `json:"counts"`
	// SumNs is the total duration of all waits.
	SumNs int64 `json:"sum_ns"`
}

var waitBounds = [...]time.Duration{
	10 * time.Microsecond,
	100 * time.Microsecond,
	time.Millisecond,
	10 * time.Millisecond,
	100 * time.Millisecond,
	time.Second,
	10 * time.Second,
}

// WaitBounds returns the upper bounds of a WaitHistogram, in ascending order. The caller must not
// change the slice.
func WaitBounds() []time.Duration { return waitBounds[:] }

// add counts one wait of duration d.
func (h *WaitHistogram) add(d time.Duration) {
	i := 0
	for i < len(waitBounds) && d > waitBounds[i] {
		i++
	}
	h.Counts[i]++
	h.SumNs += int64(d)
}

// merge adds the waits of other to h.
func (h *WaitHistogram) merge(other *WaitHistogram) {
	for i, n := range other.Counts {
		h.Counts[i] += n
	}
	h.SumNs += other.SumNs
}

// Total returns the number of waits.
func (h *WaitHistogram) Total() uint64 {
	n := uint64(0)
	for _, c := range h.Counts {
		n += c
	}
	return n
}
