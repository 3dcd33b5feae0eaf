package link

import (
	"math/rand/v2"
	"time"
)

// A model simulates one direction of a network path. For each datagram it decides whether the
// datagram is dropped or duplicated, and when it arrives. A datagram passes these steps:
//
//	outage, size limit, random loss -> queue and rate limit -> delay, jitter, reordering -> duplication
//
// A model uses no sockets and no clock, so the same calls with the same seed give the same results.
// It is not safe for concurrent use.
type model struct {
	path Path
	rng  *rand.Rand

	lastReceived time.Time // when the most recent datagram was received
	queuedBytes  float64   // bytes waiting behind the rate limit as of lastReceived
	losing       bool      // whether the last loss decision was to drop
	lastArrival  time.Time // latest arrival time so far, excluding reordered datagrams
	cutUntil     time.Time // end of a simulated outage, during which every datagram is dropped

	// The jitter is interpolated linearly from one random value to the next.
	jitterFrom, jitterTo time.Duration
	jitterSince          time.Time // when the jitter was jitterFrom
}

// The direction is mixed into the seed, so that the two models of a link make independent random decisions.
const (
	upDirection   = 0 // from the clients to the server
	downDirection = 1 // from the server to the clients
)

// burstEndingPause is the silence after which a burst of losses is over. Otherwise a sender that backs off would make an outage of it.
const burstEndingPause = 100 * time.Millisecond

// newModel returns a model for upDirection or downDirection.
func newModel(path Path, seed, direction uint64) *model {
	return &model{path: path, rng: rand.New(rand.NewPCG(seed, direction))}
}

// decide returns the arrival time and the number of copies to deliver for a datagram of size bytes
// that is received now. Zero copies mean that the datagram is dropped; counts records the reason.
func (m *model) decide(now time.Time, size int, counts *Counts) (arrives time.Time, copies int) {
	receivedAt := m.advanceTo(now)
	if m.dropsOnEntry(receivedAt, size, counts) {
		return time.Time{}, 0
	}
	queueDelay, fits := m.enqueue(size, counts)
	if !fits {
		return time.Time{}, 0
	}
	arrives = m.scheduleArrival(receivedAt.Add(queueDelay))
	if m.happens(m.path.Duplicate) {
		counts.Duplicated++
		return arrives, 2
	}
	return arrives, 1
}

// advanceTo moves the model's time forward, drains the bytes that were transmitted in the meantime,
// and returns the new time. That time never goes back, although the datagrams of several clients
// are not always read in order.
func (m *model) advanceTo(now time.Time) time.Time {
	previous := m.lastReceived
	if !now.Before(previous) {
		m.lastReceived = now
	}
	if m.lastReceived.Sub(previous) > burstEndingPause {
		m.losing = false
	}
	if m.path.Rate > 0 {
		transmitted := m.lastReceived.Sub(previous).Seconds() * float64(m.path.Rate)
		m.queuedBytes = max(0, m.queuedBytes-transmitted)
	} else {
		m.queuedBytes = 0
	}
	return m.lastReceived
}

// dropsOnEntry reports whether a datagram is dropped before it reaches the queue, and counts why.
func (m *model) dropsOnEntry(receivedAt time.Time, size int, counts *Counts) bool {
	switch {
	case receivedAt.Before(m.cutUntil):
		counts.Cut++
	case m.path.MaxDatagram > 0 && size > m.path.MaxDatagram:
		counts.TooLarge++
	case m.decideLoss():
		counts.Lost++
	default:
		return false
	}
	return true
}

// decideLoss reports whether the next datagram is lost. Bursts follow the Gilbert model: the path
// alternates between a good state without loss and a bad state that loses every datagram.
func (m *model) decideLoss() bool {
	loss, burst := m.path.Loss, m.path.Burst
	switch {
	case burst <= 1: // independent losses
		m.losing = m.happens(loss)
	case m.losing:
		burstEnds := m.happens(1 / burst)
		m.losing = !burstEnds
	default:
		// For 20 % loss in bursts of 5, a good state must last 20 datagrams on average. So a burst
		// starts with the probability 0.2 / 0.8 / 5 = 1/20.
		lostPerDelivered := loss / (1 - loss)
		m.losing = m.happens(lostPerDelivered / burst)
	}
	return m.losing
}

// enqueue puts a datagram into the queue behind the rate limit, and returns the time until its last
// byte is transmitted. If the queue is full, enqueue counts the drop and fits is false.
func (m *model) enqueue(size int, counts *Counts) (delay time.Duration, fits bool) {
	if m.path.Rate <= 0 { // no rate limit, so nothing waits
		return 0, true
	}
	overflows := m.queuedBytes+float64(size) > float64(m.path.Queue)
	if overflows && m.queuedBytes > 0 { // an empty queue accepts a datagram of any size
		counts.QueueFull++
		return 0, false
	}
	m.queuedBytes += float64(size)
	counts.MaxQueue = max(counts.MaxQueue, int64(m.queuedBytes))
	drainSeconds := m.queuedBytes / float64(m.path.Rate)
	return time.Duration(drainSeconds * float64(time.Second)), true
}

// scheduleArrival returns the arrival time of a datagram whose transmission ends at sentAt.
func (m *model) scheduleArrival(sentAt time.Time) time.Time {
	arrives := sentAt.Add(m.path.Delay + m.jitter(sentAt))
	if arrives.Before(m.lastArrival) { // the path has just become faster, but datagrams keep their order
		arrives = m.lastArrival
	}
	if m.happens(m.path.Reorder) {
		return arrives.Add(reorderBy) // lastArrival stays, so later datagrams can overtake this one
	}
	m.lastArrival = arrives
	return arrives
}

// jitter returns the positive or negative offset to the delay of a datagram sent at the given time. The offset changes
// slowly enough that later datagrams never overtake earlier ones. With an independent random offset per datagram,
// keeping the order would make all datagrams wait for the slowest, and under load the jitter would turn into a longer
// delay.
func (m *model) jitter(sentAt time.Time) time.Duration {
	if m.path.Jitter == 0 {
		return 0
	}
	// Two random values differ by at most one step, so the jitter never falls faster than time passes.
	step := 2 * m.path.Jitter
	switch elapsed := sentAt.Sub(m.jitterSince); {
	case elapsed >= 2*step: // the first datagram, or the first one after a pause
		m.jitterFrom = m.randomJitter()
		m.jitterTo = m.randomJitter()
		m.jitterSince = sentAt
	case elapsed >= step: // jitterTo has been reached; head for a new value
		m.jitterFrom = m.jitterTo
		m.jitterTo = m.randomJitter()
		m.jitterSince = m.jitterSince.Add(step)
	}
	change := float64(m.jitterTo - m.jitterFrom)
	intoStep := float64(sentAt.Sub(m.jitterSince))
	return m.jitterFrom + time.Duration(change*intoStep/float64(step))
}

// randomJitter returns a time between -Path.Jitter and Path.Jitter.
func (m *model) randomJitter() time.Duration {
	maxJitter := m.path.Jitter
	return time.Duration(m.rng.Int64N(2*int64(maxJitter)+1)) - maxJitter
}

// happens returns true with the given probability.
func (m *model) happens(probability float64) bool {
	return probability > 0 && m.rng.Float64() < probability
}
