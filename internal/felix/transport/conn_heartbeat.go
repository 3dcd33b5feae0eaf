package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
)

// A heartbeat is a QUIC datagram, which flow control does not hold up. Its integers are big-endian:
//
//	flags (1 byte) | its number (8) | the highest number that has come from the peer (8) | zeros
//
// An end is answered when one of its numbers comes back for the first time. It asks for that when it has had no answer for a
// period, and again after each deadline. A client has the shorter period, so its questions are all the answers that a server needs.
// Shorter datagrams are padding, and those with other flags are the pieces of a Request.
const (
	beatAsks  = 1 << 0 // the peer must send a heartbeat at once
	beatAcked = 1 << 1 // the sender has no answer, although the peer acks its packets

	// beatBytes makes a packet long enough for a restarted server to answer with a stateless reset.
	beatBytes = 24

	// leastDeadline is the time for an answer apart from its round trips: for the peer's process to get its turn.
	leastDeadline = 500 * time.Millisecond
	// repeatPause lies between the questions of the first deadline, besides a round trip. At a loss of 1 %, all three fail once
	// in 127,000 times.
	repeatPause = leastDeadline / 3
)

// RedialPeriod is that of the heartbeats of a client that replaces a late connection. It is half of the 2 s within which such a
// client notices a restart, and is back.
const RedialPeriod = time.Second

// heartbeat is one end's state of the heartbeats on a connection.
type heartbeat struct {
	conn      *Conn
	period    time.Duration
	whileIdle bool                 // it also asks if no data waits
	repeats   bool                 // it asks twice more within the first deadline, so that a lost datagram makes no answer late
	lateness  chan context.Context // for AwaitLate; capacity 1
	asking    atomic.Bool          // a question waits for room in quic-go's queue
	requests  requests

	mu             sync.Mutex
	timer          *time.Timer // calls look
	sent, received uint64      // the highest numbers
	answered       uint64      // the highest number that has come back
	answeredAt     time.Time
	wait           waitForAnswer

	lostPackets, lostBytes int64  // QUIC's counts at the last heartbeat
	paddedFrom             uint64 // the number of the first padded heartbeat; 0 while they are not padded
}

// A waitForAnswer lasts from the first question to an answer.
type waitForAnswer struct {
	deadline time.Duration // of the latest question; 0 before the first
	length   time.Duration // a sum of deadlines, so that a pause of this process is not held against the peer
	left     time.Duration // of that deadline when the timer fires; not 0 if the question is to be repeated then
	endLate  context.CancelFunc

	// These only tell the cause when the wait has been in vain.
	pulse     uint64
	peerAcked bool          // a heartbeat with beatAcked has come since the latest question
	acked     time.Duration // the part of length in which small packets passed both ways
}

