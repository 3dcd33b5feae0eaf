package client

import (
	"cmp"
	"errors"
	"slices"

	"felix/internal/felix/wire"
)

// The broker does not answer a publish without acks, even if it has no such stream. So a worker sends a stream check before the
// first one for each logical stream: a publish with a request id and no messages (wire.AuthOK.ChecksStreams). No batch waits for
// the answer. Flush does, as for any ack.

// streamChecks is what a worker knows from its stream checks. It is guarded by worker.mu.
type streamChecks struct {
	asked  map[wire.Scope]bool // on the current QUIC stream, and not refused; nil if its broker answers no checks
	latest wire.Scope          // one of asked, or zero; it spares most frames the lookup

	first     error // the first refusal, for Close
	unflushed error // the first one that no Flush has reported
}

// begin starts anew for another QUIC stream, whose broker may have other logical streams.
func (c *streamChecks) begin(answered bool) {
	c.asked, c.latest = nil, wire.Scope{}
	if answered {
		c.asked = map[wire.Scope]bool{}
	}
}

// addStreamChecks puts a check before each frame of the group that needs one. The caller must hold w.mu.
func (w *worker) addStreamChecks() {
	c := &w.checks
	for i := 0; i < len(w.group) && c.asked != nil; i++ {
		f := w.group[i]
		if f.wantsAck() || f.scope == c.latest {
			continue
		}
		if c.latest = f.scope; !c.asked[f.scope] {
			c.asked[f.scope] = true
			check := w.ownFrame(f.scope, wire.AckPerBatch)
			check.streamCheck = true
			w.group = slices.Insert(w.group, i, check)
		}
	}
}

// takeStreamCheck takes the broker's answer to a check. After a refusal, the next batch for that stream has a check again, so
// that the next Flush reports it too. The caller must hold w.mu.
func (w *worker) takeStreamCheck(scope wire.Scope, r reply) {
	if !r.refused {
		return
	}
	c := &w.checks
	delete(c.asked, scope)
	c.latest = wire.Scope{}
	var refusal error = &PublishError{Message: r.refusal}
	c.first, c.unflushed = cmp.Or(c.first, refusal), cmp.Or(c.unflushed, refusal)
	w.publisher.client.losses.addOnce(loss{text: "publishes without acks are refused", stream: scope, reason: r.refusal})
}

// firstRefusal returns the first refusal of a stream check, or nil.
func (p *Publisher) firstRefusal() (refusal error) {
	for _, w := range p.workers {
		w.mu.Lock()
		refusal = cmp.Or(refusal, w.checks.first)
		w.mu.Unlock()
	}
	return refusal
}

// withRefusal joins two errors, of which either may be nil. A lone one keeps its type.
func withRefusal(err, refusal error) error {
	if err == nil || refusal == nil {
		return cmp.Or(err, refusal)
	}
	return errors.Join(err, refusal)
}
