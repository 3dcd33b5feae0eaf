package transport

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// A connection is alive if the data that waits for it makes progress. Only if none waits does the ack of a ping show as
// much, and a packet that merely arrives shows nothing. So a connection can fail in two ways:
//
//   - It is silent: its Pulse stands still although it pings. The path may be cut or the peer frozen, and both may come
//     back. So the watchdog only keeps asking. It is for those who know more to give up: a client whose other connections
//     are answered, or a broker that must stop.
//   - It is stuck: its pings are acked, and its data is not. That is an MTU black hole, a path that has begun to drop
//     full packets. quic-go never reduces its packet size, so the watchdog closes the connection.

// Pulse returns a number that changes whenever the peer acks a packet or sends new data. A peer that only pings, or repeats
// itself, does not hear us.
func (c *Conn) Pulse() uint64 {
	p := &c.pulse
	packets := c.ConnectionStats().PacketsReceived
	p.mu.Lock()
	count, unchanged := p.count, p.packets == packets
	p.mu.Unlock()
	if unchanged {
		return count
	}
	var acked, received int64
	held := c.loop.hold(func() {
		packets, acked, received = c.ConnectionStats().PacketsReceived, *c.loop.largestAcked, *c.loop.highestReceived
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	if !held || acked > p.acked || received > p.received { // a loop that never rests has more to do than pings
		p.count++
	}
	p.packets, p.acked, p.received = max(p.packets, packets), max(p.acked, acked), max(p.received, received)
	return p.count
}

// pulse is what Pulse has seen so far.
type pulse struct {
	mu              sync.Mutex
	count, packets  uint64
	acked, received int64
}

// A piece is a range of bytes in a stream.
type piece struct{ stream, begin, end int64 }

// A backlog is the data that waited at one moment: in each stream, what lies below an offset.
type backlog map[int64]int64

func backlogOf(waiting []piece) backlog {
	b := backlog{}
	for _, p := range waiting {
		b[p.stream] = max(b[p.stream], p.end)
	}
	return b
}

// bytesIn returns how much of b is still waiting.
func (b backlog) bytesIn(waiting []piece) (bytes int64) {
	for _, p := range waiting {
		bytes += max(0, min(p.end, b[p.stream])-p.begin)
	}
	return bytes
}

// A watchdog follows the data of a connection that is in trouble. While an ack is overdue, it keeps asking for one: quic-go
// doubles its pauses, so after a cut it would stay silent for up to as long again.
type watchdog struct {
	timeout time.Duration
	counted quic.ConnectionStats // at the last look
	quiet   bool                 // next to no full packets were sent before that look
	last    look

	backlog backlog // nil if no data is followed
	left    int64   // its bytes at the last look
	credit  int64   // the bytes that may yet be sent before the end of the backlog is no longer progress
	stall   stall
	silent  int // looks since the last one that has found a new ack
}

// A stall is the time since a backlog has last made progress.
type stall struct {
	length time.Duration // a sum of intervals, so that a pause of this process is not held against the peer
	// The others count only while the peer answers.
	answers       int // looks that have found a new ack
	sent, arrived int64
}

// progresses reports whether enough has arrived. A few packets are a little shorter than the rest, and can slip through a
// black hole.
func (s stall) progresses() bool { return s.arrived >= fullPayload && s.arrived >= s.sent/maxTries }

// A look is the state of a connection's sending side.
type look struct {
	troubled bool // an ack is overdue, or losses have shrunk the congestion window
	acked    int64
	sent     int64 // bytes since the last look, beyond those that acks could have had
	waiting  []piece
	rtt      time.Duration
}

const (
	// The time between two looks is a part of the timeout, or of the default if that is shorter. Without a look, a connection
	// is back after twice the length of a cut. So even a quiet one is late by at most half of its interval and one more look.
	looksWhileStalled = 25
	looksWhileBusy    = 10
	// quietFactor is how much less often a quiet connection is looked at. With thousands of them, the looks would otherwise
	// wake more goroutines than the messages do.
	quietFactor = 3

	// narrowWindow is a congestion window below which losses are suspicious. A black hole brings it down to two packets.
	narrowWindow = 32 * maxPacketSize
	// fullPayload is the least data in a full packet.
	fullPayload = minPacketSize * 9 / 10
	// maxTries is how many bytes a path that makes progress may take for each that arrives.
	maxTries = 4
	// minAnswers is how often the peer must answer in vain. Each answer makes quic-go send the data again.
	minAnswers = 5
	// minRoundTrips is how many tries the data gets on a path so long that the timeout would allow fewer.
	minRoundTrips = 10
	// looksPerRepeat says how often a silent peer gets data in place of a ping, which is too short to draw a stateless reset.
	looksPerRepeat = 3
)

func newWatchdog(timeout time.Duration) *watchdog { return &watchdog{timeout: timeout} }

// interval returns the time until the next look.
func (w *watchdog) interval() time.Duration {
	period := max(min(w.timeout, defaultProgressTimeout), looksWhileStalled*time.Millisecond)
	switch {
	case w.backlog != nil:
		return period / looksWhileStalled
	case w.quiet && !w.last.troubled:
		return quietFactor * period / looksWhileBusy
	}
	return period / looksWhileBusy
}

// untilNextLook shortens the interval of a quiet connection a little, so that many of them share one wake-up of the process.
func (w *watchdog) untilNextLook(now time.Time) time.Duration {
	const wakeupsPerInterval = 16
	interval := w.interval()
	if !w.quiet || w.backlog != nil {
		return interval
	}
	return now.Add(interval).Truncate(interval / wakeupsPerInterval).Sub(now)
}

// watch takes a look at c, asks for an ack if one is overdue, and reports whether c is stuck.
func (w *watchdog) watch(c *Conn) (stuck bool) {
	const maxAckSize = 256 // usually an ack has a few dozen bytes, after losses more
	now, before := c.ConnectionStats(), w.counted
	packets := now.PacketsSent - before.PacketsSent
	l := look{rtt: now.SmoothedRTT, sent: max(0, int64(now.BytesSent-before.BytesSent)-int64(packets*maxAckSize))}
	w.quiet = l.sent < minPacketSize
	if packets == 0 && !w.last.troubled && w.backlog == nil {
		return false
	}
	var overdue bool
	held := c.loop.hold(func() {
		losing := now.PacketsLost > before.PacketsLost && now.CongestionWindow < narrowWindow
		overdue, l.acked = c.loop.overdue(), *c.loop.largestAcked
		if l.troubled = overdue || losing; l.troubled || w.backlog != nil {
			l.waiting = c.loop.waiting()
		}
		repeats := l.acked == w.last.acked && w.silent%looksPerRepeat == looksPerRepeat-1
		if overdue && repeats {
			c.loop.repeatOldest()
		} else if overdue {
			c.loop.letPingPass()
		}
	})
	if !held {
		return false
	}
	if overdue {
		c.queuePing()
	}
	w.counted = now
	return w.add(l)
}

// add records a look, and reports whether the connection is stuck.
func (w *watchdog) add(l look) (stuck bool) {
	interval, patience := w.interval(), max(w.timeout, minRoundTrips*l.rtt)
	answered := l.acked != w.last.acked
	w.last = look{troubled: l.troubled, acked: l.acked}
	left := w.backlog.bytesIn(l.waiting)
	arrived := w.left - left
	w.stall.length += interval
	if w.silent++; answered {
		w.silent = 0
		w.stall.answers++
		w.stall.sent += l.sent
		w.stall.arrived += arrived
	} else if time.Duration(w.silent)*interval > patience/2 { // the path is cut, so earlier answers say nothing of it
		w.stall = stall{length: w.stall.length}
	}
	// Each try cuts the data differently, so all of it may get through a hole that begins just below the packet size.
	crawls := w.credit < 0 && l.troubled && len(l.waiting) > 0
	if w.left = left; left == 0 && !crawls || w.stall.progresses() {
		w.stall = stall{}
	}
	if answered {
		w.credit -= l.sent
	}
	if left == 0 {
		w.backlog = nil
		if l.troubled && len(l.waiting) > 0 {
			w.backlog = backlogOf(l.waiting)
			w.left = w.backlog.bytesIn(l.waiting)
		}
		w.credit = maxTries * w.left
	}
	beforeTheData := int(2 * l.rtt / interval) // after a cut, so many answers can come before the first ack of data
	inVain := answered && arrived < fullPayload
	return inVain && w.stall.length >= patience && w.stall.answers >= minAnswers+beforeTheData
}

// IsNoProgress reports whether err means that either endpoint closed the connection because its full
// packets were not arriving for Config.ProgressTimeout. To connect over a path that carries only small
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
func (c *Conn) closeForNoProgress() {
	mtu := c.cfg.PacketSize
	if c.peer != nil {
		mtu = max(mtu, c.peer.mtu())
	}
	text := fmt.Sprintf("no progress for %v: the peer answers, but full packets (%d bytes) "+
		"do not seem to reach it (MTU black hole?); "+
		"dial again with packet_size 1200 and mtu_discovery false", c.cfg.ProgressTimeout, mtu)
	c.cfg.Logger.Warn("connection closed: "+text, "conn", c.id, "role", c.cfg.Role)
	_ = c.CloseWithError(CodeNoProgress, text) // an error means that the connection has ended already
}
