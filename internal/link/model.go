package link

import (
	"math/rand/v2"
	"time"
)

// A model simulates one direction of a network path: for each datagram it decides whether the datagram is dropped or
// duplicated, and when it arrives. A model uses no sockets and no clock, so the same calls with the same seed give the
// same results.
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

// newModel returns a model for upDirection or downDirection.
func newModel(path Path, seed, direction uint64) *model {
	return &model{path: path, rng: rand.New(rand.NewPCG(seed, direction))}
}

// decide returns the arrival time and the number of copies to deliver for a datagram of size bytes received at the
// given time. Zero copies mean that the datagram is dropped, and the reason is tallied in counts.
func (m *model) decide(now time.Time, size int, counts *Counts) (arrives time.Time, copies int) {
	p := &m.path
	if now.Before(m.lastReceived) { // datagrams of several clients are not always read in order
		now = m.lastReceived
	}
	if p.Rate > 0 { // drain the bytes transmitted since the previous datagram
		m.queuedBytes = max(0, m.queuedBytes-now.Sub(m.lastReceived).Seconds()*float64(p.Rate))
	} else {
		m.queuedBytes = 0
	}
	m.lastReceived = now

	switch {
	case now.Before(m.cutUntil):
		counts.Cut++
		return time.Time{}, 0
	case p.MaxDatagram > 0 && size > p.MaxDatagram:
		counts.TooLarge++
		return time.Time{}, 0
	case m.decideLoss():
		counts.Lost++
		return time.Time{}, 0
	}

	sentAt := now
	if p.Rate > 0 {
		full := m.queuedBytes+float64(size) > float64(p.Queue)
		if full && m.queuedBytes > 0 { // an empty queue accepts a datagram of any size
			counts.QueueFull++
			return time.Time{}, 0
		}
		m.queuedBytes += float64(size)
		counts.MaxQueue = max(counts.MaxQueue, int64(m.queuedBytes))
		drainSeconds := m.queuedBytes / float64(p.Rate)
		sentAt = now.Add(time.Duration(drainSeconds * float64(time.Second)))
	}

	arrives = sentAt.Add(p.Delay + m.jitter(sentAt))
	if arrives.Before(m.lastArrival) { // the path has just become faster, but datagrams keep their order
		arrives = m.lastArrival
	}
	if m.happens(p.Reorder) {
		arrives = arrives.Add(p.ReorderBy)
	} else {
		m.lastArrival = arrives
	}
	if m.happens(p.Duplicate) {
		counts.Duplicated++
		return arrives, 2
	}
	return arrives, 1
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
		m.jitterFrom, m.jitterTo, m.jitterSince = m.randomJitter(), m.randomJitter(), sentAt
	case elapsed >= step:
		m.jitterFrom, m.jitterTo, m.jitterSince = m.jitterTo, m.randomJitter(), m.jitterSince.Add(step)
	}
	change, elapsed := m.jitterTo-m.jitterFrom, sentAt.Sub(m.jitterSince)
	return m.jitterFrom + time.Duration(float64(change)*float64(elapsed)/float64(step))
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

// decideLoss reports whether the next datagram is lost. Bursts follow the Gilbert model: the path alternates between a
// good state without loss and a bad state that loses every datagram.
func (m *model) decideLoss() bool {
	p := &m.path
	switch {
	case p.Burst <= 1:
		m.losing = m.happens(p.Loss)
	case m.losing:
		m.losing = !m.happens(1 / p.Burst)
	default:
		// Enter the bad state with the probability that makes the overall loss rate equal to p.Loss.
		m.losing = m.happens(p.Loss / (1 - p.Loss) / p.Burst)
	}
	return m.losing
}
