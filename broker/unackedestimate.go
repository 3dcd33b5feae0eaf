package broker

import "time"

// recentSlots is the number of time slots in recentBytes. A slot lasts a third of a round trip, so
// three full slots and the current one always cover a whole round trip.
const recentSlots = 4

// recentBytes is a sliding-window count of the bytes written to a QUIC stream during the last
// smoothed round-trip time (RTT). The writer uses it to estimate how much data is still in flight.
// The window can be up to a third longer than the RTT.
//
// Times are durations since any fixed moment. The zero value is an empty window.
type recentBytes struct {
	slotWidth time.Duration    // 0 until total has first sampled the RTT
	slotStart time.Duration    // when the current slot began
	current   int              // index of the current slot
	slots     [recentSlots]int // bytes written per slot, as a circular buffer
	sum       int              // total of slots
}

// add counts n bytes that were written at the time now.
func (r *recentBytes) add(n int, now time.Duration) {
	if r.slotWidth > 0 {
		r.slideTo(now)
	}
	r.slots[r.current] += n
	r.sum += n
}

// total returns the bytes written in the round trip before now. It calls rtt only on first use and
// when it begins a new slot.
func (r *recentBytes) total(now time.Duration, rtt func() time.Duration) int {
	if r.slotWidth == 0 {
		r.setRTT(rtt())
	}
	if r.slideTo(now) {
		r.setRTT(rtt())
	}
	return r.sum
}

// slideTo moves the window forward to now, and discards one old slot for each slot that has
// elapsed. It reports whether a new slot has begun.
func (r *recentBytes) slideTo(now time.Duration) bool {
	elapsedSlots := int64((now - r.slotStart) / r.slotWidth)
	if elapsedSlots <= 0 {
		return false
	}
	for range min(elapsedSlots, recentSlots) {
		r.current = (r.current + 1) % recentSlots
		r.sum -= r.slots[r.current]
		r.slots[r.current] = 0
	}
	r.slotStart = now
	return true
}

// setRTT sizes the slots so that all but the current one add up to rtt. The width is never 0,
// because slideTo divides by it.
func (r *recentBytes) setRTT(rtt time.Duration) {
	const fullSlots = recentSlots - 1
	r.slotWidth = max(rtt/fullSlots, time.Microsecond)
}
