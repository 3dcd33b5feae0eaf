package broker

import "time"

// Trace receives timestamps of sampled batches as they pass through the broker, to show where latency
// arises. Its methods are called concurrently, sometimes with locks held, and must not block.
type Trace interface {
	// Sample decides whether to trace a batch, and returns an id for it. The broker calls it once
	// for each batch, with the first payload. Sample must not keep or change the payload.
	Sample(payload []byte) (id uint64, ok bool)
	// Event reports that a traced batch has reached a stage. subscription is the id of the
	// subscription for StageWrite and StageWritten, and otherwise 0.
	Event(id uint64, stage Stage, subscription uint64, at time.Time)
}

// A Stage is a point on a batch's path through the broker.
type Stage uint8

// The stages in the order in which a batch reaches them.
const (
	StageRead    Stage = iota + 1 // the batch was read, and the client may publish to its stream
	StageFanout                   // the batch will now be offered to all subscriptions of the stream
	StageWrite                    // a write of the batch to a subscription's QUIC stream begins
	StageWritten                  // the write has returned
)

// noSubscription is the subscription id in the events of the stages before StageWrite.
const noSubscription = 0

// traceRead asks Config.Trace whether to trace a batch that was just read. The batch must not be
// empty.
func (b *Broker) traceRead(incoming *batch) {
	t := b.cfg.Trace
	if t == nil {
		return
	}
	incoming.trace, incoming.traced = t.Sample(incoming.firstPayload())
	if incoming.traced {
		t.Event(incoming.trace, StageRead, noSubscription, time.Now())
	}
}

// traceFanout reports StageFanout if the batch is traced.
func (b *Broker) traceFanout(published *batch) {
	if published.traced {
		b.cfg.Trace.Event(published.trace, StageFanout, noSubscription, time.Now())
	}
}

// groupTraced reports whether the current QUIC write, s.group, contains a traced batch. Only the
// goroutine that performs the write may call groupTraced and traceWrite.
func (s *subscription) groupTraced() bool {
	if s.conn.broker.cfg.Trace == nil {
		return false
	}
	for _, e := range s.group.entries {
		if e.traced {
			return true
		}
	}
	return false
}

// traceWrite reports when the write of the group began and when it returned. A replay that begins
// inside a batch is not traced, because the payload that Sample saw is not written.
func (s *subscription) traceWrite(began, returned time.Time) {
	t := s.conn.broker.cfg.Trace
	for _, e := range s.group.entries {
		if e.traced && e.skip == 0 {
			t.Event(e.trace, StageWrite, s.id, began)
			t.Event(e.trace, StageWritten, s.id, returned)
		}
	}
}
