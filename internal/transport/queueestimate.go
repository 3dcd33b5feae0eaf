package transport

// A queueEstimate tracks how many bytes from one peer are waiting in quic-go's receive queues, which
// quic-go does not report. Every byte read from the socket has been taken by a connection, is lost,
// or is still queued:
//
//	queued = received - taken - lost
//
// Only the goroutine that reads the socket uses the estimate, to decide when its recvGate must pause.
type queueEstimate struct {
	conns   *[]peerConn // the connections that the estimate covers
	taken   int64       // bytes that the connections had consumed at the last check
	lost    int64       // bytes that will never be consumed: dropped, or meant for other connections
	ignored bool        // the queue has stalled, and counts as empty until it makes progress
}

// checkQueue updates the estimate for p and reports whether more than limit bytes are queued.
func (p *peer) checkQueue(limit int64) (over bool) {
	received := int64(p.receivedBytes.Load())
	conns := p.conns.Load()
	if conns == nil || len(*conns) == 0 {
		return false // the connection has not started or has ended
	}
	q := &p.queue
	if q.conns != conns { // every change to the set of connections stores a new slice
		q.restart(conns, received)
		return false
	}
	if !q.ignored && q.queued(received) <= limit {
		return false // within the limit even if nothing was consumed since the last check
	}

	taken := takenBy(*conns)
	if q.ignored && taken == q.taken {
		return false // still no progress
	}
	q.taken = taken
	q.ignored = false
	queued := q.queued(received)
	if queued < 0 { // q.lost was too high, or quic-go counted a packet twice
		q.assumeEmpty(received)
	}
	return queued > limit
}

// ignoreQueue makes checkQueue treat the queue as empty until the connections make progress.
func (p *peer) ignoreQueue() {
	p.queue.assumeEmpty(int64(p.receivedBytes.Load()))
	p.queue.ignored = true
}

// restart begins the estimate for a new set of connections. It starts with an empty queue, because
// earlier bytes may belong to a handshake or to other connections.
func (q *queueEstimate) restart(conns *[]peerConn, received int64) {
	*q = queueEstimate{conns: conns, taken: takenBy(*conns)}
	q.assumeEmpty(received)
}

// assumeEmpty counts as lost every received byte that has not been taken.
func (q *queueEstimate) assumeEmpty(received int64) { q.lost = received - q.taken }

func (q *queueEstimate) queued(received int64) int64 { return received - q.taken - q.lost }

// takenBy returns the total bytes that the connections have consumed.
func takenBy(conns []peerConn) (sum int64) {
	for _, c := range conns {
		sum += c.bytesTaken()
	}
	return sum
}
