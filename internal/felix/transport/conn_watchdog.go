package transport

import (
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/quic-go/quic-go"
)

// The watchdog is for a peer that answers no heartbeats. Its connection can fail in two ways, which QUIC's public counters tell apart:
//
//   - It is silent. The path may be cut or the peer frozen, and both may come back. That is left to the idle timeout, or
//     to a broker that must stop.
//   - It is stuck: small packets pass, and full ones do not. That is an MTU black hole. quic-go never reduces the packet size
//     of a path, so the watchdog closes the connection.

// A pulse is the part of the counters that an ack changes.
type pulse struct {
	latest, smoothed, deviation time.Duration
	packets                     uint64 // 0 unless the round trip is steady
}

// Pulse returns a number that differs from an earlier one if the peer has acked a packet in between. A peer that only pings, or
// repeats itself, does not hear us.
func (c *Conn) Pulse() uint64 { return maphash.Comparable(pulseSeed, pulseOf(c.ConnectionStats())) }

var pulseSeed = maphash.MakeSeed()

// pulseOf relies on each ack bringing a sample of the round trip. Where all samples are alike, as in a simulation, any packet
// has to count.
func pulseOf(s quic.ConnectionStats) pulse {
	const steady = 10 * time.Microsecond // rounding keeps the deviation from reaching 0
	p := pulse{latest: s.LatestRTT, smoothed: s.SmoothedRTT, deviation: s.MeanDeviation}
	if s.MeanDeviation < steady {
		p.packets = s.PacketsReceived
	}
	return p
}

// ackedSince reports whether p shows an ack. A move changes the pulse too, because quic-go then assumes a round trip.
func (p pulse) ackedSince(before pulse) bool {
	const assumed = 100 * time.Millisecond
	moved := p.latest == assumed && p.deviation == 0 && before.latest != assumed
	return p != before && !moved
}

// beyondAcks returns how many bytes some packets have had beyond those of as many acks.
func beyondAcks(bytes, packets uint64) int64 {
	const ackSize = 64
	return int64(bytes) - int64(packets)*ackSize
}

// A watchdog looks at the counters of a connection from time to time, to find out whether it is stuck.
type watchdog struct {
	timeout time.Duration
	last    quic.ConnectionStats
	tried   bool // a full packet was sent just before the last look
	stall   stall
}

// A stall is the time since full packets were sent without a sign that any has arrived.
type stall struct {
	length  time.Duration // a sum of intervals, so that a pause of this process is not held against the peer
	refuted int           // looks at which acks have shown that the full packets are lost
	doubted int           // looks that have shown neither that nor progress
	// A sender whose congestion window is full of lost packets gets no ack. It only hears the peer's keep-alives.
	heard, retried bool // the peer was heard, and full packets were sent after that
	ignored        int  // how often the peer was then heard again
}

const (
	// The time between two looks is a part of the timeout, or of the default if that is shorter.
	looksWhileStalled = 25
	looksWhileBusy    = 10
	// quietFactor is how much less often a quiet connection is looked at. With thousands of them, the looks would otherwise
	// wake more goroutines than the messages do.
	quietFactor = 3

	// fullPayload is the least data in a full packet.
	fullPayload = minPacketSize * 9 / 10
	// probeBytes is more than probe timeouts send between two looks.
	probeBytes = 32 * maxPacketSize
	// chatter is how many packets may come between two looks for pings and keep-alives alone.
	chatter = 3
	// minRefuted is more than the end of a cut brings, and minIgnored more than a second cut or one lost ack does.
	minRefuted, minIgnored = 4, 2
	// A stall outlasts freeDoubts doubtful looks, and one more for each doubtWeight that refute.
	freeDoubts, doubtWeight = 2, 3
	// minRoundTrips is how many tries the data gets on a path so long that the timeout would allow fewer.
	minRoundTrips = 10
	// timeoutsWithoutAck make the default idle timeout, after which a peer that does not hear us at all has fallen silent.
	timeoutsWithoutAck = 3
)

// interval returns the time until the next look, which is long enough for the ack of a packet.
func (w *watchdog) interval() time.Duration {
	period := max(min(w.timeout, defaultProgressTimeout), looksWhileStalled*time.Millisecond)
	interval := period / looksWhileBusy
	if w.stall.length > 0 {
		interval = period / looksWhileStalled
	} else if !w.tried {
		interval *= quietFactor
	}
	return max(interval, 3*w.last.MinRTT)
}

