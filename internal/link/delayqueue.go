package link

import (
	"container/heap"
	"sync"
	"time"

	"felix/internal/alarm"
)

// A line is the delay queue for one direction of a simulated network. For each incoming datagram, a model decides
// whether to drop it and, if not, when it should arrive. The line holds the datagram until then, and a single goroutine
// sends it on.
type line struct {
	// send transmits a train, a sequence of datagrams that fits into one system call. Only the line's goroutine calls
	// it.
	send  func(train []datagram) (sent int)
	alarm *alarm.Alarm  // wakes the goroutine for the next datagram
	early time.Duration // how far ahead of schedule datagrams may be sent, to offset wake-up and send latency
	done  chan struct{} // closed when the goroutine has ended

	headerBytes int // bytes per datagram that are exempt from the rate limit; set before the first datagram

	mu          sync.Mutex
	model       *model
	counts      Counts
	dropped     map[*client]uint64 // number of datagrams dropped by takeOne, per client
	waiting     byArrival
	heldBytes   int64  // total bytes of the waiting datagrams
	heldLimit   int64  // upper limit for heldBytes
	lastNumber  uint64 // sequence number of the newest admitted datagram; 0 if none
	highestSent uint64 // highest sequence number sent so far, to detect reordering
	closed      bool
}

// A datagram is a packet in flight through a line.
type datagram struct {
	receivedAt time.Time
	arrives    time.Time // when the datagram is due at its destination
	number     uint64    // sequence number in order of admission, from 1; duplicates share a number
	data       []byte
	client     *client // the sender or the receiver; nil if the line does not tell clients apart
}

// maxHeldBytes limits the bytes that one line holds. Otherwise a long delay without a rate limit could exhaust memory.
const maxHeldBytes = 256 << 20

// maxAge caps the time that a datagram is assumed to have waited in the socket buffer. Larger values result only from a
// change of the system clock.
const maxAge = time.Second

// startLine creates a line and starts its goroutine. The line takes ownership of the alarm and closes it.
func startLine(m *model, a *alarm.Alarm, early time.Duration, send func([]datagram) int) *line {
	l := &line{
		send: send, alarm: a, early: early, done: make(chan struct{}),
		model: m, dropped: map[*client]uint64{}, heldLimit: maxHeldBytes,
	}
	go l.run()
	return l
}

// take copies and admits the datagrams of one socket read. Every datagram in data has segmentSize bytes, except that
// the last may be shorter; if segmentSize is 0, data is a single datagram. The age is the time since the kernel
// received the datagrams.
func (l *line) take(data []byte, segmentSize int, age time.Duration, c *client) {
	data = append([]byte(nil), data...)
	if segmentSize == 0 {
		segmentSize = len(data)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	now := time.Now()
	receivedAt := now.Add(-min(max(0, age), maxAge))
	earliestBefore := l.waiting.earliest()
	for len(data) > segmentSize {
		l.takeOne(data[:segmentSize], receivedAt, c)
		data = data[segmentSize:]
	}
	l.takeOne(data, receivedAt, c)
	if earliest := l.waiting.earliest(); earliest != earliestBefore { // the goroutine must wake sooner
		l.alarm.Set(earliest.Sub(now) - l.early)
	}
}

// takeOne queues one datagram, or drops it and counts the reason. It retains data. The caller must hold l.mu.
func (l *line) takeOne(data []byte, receivedAt time.Time, c *client) {
	l.counts.Received++
	if l.heldBytes+int64(len(data)) > l.heldLimit {
		l.counts.QueueFull++
		l.dropped[c]++
		return
	}
	arrives, copies := l.model.decide(receivedAt, len(data)-l.headerBytes, &l.counts)
	if copies == 0 {
		l.dropped[c]++
		return
	}
	l.lastNumber++
	for range copies {
		heap.Push(&l.waiting, datagram{receivedAt: receivedAt, arrives: arrives, number: l.lastNumber, data: data, client: c})
		l.heldBytes += int64(len(data))
	}
}

// countUnsent counts a datagram that was received but cannot be forwarded.
func (l *line) countUnsent() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Received++
	l.counts.Unsent++
}

