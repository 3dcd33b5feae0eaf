package client

import (
	"maps"
	"sync/atomic"
	"time"

	"felix/client/endpoint"
	"felix/internal/felix/transport"
)

// PublisherStats holds a Publisher's counters, accumulated since NewPublisher. A Publisher sends
// batches of messages through workers, one per QUIC stream. The counters are not read as one atomic
// snapshot, so they may disagree slightly while the Publisher is sending.
type PublisherStats struct {
	// Totals accepted by Publish.
	Batches  uint64 `json:"batches"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"` // payload bytes

	// Totals written to QUIC.
	Written        uint64 `json:"written"` // messages
	WrittenBatches uint64 `json:"written_batches"`
	WrittenFrames  uint64 `json:"written_frames"` // fewer than the batches if some have shared a frame
	WrittenBytes   uint64 `json:"written_bytes"`  // encoded frame bytes
	Writes         uint64 `json:"writes"`         // calls of Write on a QUIC stream

	// Totals acknowledged by the broker.
	Acked        uint64 `json:"acked"` // messages
	AckedBatches uint64 `json:"acked_batches"`

	// Uncommitted counts the messages whose Ack has resolved with ErrUncommitted. They are neither acked nor refused.
	Uncommitted uint64 `json:"uncommitted"`
	// Refused counts the messages that the broker refused, by error text.
	Refused map[string]uint64 `json:"refused"`
	// Failed counts the accepted messages that were lost when their worker ended, by FailCause. A
	// message sent without acks is not counted once it is written, even if the connection then breaks;
	// Close reports such messages.
	Failed map[string]uint64 `json:"failed"`

	// BlockedAdmissionNs is the total time that Publish waited for the byte budget,
	// Config.PublishInflightBytes.
	BlockedAdmissionNs int64 `json:"blocked_admission_ns"`
	// BlockedQueueNs is the total time that Publish and Flush waited for room in a worker's queue.
	BlockedQueueNs int64 `json:"blocked_queue_ns"`
	// BlockedWriteNs is the total time that the workers spent in Write.
	BlockedWriteNs int64 `json:"blocked_write_ns"`

	// AdmittedHighWaterBytes is the peak use of the byte budget.
	AdmittedHighWaterBytes int64 `json:"admitted_high_water_bytes"`
	// QueueHighWater is the peak number of batches queued for any one worker.
	QueueHighWater int `json:"queue_high_water"`

	// WriterWakeups counts how often the writing goroutines woke up, and how many batches (Items) and
	// frame bytes (Bytes) they wrote.
	WriterWakeups endpoint.Wakeups `json:"writer_wakeups"`
	// AckWakeups counts how often the ack readers woke up, and how many acks (Items) they read.
	AckWakeups endpoint.Wakeups `json:"ack_wakeups"`

	Workers      int `json:"workers"`
	WorkersEnded int `json:"workers_ended"` // workers that have failed
	// QUICStreamsUsed has one entry for each connection of the pool.
	QUICStreamsUsed []ConnStreams `json:"quic_streams_used"`
}

// ConnStreams is the number of QUIC streams of a connection that have carried at least one batch.
type ConnStreams struct {
	ConnID      string `json:"conn_id"` // same as in endpoint.ConnStats
	QUICStreams int    `json:"quic_streams"`
}

// Stats returns the totals so far. It may be called at any time, even after Close.
func (p *Publisher) Stats() PublisherStats {
	s := PublisherStats{
		BlockedAdmissionNs:     p.budgetWaitNs.Load(),
		AdmittedHighWaterBytes: p.admission.highWater.Load(),
		Workers:                len(p.workers),
		Uncommitted:            p.uncommitted.Load(),
	}
	for _, w := range p.workers {
		s.add(w.queue.snapshot(), &w.workerCounters)
		if w.failure() != nil {
			s.WorkersEnded++
		}
	}
	s.QUICStreamsUsed = p.streamsUsed()

	p.mu.Lock()
	defer p.mu.Unlock()
	s.Refused = maps.Clone(p.refused)
	s.Failed = maps.Clone(p.failed)
	return s
}

// add includes the counters of one worker in s.
func (s *PublisherStats) add(q queueCounts, c *workerCounters) {
	s.Batches += q.accepted.batches
	s.Messages += q.accepted.messages
	s.Bytes += q.payloadBytes

	s.WrittenBatches += c.written.batches.Load()
	s.Written += c.written.messages.Load()
	s.WrittenFrames += c.wireFrames.Load()
	s.WrittenBytes += c.wireBytes.Load()
	s.Writes += c.writeCalls.Load()

	s.AckedBatches += c.acked.batches.Load()
	s.Acked += c.acked.messages.Load()

	s.BlockedQueueNs += int64(q.waited)
	s.QueueHighWater = max(s.QueueHighWater, q.highWater)
	s.BlockedWriteNs += c.writeNs.Load()

	s.WriterWakeups.Add(c.writerWakeups.Snapshot())
	s.AckWakeups.Add(c.ackWakeups.Snapshot())
}

// streamsUsed counts, for each connection, the workers that have written at least one batch.
func (p *Publisher) streamsUsed() []ConnStreams {
	used := make([]ConnStreams, len(p.slots))
	for i, conn := range p.conns() {
		used[i].ConnID = conn.ID()
	}
	// Every connection has the same number of workers, and they are adjacent in p.workers.
	workersPerConn := len(p.workers) / len(p.slots)
	for i, w := range p.workers {
		if w.written.batches.Load() > 0 {
			used[i/workersPerConn].QUICStreams++
		}
	}
	return used
}

