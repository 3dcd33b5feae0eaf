package transport

import (
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

// A recvGate keeps quic-go from dropping received packets. quic-go queues up to 256 packets per
// connection and drops the excess. While a connection's queue holds more than limit bytes, the gate
// pauses reading from the socket, so that packets wait in the kernel's buffer instead.
//
// A single goroutine, the reader, reads the socket for all connections, so one full queue delays them
// all. A pause is therefore kept short. It ends
//   - when every queue has drained to the limit;
//   - after gateStall without progress, in which case the queue is treated as empty until its
//     connection makes progress again;
//   - after gateMax at the latest.
//
// Except for the atomics and the channel, the fields may be used only by the reader.
type recvGate struct {
	limit     int64
	overLimit []*peer // remote addresses whose queues were over the limit at the last check
	timer     *time.Timer

	waiting atomic.Bool   // whether the reader is sleeping
	wake    chan struct{} // interrupts the reader's sleep

	waits, waitNs, stalls atomic.Uint64 // see RecvGateStats
}

const (
	// gateYields is the number of times the reader yields the processor before it sleeps. Yielding lets
	// the connection's goroutine process packets, which is often enough.
	gateYields = 8
	// gateSleep is the maximum duration of one sleep. Most sleeps end sooner, because every send wakes
	// the reader and a working connection sends an ack at least every 32 packets.
	gateSleep = 200 * time.Microsecond
	// gateStall is the timeout for any progress. A connection with queued packets would normally have
	// run by then, so the queue estimate is probably too high: quic-go drops some packets without
	// reporting them.
	gateStall = 20 * time.Millisecond
	// gateMax is the maximum duration of a whole pause, which delays every connection on the socket.
	gateMax = 50 * time.Millisecond
)

// RecvGateStats counts the waits of a receive gate.
type RecvGateStats struct {
	Waits  uint64 `json:"waits"`
	WaitNs uint64 `json:"wait_ns"` // total, in ns
	// Stalls counts the waits that ended although the queue was still over the limit.
	Stalls uint64 `json:"stalls"`
}

// newRecvGate returns a gate, or nil if limit is 0. A nil gate never waits.
func newRecvGate(limit int64) *recvGate {
	if limit <= 0 {
		return nil
	}
	g := &recvGate{limit: limit, timer: time.NewTimer(gateSleep), wake: make(chan struct{}, 1)}
	g.timer.Stop()
	return g
}

// checkPeer adds p to g.overLimit if p's queue exceeds the limit. The reader calls it for each batch of
// packets from p that is passed to quic-go.
func (g *recvGate) checkPeer(p *peer) {
	if g != nil && p.checkQueue(g.limit) && !slices.Contains(g.overLimit, p) {
		g.overLimit = append(g.overLimit, p)
	}
}

// wait blocks while a queue is over the limit, but not much longer than gateMax.
func (g *recvGate) wait() {
	if g == nil {
		return
	}
	g.updateOverLimit()
	if len(g.overLimit) == 0 {
		return
	}
	began := time.Now()
	g.waitForQueues(began)
	g.waits.Add(1)
	g.waitNs.Add(uint64(time.Since(began)))
}

// waitForQueues blocks until every queue is within the limit, or gateStall or gateMax expires.
func (g *recvGate) waitForQueues(began time.Time) {
	taken, lastProgress := g.bytesTaken(), began
	for i := 0; ; i++ {
		if i < gateYields {
			runtime.Gosched()
		} else {
			g.sleep()
		}
		g.updateOverLimit()
		if len(g.overLimit) == 0 {
			return
		}
		now := time.Now()
		if t := g.bytesTaken(); t != taken {
			taken, lastProgress = t, now
		}
		if now.Sub(lastProgress) >= gateStall {
			for _, p := range g.overLimit {
				p.ignoreQueue()
			}
			g.overLimit = g.overLimit[:0]
			g.stalls.Add(1)
			return
		}
		if now.Sub(began) >= gateMax {
			g.stalls.Add(1)
			return
		}
	}
}

// updateOverLimit removes from g.overLimit the peers whose queues have drained to the limit.
func (g *recvGate) updateOverLimit() {
	g.overLimit = slices.DeleteFunc(g.overLimit, func(p *peer) bool { return !p.checkQueue(g.limit) })
}

// bytesTaken returns the total bytes consumed by the peers in g.overLimit. A change indicates progress.
func (g *recvGate) bytesTaken() (sum int64) {
	for _, p := range g.overLimit {
		sum += p.queue.taken
	}
	return sum
}

// sleep blocks until a packet is sent or gateSleep elapses.
func (g *recvGate) sleep() {
	g.timer.Reset(gateSleep)
	g.waiting.Store(true)
	select {
	case <-g.wake:
		g.timer.Stop()
	case <-g.timer.C:
	}
	g.waiting.Store(false)
}

// wakeReader interrupts the reader's sleep. It should be called after every send, because a connection
// that sends has probably consumed received packets too. Any goroutine may call it.
func (g *recvGate) wakeReader() {
	if g == nil || !g.waiting.Load() {
		return
	}
	select {
	case g.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (g *recvGate) stats() *RecvGateStats {
	if g == nil {
		return nil
	}
	return &RecvGateStats{Waits: g.waits.Load(), WaitNs: g.waitNs.Load(), Stalls: g.stalls.Load()}
}

// A queueEstimate tracks the bytes from one peer that are probably waiting in quic-go's queues:
//
//	queued = bytes read from the socket - taken - lost
//
// Only the reader uses it.
type queueEstimate struct {
	conns   *[]peerConn // the set of connections that this estimate covers
	taken   int64       // bytes that the connections had consumed at the last check
	lost    int64       // bytes that will never be consumed: dropped, or meant for other connections
	ignored bool        // the queue has stalled, and counts as empty until it makes progress
}

// checkQueue updates the estimate for p and reports whether more than limit bytes are queued.
func (p *peer) checkQueue(limit int64) (over bool) {
	received, conns := int64(p.receivedBytes.Load()), p.conns.Load()
	if conns == nil || len(*conns) == 0 {
		return false // the connection has not started or has ended
	}
	q := &p.queue
	if q.conns != conns {
		// The set of connections has changed: every change stores a new slice. Earlier bytes may
		// belong to a handshake or to other connections, so start with an empty queue.
		taken := takenBy(*conns)
		*q = queueEstimate{conns: conns, taken: taken, lost: received - taken}
		return false
	}
	if !q.ignored && received-q.taken-q.lost <= limit {
		return false // within the limit even if nothing was consumed since the last check
	}
	taken := takenBy(*conns)
	if q.ignored && taken == q.taken {
		return false // still no progress
	}
	q.taken, q.ignored = taken, false
	queued := received - taken - q.lost
	if queued < 0 { // q.lost was too high, or quic-go counted a packet twice
		q.lost += queued
	}
	return queued > limit
}

// ignoreQueue makes checkQueue treat the queue as empty until the connections make progress.
func (p *peer) ignoreQueue() {
	p.queue.lost = int64(p.receivedBytes.Load()) - p.queue.taken
	p.queue.ignored = true
}

func takenBy(conns []peerConn) (sum int64) {
	for _, c := range conns {
		sum += c.bytesTaken()
	}
	return sum
}
