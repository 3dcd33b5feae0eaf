package broker

import (
	"time"

	"felix/internal/transport"
)

// ingressCounts holds the counters of the ingress, guarded by ingress.mu. A message counts as
// received when the ingress has admitted, rejected or dropped it, so at any time
//
//	received = accepted + rejected + dropped
//
// A rejected message was refused with an error for the client. A dropped message got no answer:
// either it wanted no ack, or its connection was gone.
type ingressCounts struct {
	received, accepted, rejected, dropped uint64
	bytesIn                               uint64 // payload bytes

	waiting int           // publishes currently waiting for room
	waits   WaitHistogram // completed waits, from start to end
	parked  WaitHistogram // waits of admitted publishes for room in subscriber queues
	// blocked is the time spent at each of the two checkpoints, indexed by checkpoint number.
	blocked [publishQueueCheckpoint + 1]WaitHistogram

	inlineRuns   transport.Wakeups // publishes fanned out directly by a client stream's goroutine
	executorRuns transport.Wakeups // wake-ups of shards and of goroutines started on demand
	connHigh     int64             // peak bytes held by any one connection
}

// tenantCounts counts one tenant's messages that found no room, indexed by the limit that was full.
type tenantCounts struct {
	dropped, rejected [numReasons]uint64
	gone              [numReasons]uint64 // the connection ended while the messages waited
}

// A tenantIngress is the state of one tenant over all work queues.
type tenantIngress struct {
	tenantCounts
	bytes budget // limits the tenant's in-flight bytes
}

// countReceived counts a batch as received. Like all functions in this file except
// countUnsubmitted, it requires in.mu to be held.
func (in *ingress) countReceived(b *batch) {
	in.counts.received += uint64(b.count)
	in.counts.bytesIn += uint64(b.payloadSize)
}

// countAccepted counts an admitted batch, which has taken its bytes. The batch is pending until
// finishPublish.
func (in *ingress) countAccepted(b *batch) {
	in.countReceived(b)
	in.counts.accepted += uint64(b.count)
	in.counts.connHigh = max(in.counts.connHigh, b.ingress.conn.held)
	in.pending++
}

// countRejected counts a batch that found no room and is answered with an error.
func (in *ingress) countRejected(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.rejected += n
	l.rejected += n
	l.tenant.counts.rejected[why] += n
}

// countDropped counts a batch that found no room and gets no answer.
func (in *ingress) countDropped(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.dropped += n
	l.dropped += n
	l.tenant.counts.dropped[why] += n
}

// countGone counts a batch whose connection ended while it waited for room. Only the tenant's
// counts tell it apart from a dropped batch.
func (in *ingress) countGone(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.dropped += n
	l.dropped += n
	l.tenant.counts.gone[why] += n
}

// countBlocked records how long a publish has waited for one limit.
func (in *ingress) countBlocked(limit reason, waited time.Duration) {
	in.counts.blocked[limit.checkpoint()].add(waited)
}

// countUnsubmitted counts messages that were refused before submit, for example because the client
// has no permission. The caller must not hold the lock.
func (in *ingress) countUnsubmitted(messages, payloadBytes int) {
	in.mu.Lock()
	in.counts.received += uint64(messages)
	in.counts.rejected += uint64(messages)
	in.counts.bytesIn += uint64(payloadBytes)
	in.mu.Unlock()
}
