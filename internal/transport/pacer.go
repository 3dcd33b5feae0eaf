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
type pacer struct {
	window      int // congestion window in bytes
	rtt         time.Duration
	inSlowStart bool // congestion control is in slow start
	packetSize  int  // size of a full packet, taken to be the largest packet so far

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

// enter records a change of congestion control state. The application-limited state, in which the
// sender has little to send, leaves the pacing rate unchanged.
func (p *pacer) enter(s qlog.CongestionState) {
	if s != qlog.CongestionStateApplicationLimited {
		p.inSlowStart = s == qlog.CongestionStateSlowStart
	}
}

// rate returns the pacing rate in bytes per nanosecond.
func (p *pacer) rate() float64 {
	gain := normalPacingGain
	if p.inSlowStart {
		gain = slowStartPacingGain
	}
	return gain * float64(p.window) / float64(max(p.rtt, time.Microsecond))
}

// available returns the number of bytes that may be sent at once at the given time.
func (p *pacer) available(now time.Time) float64 {
	maxBudget := max(p.rate()*float64(pacerBurstTime), minBurstPackets*float64(p.packetSize))
	if p.lastSent.IsZero() {
		return maxBudget
	}
	return min(maxBudget, p.budget+p.rate()*float64(now.Sub(p.lastSent)))
}

// sent deducts a packet from the budget.
func (p *pacer) sent(bytes int, now time.Time) {
	p.budget, p.lastSent = max(0, p.available(now)-float64(bytes)), now
}

// delays reports whether the next full packet must wait.
func (p *pacer) delays(now time.Time) bool { return p.available(now) < float64(p.packetSize) }