// run sends each datagram when it is due, until the line is closed.
func (l *line) run() {
	defer close(l.done)
	var due []datagram
	for {
		l.mu.Lock()
		if l.closed {
			l.mu.Unlock()
			return
		}
		now := time.Now()
		due = l.popDue(due[:0], now)
		if len(due) == 0 {
			if len(l.waiting) > 0 {
				l.alarm.Set(l.waiting.earliest().Sub(now) - l.early)
			}
			l.mu.Unlock()
			l.alarm.Wait()
			continue
		}
		l.mu.Unlock()
		for rest := due; len(rest) > 0; {
			n := trainLen(rest)
			train := rest[:n]
			sent := l.send(train)
			l.countSent(train, sent)
			rest = rest[n:]
		}
		clear(due) // let the payloads be garbage collected
	}
}

// popDue moves the datagrams that must be sent now from l.waiting to due. The caller must hold l.mu.
func (l *line) popDue(due []datagram, now time.Time) []datagram {
	for len(l.waiting) > 0 && !l.waiting.earliest().After(now.Add(l.early)) {
		d := heap.Pop(&l.waiting).(datagram)
		l.heldBytes -= int64(len(d.data))
		late := max(0, int64(now.Sub(d.arrives)))
		l.counts.DelayNanos += int64(now.Sub(d.receivedAt))
		l.counts.LateNanos += late
		l.counts.MaxLateNanos = max(l.counts.MaxLateNanos, late)
		due = append(due, d)
	}
	return due
}

// countSent updates the counters after sending a train. The sender reports only how many datagrams succeeded, so the
// failures are assumed to be at the end of the train.
func (l *line) countSent(train []datagram, sent int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Unsent += uint64(len(train) - sent)
	for _, d := range train[:sent] {
		l.counts.Forwarded++
		l.counts.Bytes += uint64(len(d.data) - l.headerBytes)
		if d.number < l.highestSent {
			l.counts.Reordered++
		}
		l.highestSent = max(l.highestSent, d.number)
	}
}

// change calls f to modify the model under the lock. Datagrams in flight keep their arrival times.
func (l *line) change(f func(*model)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.model)
}

func (l *line) stats() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.counts
	c.Held = l.inFlight()
	return c
}

// droppedFor returns the number of datagrams dropped for one client.
func (l *line) droppedFor(c *client) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dropped[c]
}

// inFlight returns the number of datagrams that are waiting or being sent. The caller must hold l.mu.
func (l *line) inFlight() uint64 {
	c := &l.counts
	return c.Received + c.Duplicated - c.Forwarded - c.Dropped()
}

// reset zeroes the counters. Datagrams still in flight are counted as received.
func (l *line) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts = Counts{Received: l.inFlight()}
	clear(l.dropped)
}

// close stops the goroutine and waits for it to exit. Datagrams in flight are discarded.
func (l *line) close() {
	l.mu.Lock()
	l.closed = true
	l.alarm.Set(0) // wakes the goroutine
	l.mu.Unlock()
	<-l.done
	l.alarm.Close()
}

// byArrival is a min-heap of datagrams, ordered by arrival time and then by sequence number.
type byArrival []datagram

// earliest returns when the next datagram arrives, or the zero time if there is none.
func (h byArrival) earliest() time.Time {
	if len(h) == 0 {
		return time.Time{}
	}
	return h[0].arrives
}

func (h byArrival) Len() int { return len(h) }
func (h byArrival) Less(i, j int) bool {
	if h[i].arrives.Equal(h[j].arrives) {
		return h[i].number < h[j].number
	}
	return h[i].arrives.Before(h[j].arrives)
}
func (h byArrival) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byArrival) Push(x any)   { *h = append(*h, x.(datagram)) }
func (h *byArrival) Pop() any {
	old := *h
	last := len(old) - 1
	d := old[last]
	old[last] = datagram{}
	*h = old[:last]
	return d
}
