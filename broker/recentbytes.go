package broker

import "time"

// recentSlots is the number of time slots in recentBytes. A slot lasts a third of a round trip, so
// three full slots and the current one always cover a whole round trip.
const recentSlots = 4

// recentBytes is a sliding-window count of the bytes written to a QUIC stream during the last
// smoothed round-trip time (RTT). The writer uses it to estimate how much data is still in flight.
// The window can be up to a third longer than the RTT. The RTT is sampled at most once per slot.
type recentBytes struct {
	width   time.Duration    // duration of a slot; 0 until the RTT has been sampled
	start   time.Duration    // start of the current slot
	current int              // index of the current slot
	slots   [recentSlots]int // bytes written per slot, as a circular buffer
	sum     int              // total of slots
}

// below reports whether fewer than limit bytes were written in the last round trip. It first
// advances the window to now.
func (r *recentBytes) below(limit int, now time.Duration, rtt func() time.Duration) bool {
	if r.width == 0 {
		r.measure(rtt)
	}
	if elapsedSlots := (now - r.start) / r.width; elapsedSlots > 0 {
		r.advance(int(min(elapsedSlots, recentSlots)))
		r.start = now
		r.measure(rtt)
	}
	return r.sum < limit
}

// add counts n bytes that were written at the time now.
func (r *recentBytes) add(n int, now time.Duration) {
	if r.width > 0 {
		if elapsedSlots := (now - r.start) / r.width; elapsedSlots > 0 {
			r.advance(int(min(elapsedSlots, recentSlots)))
			r.start = now
		}
	}
	r.slots[r.current] += n
	r.sum += n
}

// advance moves the window forward by n slots, discarding the oldest n.
func (r *recentBytes) advance(n int) {
	for range n {
		r.current = (r.current + 1) % recentSlots
		r.sum -= r.slots[r.current]
		r.slots[r.current] = 0
	}
}

// measure derives the slot duration from the current RTT.
func (r *recentBytes) measure(rtt func() time.Duration) {
	r.width = max(rtt()/(recentSlots-1), time.Microsecond)
}
