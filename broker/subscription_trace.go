package broker

import "time"

// TraceWrites decides whether to report the writes to a new subscription, which has this id and reads this stream. It returns
// the function that takes them, or nil. That function is called after each successful write, sometimes with locks held, and
// must not block. Different subscriptions may call concurrently.
type TraceWrites func(subscription uint64, stream Scope) func(Write)

// Write describes one write to the QUIC stream of a subscription.
type Write struct {
	At       time.Time     // when it was issued
	Took     time.Duration // until QUIC had accepted all of it
	Slept    time.Duration // for which the writer had waited for work since the previous write
	Bytes    int           // with the heads of frames and messages
	Messages int
	Inline   bool // the feeder has written it, and the writer slept on
}

// writeWatch times the sleep of a traced subscription's writer. A nil writeWatch does nothing. Only the goroutine that may
// write calls its methods: the writer, or the feeder while it holds s.mu and the writer is idle.
type writeWatch struct {
	report      func(Write)
	asleepSince time.Time
	slept       time.Duration // since the previous write
}

// newWriteWatch returns nil unless trace wants the writes of the subscription.
func newWriteWatch(trace TraceWrites, id uint64, st *stream) *writeWatch {
	if trace == nil {
		return nil
	}
	if report := trace(id, st.scope); report != nil {
		return &writeWatch{report: report}
	}
	return nil
}

func (w *writeWatch) fallAsleep() {
	if w != nil {
		w.asleepSince = time.Now()
	}
}

func (w *writeWatch) wakeUp() {
	if w != nil {
		w.slept += time.Since(w.asleepSince)
	}
}

// wrote reports the write of g, which has all fields but Slept and Messages.
func (w *writeWatch) wrote(g *writeGroup, write Write) {
	if write.Inline {
		w.slept += write.At.Sub(w.asleepSince)
		w.asleepSince = write.At.Add(write.Took)
	}
	write.Slept, write.Messages = w.slept, int(g.msgs)
	w.slept = 0
	w.report(write)
}