// StartHeartbeat begins to send and to answer heartbeats, which the peer must have offered. They take the place of the watchdog: the
// connection ends after Config.IdleTimeout without an answer. A period of 0 follows Config.KeepAlive, and is for an end that
// does not act on a late answer. Only the first call has an effect.
func (c *Conn) StartHeartbeat(period time.Duration) {
	if c.heartbeat.Load() != nil {
		return
	}
	h := &heartbeat{conn: c, period: period, whileIdle: period > 0 || c.cfg.KeepAlive > 0, answeredAt: time.Now()}
	h.lateness, h.repeats = make(chan context.Context, 1), period > 0
	if period == 0 {
		h.period = c.cfg.heartbeatPeriod(c.releaseSocket != nil)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.heartbeat.CompareAndSwap(nil, h) {
		h.timer = time.AfterFunc(h.period, h.look)
		go h.receive()
	}
}

// heartbeatPeriod is that of QUIC's keep-alives. A client is a little early, which spares both ends those and the server its questions.
func (c Config) heartbeatPeriod(dialled bool) time.Duration {
	period := c.KeepAlive
	if period < 0 && c.IdleTimeout < 0 {
		return noIdleTimeout // a missing answer would change nothing
	}
	if period < 0 {
		period = defaultKeepAlive
	}
	if c.IdleTimeout > 0 {
		period = min(period, c.IdleTimeout/2)
	}
	if dialled {
		period -= period / 10
	}
	return period
}

// CanHeartbeat reports whether the peer takes QUIC datagrams.
func (c *Conn) CanHeartbeat() bool { return c.ConnectionState().SupportsDatagrams.Remote }

// IdleTimeout returns the connection's Config.IdleTimeout, or years if there is none.
func (c *Conn) IdleTimeout() time.Duration {
	if c.cfg.IdleTimeout < 0 {
		return noIdleTimeout
	}
	return c.cfg.IdleTimeout
}

// Deadline returns how long the answer to a heartbeat may take. Besides its own round trip, it can wait for that of earlier packets.
func (c *Conn) Deadline() time.Duration {
	stats := c.ConnectionStats()
	return leastDeadline + 2*max(stats.SmoothedRTT, stats.LatestRTT)
}

// AnsweredAt returns when the latest answer to a heartbeat has come. A peer that owes none counts as answering now.
func (c *Conn) AnsweredAt() time.Time {
	h := c.heartbeat.Load()
	if h == nil {
		return time.Now()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.answeredAt
}

// AwaitLate blocks until an answer is late, or the connection has ended. The result is done when an answer comes after all, and
// when the connection ends.
func (c *Conn) AwaitLate() context.Context {
	var lateness chan context.Context
	if h := c.heartbeat.Load(); h != nil {
		lateness = h.lateness
	}
	select {
	case late := <-lateness:
		return late
	case <-c.Context().Done():
		return c.Context()
	}
}

// receive takes the peer's heartbeats until the connection ends.
func (h *heartbeat) receive() {
	for {
		beat, err := h.conn.ReceiveDatagram(h.conn.Context())
		if err != nil {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.timer.Stop()
			return
		}
		if isPiece(beat) {
			h.requests.take(h.conn, beat)
			continue
		}
		if len(beat) < beatBytes {
			continue
		}
		h.take(beat[0], binary.BigEndian.Uint64(beat[1:]), binary.BigEndian.Uint64(beat[9:]))
		if beat[0]&beatAsks != 0 {
			h.send(0)
		}
	}
}

func (h *heartbeat) take(flags byte, number, echo uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.received = max(h.received, number)
	if echo <= h.answered || echo > h.sent {
		h.wait.peerAcked = h.wait.peerAcked || flags&beatAcked != 0
		return
	}
	if echo >= h.paddedFrom {
		h.paddedFrom = 0
	}
	if h.wait.endLate != nil {
		h.wait.endLate()
	}
	h.answered, h.answeredAt, h.wait = echo, time.Now(), waitForAnswer{}
	h.timer.Reset(h.period)
}

// look runs when a period, a deadline or a part of that has passed without an answer.
func (h *heartbeat) look() {
	c := h.conn
	h.mu.Lock()
	flags, before := h.nextQuestion()
	// Small packets have passed, and not just in the pause that QUIC makes after a cut, which is at most as long as the cut.
	narrow := before.acked > before.length/2 || before.acked > 0 && h.paddedFrom > 0
	h.mu.Unlock()
	switch {
	case before.length < c.IdleTimeout():
		if flags != 0 && !h.asking.Swap(true) {
			h.send(flags)
			h.asking.Store(false)
		}
	case narrow && c.cfg.closesIfStuck():
		c.closeForNoProgress(before.length)
	default:
		_ = c.CloseWithError(CodeSilent, fmt.Sprintf("no answer to heartbeats for %v", before.length)) // it may have ended already
	}
}

// nextQuestion counts the deadline that has passed, and sets the timer. flags is 0 if no question is due. The caller holds h.mu.
func (h *heartbeat) nextQuestion() (flags byte, soFar waitForAnswer) {
	c, w := h.conn, &h.wait
	if c.Context().Err() != nil {
		return 0, waitForAnswer{}
	}
	if w.deadline == 0 && !h.whileIdle && !c.dataWaits() {
		h.timer.Reset(h.period)
		return 0, *w
	}
	if w.left > 0 {
		h.awaitPart(repeatPause)
		return beatAsks, *w
	}
	flags, pulse := beatAsks, c.Pulse()
	if w.deadline > 0 {
		w.length += w.deadline
		if pulse != w.pulse {
			flags |= beatAcked
		}
		if pulse != w.pulse || w.peerAcked {
			w.acked += w.deadline
		}
		if w.endLate == nil {
			h.beginLateness()
		}
	}
	w.deadline, w.pulse, w.peerAcked = min(c.Deadline(), c.IdleTimeout()-w.length), pulse, false
	if w.left = w.deadline; w.length == 0 && h.repeats {
		h.awaitPart((c.Deadline()-leastDeadline)/2 + repeatPause)
	} else if w.deadline > 0 {
		h.awaitPart(w.deadline)
	}
	return flags, *w
}

// awaitPart sets the timer to a part of the deadline, or to all that is left if a question after that part would get no
// answer in time. The caller holds h.mu.
func (h *heartbeat) awaitPart(part time.Duration) {
	w := &h.wait
	if roundTrip := (w.deadline - leastDeadline) / 2; w.left-part < max(0, roundTrip)+repeatPause/2 {
		part = w.left
	}
	w.left -= part
	h.timer.Reset(part)
}

// Doubt lets AwaitLate return as if an answer were late for so long. It has no effect without heartbeats.
func Doubt(c *Conn, length time.Duration) {
	h := c.heartbeat.Load()
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.lateness) == 0 {
		late, end := context.WithCancel(c.Context())
		time.AfterFunc(length, end)
		h.lateness <- late
	}
}

func (h *heartbeat) beginLateness() {
	select {
	case <-h.lateness: // nobody has waited for the last one
	default:
	}
	late, end := context.WithCancel(h.conn.Context())
	h.wait.endLate = end
	h.lateness <- late
}

// send sends a heartbeat. It blocks while QUIC has not been able to send many earlier ones.
func (h *heartbeat) send(flags byte) {
	h.conn.hasMoved() // the peer may be back before anybody asks
	var beat [maxPacketSize]byte
	beat[0] = flags
	h.mu.Lock()
	h.sent++
	binary.BigEndian.PutUint64(beat[1:], h.sent)
	binary.BigEndian.PutUint64(beat[9:], h.received)
	padded := h.mustPad()
	h.mu.Unlock()

	// If a send fails, the connection has ended or the heartbeat counts as lost.
	if !padded {
		_ = h.conn.SendDatagram(beat[:beatBytes])
		return
	}
	if most, ok := errors.AsType[*quic.DatagramTooLargeError](h.conn.SendDatagram(beat[:])); ok {
		_ = h.conn.SendDatagram(beat[:max(0, most.MaxDatagramPayloadSize)])
	}
	// quic-go leaves room for the longest connection id, of which datagrams of one byte take the rest.
	const unusedBytes, fillerBytes = 13, 3
	for range unusedBytes / fillerBytes {
		_ = h.conn.SendDatagram(beat[:1])
	}
}

// mustPad reports whether the next heartbeat must fill a packet, so that an MTU black hole takes it. That holds from the loss of
// packets that are larger than every network carries, until their data or such a heartbeat has arrived. The caller holds h.mu.
func (h *heartbeat) mustPad() bool {
	stats := h.conn.ConnectionStats()
	packets, bytes := int64(stats.PacketsLost)-h.lostPackets, int64(stats.BytesLost)-h.lostBytes
	h.lostPackets, h.lostBytes = h.lostPackets+packets, h.lostBytes+bytes
	if h.paddedFrom == 0 && packets > 0 && bytes > packets*minPacketSize && h.conn.cfg.ProgressTimeout > 0 {
		h.paddedFrom = h.sent
	}
	if h.paddedFrom > 0 && !h.conn.dataWaits() {
		h.paddedFrom = 0
	}
	return h.paddedFrom > 0
}
