package client

import "time"

// batchState is what a worker needs to know about a published batch while it sends the batch and
// waits for the broker's acknowledgement (ack). It is embedded in the batch's Ack, so that it needs
// no allocation of its own, and is unused once the Ack has resolved.
type batchState struct {
	// Set by Publish, before the batch is queued.
	frame       *buffer // the encoded frame; nil after the write
	requestID   uint64  // identifies the batch in the broker's ack; 0 without acks
	budgetBytes int64   // bytes taken from Config.PublishInflightBytes
	messages    uint64  // number of messages in the batch
	traceID     uint64  // id for Config.Trace, if traced
	traced      bool    // Config.Trace follows this batch
	wantsAck    bool    // the broker will send an ack

	// flushMarker marks a placeholder that Flush queues instead of a batch. It has no frame, and
	// resolves after all earlier batches.
	flushMarker bool

	// noAckBefore counts the batches without acks that were written to the QUIC stream before this
	// batch. The broker reads in order, so this batch's ack also confirms those earlier batches.
	noAckBefore tally
	// sentAt is the time at which Write returned, and zero until then. It is guarded by worker.mu.
	sentAt time.Time
}

// newFlushMarker returns an Ack that stands for no batch. See batchState.flushMarker.
func newFlushMarker() *Ack {
	return &Ack{batchState: batchState{flushMarker: true}}
}

// tally is a number of batches and the messages in them.
type tally struct{ batches, messages uint64 }

// add counts the batch that a stands for.
func (t *tally) add(a *Ack) {
	t.batches++
	t.messages += a.messages
}

func (t tally) plus(u tally) tally {
	return tally{batches: t.batches + u.batches, messages: t.messages + u.messages}
}

func (t tally) minus(u tally) tally {
	return tally{batches: t.batches - u.batches, messages: t.messages - u.messages}
}
