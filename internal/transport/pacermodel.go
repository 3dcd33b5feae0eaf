package transport

import (
	"time"

	"github.com/quic-go/quic-go/qlog"
)

// A pacer mirrors quic-go's internal pacer, which emits no events, in order to predict when packets are
// being delayed. Rather than send a whole congestion window at once, quic-go spreads the packets over
// the round trip, at a rate somewhat above one window per round trip. Congestion control can therefore
// hold a connection back although its window is not full.
//
// The model is a token bucket: a budget of bytes refills at the pacing rate, and each packet drains it.
// For example, a window of 100 kB and a round trip of 10 ms give a rate of 12.5 kB per millisecond
// outside slow start, and a bucket of 25 kB.
type pacer struct {
	window      int           // congestion window in bytes
	rtt         time.Duration // smoothed round-trip time
	inSlowStart bool          // congestion control is in slow start
	packetSize  int           // size of a full packet, taken to be the largest packet so far

	budget   float64 // bytes left in the bucket at lastSent
	lastSent time.Time
}

const (
	// The bucket holds the bytes that accrue in pacerBurstTime, but at least minBurstPackets full packets.
	pacerBurstTime  = 2 * time.Millisecond
	minBurstPackets = 10

	// The pacing rate, in congestion windows per round trip.
	normalPacingGain    = 1.25
	slowStartPacingGain = 2.0
)

// setCongestionState records a change of congestion control state.
func (p *pacer) setCongestionState(s qlog.CongestionState) {
	if s == qlog.CongestionStateApplicationLimited {
		return // having little to send leaves the pacing rate unchanged
	}
	p.inSlowStart = s == qlog.CongestionStateSlowStart
}

// rate returns the pacing rate in bytes per nanosecond.
func (p *pacer) rate() float64 {
	gain := normalPacingGain
	if p.inSlowStart {
		gain = slowStartPacingGain
	}
	rtt := max(p.rtt, time.Microsecond) // p.rtt is 0 until quic-go reports it
	return gain * float64(p.window) / float64(rtt)
}

// capacity returns the size of the bucket in bytes.
func (p *pacer) capacity() float64 {
	burstBytes := p.rate() * float64(pacerBurstTime)
	minBytes := minBurstPackets * float64(p.packetSize)
	return max(burstBytes, minBytes)
}

// available returns the number of bytes that may be sent at once at the given time.
func (p *pacer) available(now time.Time) float64 {
	if p.lastSent.IsZero() {
		return p.capacity() // the bucket starts full
	}
	refill := p.rate() * float64(now.Sub(p.lastSent))
	return min(p.capacity(), p.budget+refill)
}

// sent deducts a packet from the budget.
func (p *pacer) sent(bytes int, now time.Time) {
	p.budget = max(0, p.available(now)-float64(bytes))
	p.lastSent = now
}

// delays reports whether the next full packet must wait.
func (p *pacer) delays(now time.Time) bool { return p.available(now) < float64(p.packetSize) }