// workerCounters are one worker's contribution to PublisherStats, beside that of its queue. They are safe for concurrent use.
type workerCounters struct {
	written atomicTally // to QUIC
	acked   atomicTally // by the broker

	wireFrames atomic.Uint64
	wireBytes  atomic.Uint64 // bytes of written frames
	writeCalls atomic.Uint64

	writeNs atomic.Int64 // time spent in Write

	writerWakeups transport.WakeupMeter
	ackWakeups    transport.WakeupMeter
}

// atomicTally is a number of batches and the messages in them.
type atomicTally struct{ batches, messages atomic.Uint64 }

// add counts the batches of f.
func (t *atomicTally) add(f *outFrame) {
	t.batches.Add(f.carries.batches)
	t.messages.Add(f.carries.messages)
}

// SubscriptionStats holds the counters of one subscription, accumulated since it began.
//
// The message counts are read together under a lock, so they always add up:
//
//	Messages = DeliveredMsgs + DroppedMsgs + QueuedMsgs + DiscardedMsgs
type SubscriptionStats struct {
	ID    uint64 `json:"id"`
	Local string `json:"local"` // see Subscription.LocalAddr
	Scope string `json:"scope"` // the subscribed stream, as tenant/namespace/stream

	// Totals read from the QUIC stream. A frame carries one or more messages.
	Frames   uint64 `json:"frames"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"` // payload bytes

	// What became of the messages.
	DeliveredMsgs uint64 `json:"delivered_msgs"` // returned by Next
	DroppedMsgs   uint64 `json:"dropped_msgs"`   // dropped by the policy, because the queue was full
	DroppedFrames uint64 `json:"dropped_frames"` // the frames that held DroppedMsgs
	QueuedMsgs    uint64 `json:"queued_msgs"`    // currently waiting for Next
	DiscardedMsgs uint64 `json:"discarded_msgs"` // still queued when Close was called

	// QueueHighWater is the peak number of queued frames. It is 0 under PolicyBlock, which has no
	// queue until the broker stops, except with Config.Reconnect.
	QueueHighWater int `json:"queue_high_water"`

	// Wakeups counts how often the goroutine that reads the QUIC stream woke up, and how many frames
	// (Items) and bytes (Bytes) it received.
	Wakeups endpoint.Wakeups `json:"wakeups"`
}

// Stats returns the totals so far. It may be called at any time, even after Close.
func (s *Subscription) Stats() SubscriptionStats {
	s.mu.Lock()
	st := s.stats
	s.mu.Unlock()
	st.ID = s.ID()
	st.Local = s.LocalAddr()
	st.Scope = s.scope.String()
	st.Wakeups = s.wakeups.Snapshot()
	return st
}

// countFrame counts a frame that was read from the QUIC stream.
func (c *SubscriptionStats) countFrame(payloads [][]byte) {
	c.Frames++
	c.Messages += uint64(len(payloads))
	for _, p := range payloads {
		c.Bytes += uint64(len(p))
	}
}

// Wakeups counts how often a goroutine woke up, and how many items and bytes it handled each time. It is
// the type of the wake-up counts in PublisherStats and SubscriptionStats.
type Wakeups = endpoint.Wakeups

// Trace follows individual batches of messages through the client, for example to find out where time
// is spent. Its methods are called concurrently and on the message path, so they must not block.
type Trace interface {
	// Sample reports whether to trace the batch that payload belongs to, and returns an id for the
	// batch. The payload is valid only during the call.
	//
	// A publisher calls Sample once per batch, with the first payload. A subscriber calls Sample for
	// every payload, because a received frame can hold several batches or part of a batch.
	Sample(payload []byte) (id uint64, ok bool)
	// Event records the time at which a traced batch reached a stage. For StageArrived, subscription is
	// the id of the receiving subscription; for the other stages it is 0.
	Event(id uint64, stage Stage, subscription uint64, at time.Time)
}

// Stage is a point on a batch's path through the client.
type Stage uint8

// The stages, in order. Before StageWrite, the batch waits in Publish and in the worker's queue.
// After StageArrived, it waits until the application calls Next.
const (
	StageWrite   Stage = iota + 1 // the write to QUIC that contains the batch begins
	StageWritten                  // the write has returned
	StageArrived                  // the event frame has been read completely and decoded
)

// traceWrite reports the start and end times of the write that contained a traced batch.
func (w *worker) traceWrite(id uint64, begin, end time.Time) {
	const noSubscription = 0
	t := w.publisher.cfg.Trace
	t.Event(id, StageWrite, noSubscription, begin)
	t.Event(id, StageWritten, noSubscription, end)
}

// traceArrival reports StageArrived for each traced payload in a frame that has just been decoded.
func (s *Subscription) traceArrival(payloads [][]byte) {
	t := s.client.cfg.Trace
	if t == nil {
		return
	}
	var at time.Time // the clock is read only if the frame has a traced payload
	for _, p := range payloads {
		id, traced := t.Sample(p)
		if !traced {
			continue
		}
		if at.IsZero() {
			at = time.Now()
		}
		t.Event(id, StageArrived, s.ID(), at)
	}
}
