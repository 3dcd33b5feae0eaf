package client

import "time"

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
func (w *worker) traceWrite(a *Ack, begin, end time.Time) {
	const noSubscription = 0
	t := w.publisher.cfg.Trace
	t.Event(a.traceID, StageWrite, noSubscription, begin)
	t.Event(a.traceID, StageWritten, noSubscription, end)
}

// traceArrival reports StageArrived for each traced payload in a frame that has just been decoded.
func (s *Subscription) traceArrival(ev Events) {
	t := s.client.cfg.Trace
	if t == nil {
		return
	}
	var at time.Time // the clock is read only if the frame has a traced payload
	for _, p := range ev.Payloads {
		id, traced := t.Sample(p)
		if !traced {
			continue
		}
		if at.IsZero() {
			at = time.Now()
		}
		t.Event(id, StageArrived, s.id, at)
	}
}