// untilNextLook shortens the interval of a quiet connection a little, so that many of them share one wake-up of the process.
func (w *watchdog) untilNextLook(now time.Time) time.Duration {
	const wakeupsPerInterval = 16
	interval := w.interval()
	if w.tried || w.stall.length > 0 {
		return interval
	}
	return now.Add(interval).Truncate(interval / wakeupsPerInterval).Sub(now)
}

// look takes in the counters, and reports whether the connection is stuck.
func (w *watchdog) look(now quic.ConnectionStats) (stuck bool) {
	before, interval, s := w.last, w.interval(), &w.stall
	sent, received := now.BytesSent-before.BytesSent, int64(now.PacketsReceived-before.PacketsReceived)
	packets := now.PacketsSent - before.PacketsSent
	tries := beyondAcks(sent, packets) >= fullPayload
	was, is := pulseOf(before), pulseOf(now)
	if !tries && !w.tried { // no ack is due, so a mere packet is none
		was.packets, is.packets = 0, 0
	}
	acked := is.ackedSince(was)
	w.last, w.tried = now, tries

	// A packet that a probe timeout repeats does not count as lost, so the losses are also held against the acks.
	lost, lostBytes := int64(now.PacketsLost-before.PacketsLost), int64(now.BytesLost-before.BytesLost)
	mostly := 3*lostBytes > int64(sent) || 3*lost > 2*(received-chatter) && sent < probeBytes
	// A black hole takes the largest packets. If none was smaller than the lost ones, an ack shows that the loss is random.
	losesFull := lost > 0 && lostBytes >= lost*fullPayload && lostBytes*int64(packets) > int64(sent)*lost
	refuted := losesFull && mostly
	// Keep-alives and the answer to a ping can outnumber a few losses now and then, but not as often as the acks of data do.
	if losesFull && !mostly && received <= 3*chatter && s.length > 0 && s.doubted < freeDoubts+s.refuted/doubtWeight {
		s.doubted++
		s.length += interval
		return false
	}
	if acked && !refuted || s.length == 0 && !tries {
		*s = stall{}
		return false
	}
	if s.length == 0 {
		interval = 1 // the stall may just have begun
	}
	s.length += interval
	patience := max(w.timeout, minRoundTrips*now.SmoothedRTT)
	if acked {
		s.refuted++
		return s.length >= patience && s.refuted >= minRefuted
	}
	if received > 0 && s.retried {
		s.ignored, s.retried = s.ignored+1, false
	}
	s.retried = s.retried || s.heard && tries
	s.heard = s.heard || received > 0
	return received > 0 && s.length >= timeoutsWithoutAck*patience && s.ignored >= minIgnored
}

// wantsAck reports whether a ping should follow the full packets, to show whether they are lost. It takes a stream of the peer
// and room in the congestion window, so a short stall gets none, and a long cut only a few.
func (w *watchdog) wantsAck() bool {
	return w.tried && w.stall.length >= w.timeout/5 && w.stall.length <= 2*w.timeout
}

// IsNoProgress reports whether err means that either endpoint closed the connection because its full
// packets were not arriving. To connect over a path that carries only small
// packets, dial again with PacketSize 1200 and DisableMTUDiscovery.
func IsNoProgress(err error) bool {
	var app *quic.ApplicationError
	return errors.As(err, &app) && app.ErrorCode == CodeNoProgress
}

// closesIfStuck reports whether a new connection could do better than a stuck one, by using smaller packets.
func (c Config) closesIfStuck() bool {
	return !c.DisableMTUDiscovery || c.PacketSize > minPacketSize
}

// ProgressTimeout returns the connection's Config.ProgressTimeout, which is negative if there is none.
func (c *Conn) ProgressTimeout() time.Duration { return c.cfg.ProgressTimeout }

// closeForNoProgress closes a stuck connection with a message that suggests a workaround.
func (c *Conn) closeForNoProgress(stuckFor time.Duration) {
	mtu := c.cfg.PacketSize
	if c.peer != nil {
		mtu = max(mtu, c.peer.mtu())
	}
	text := fmt.Sprintf("no progress for at least %v: the peer answers, but full packets (%d bytes) "+
		"do not seem to pass (MTU black hole?); "+
		"dial again with packet_size 1200 and mtu_discovery false", stuckFor, mtu)
	c.cfg.Logger.Warn("connection closed: "+text, "conn", c.id, "role", c.cfg.Role)
	_ = c.CloseWithError(CodeNoProgress, text) // an error means that the connection has ended already
}
