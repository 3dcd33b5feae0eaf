package broker

import (
	"errors"
	"fmt"
	"time"

	"felix/internal/wire"
)

// publishBinary handles a binary publish frame. It reads the body into a pooled batch, finds the
// target stream and publishes the batch.
func (s *clientStream) publishBinary(h wire.Header) error {
	b, err := s.readBatch(h.Length)
	if err != nil {
		return err
	}
	body := b.body(h.Length)
	head, err := wire.ParsePublishHead(h.Flags, body)
	var ack ackRequest
	if head.Acked && s.send != nil { // set even for an invalid publish, if its request id is valid
		ack = ackRequest{binaryAck, head.RequestID}
	}
	if err != nil {
		b.release()
		return s.refuseInvalid(ack, err)
	}
	// The stream must be looked up before batch.seal overwrites its name. Building the key
	// allocates nothing, because the compiler sees that it is used only for the look-up.
	st := s.routes[wire.Scope{Tenant: string(head.Tenant), Namespace: string(head.Namespace), Stream: string(head.Stream)}]
	if st == nil { // the client's first publish to this stream
		if st, err = s.findStream(head.Scope()); err != nil {
			b.release()
			s.conn.broker.ingress.countUnsubmitted(head.Count, head.PayloadBytes)
			var refused *refusal
			if ack.form == noAck && errors.As(err, &refused) {
				return refused // ends the QUIC stream, because the client wants no reply to the publish
			}
			s.replies.answerPublish(ack, err.Error())
			return nil
		}
	}
	b.setTail(len(body), len(head.Tail), head.Count, head.PayloadBytes)
	return s.publish(st, b, ack)
}

// publishJSON executes a publish or publish_batch message. The client gets an ack unless mode is
// "none". mode and id are nil if the message omits them.
func (s *clientStream) publishJSON(scope wire.Scope, payloads [][]byte, id *uint64, mode *wire.AckMode) error {
	var ack ackRequest
	if s.send != nil && (mode == nil || *mode != wire.AckNone) {
		if id == nil {
			s.replies.add(wire.Error{Message: "missing request_id for acked publish"})
			return nil
		}
		ack = ackRequest{jsonAck, *id}
	}
	count, size := len(payloads), 0
	for _, p := range payloads {
		size += len(p)
	}
	in := s.conn.broker.ingress
	st, err := s.findStream(scope)
	if err != nil {
		in.countUnsubmitted(count, size)
		var refused *refusal
		if errors.As(err, &refused) {
			refused.request = id
			return refused
		}
		s.replies.answerPublish(ack, err.Error())
		return nil
	}
	// The batch may be larger than the JSON message: each payload gets a length of 4 bytes, and an
	// empty one takes only two quotes in JSON.
	tailLen := wire.TailLen(payloads)
	if limit := in.cfg.MaxFrameBytes - eventHeadBytes; tailLen > limit {
		in.countUnsubmitted(count, size)
		return s.refuseInvalid(ack, fmt.Errorf("malformed publish batch: %d bytes as an event batch, more than %d", tailLen, limit))
	}
	b := s.conn.broker.pool.get(tailLen)
	wire.AppendTail(b.body(tailLen)[:0], payloads)
	b.setTail(tailLen, tailLen, count, size)
	return s.publish(st, b, ack)
}

// findStream returns the stream named by scope and caches it in s.routes. The error is a *refusal
// if the client lacks permission, and a plain error if the stream does not exist.
func (s *clientStream) findStream(scope wire.Scope) (*stream, error) {
	if refused := s.allowed(ActionPublish, scope); refused != nil {
		return nil, refused
	}
	st := s.conn.broker.streams[scope]
	if st == nil {
		return nil, errors.New(streamNotFound(scope))
	}
	if s.routes == nil {
		s.routes = make(map[wire.Scope]*stream)
	}
	s.routes[scope] = st // the map stays small: only streams that exist are added
	return st, nil
}

// refuseInvalid answers an invalid publish. If the client wants no reply, it returns an error that
// ends the QUIC stream.
func (s *clientStream) refuseInvalid(ack ackRequest, err error) error {
	if ack.form == noAck {
		return protocolError(err)
	}
	s.replies.answerPublish(ack, err.Error())
	return nil
}

// publish submits a batch to the ingress, which queues it and then offers it to all subscriptions.
// If the ingress has no room, the enqueue policy decides whether the batch waits, is refused or is
// dropped. The client gets its reply as soon as the batch is admitted or refused. With AckOnCommit,
// the ack of an admitted batch is deferred until all subscriptions have been offered the batch.
//
// publish takes over the caller's reference to the batch.
func (s *clientStream) publish(st *stream, b *batch, ack ackRequest) error {
	if b.count == 0 { // there is nothing to publish
		b.release()
		s.replies.answerPublish(ack, "")
		return nil
	}
	s.conn.broker.traceRead(b)
	in := s.conn.broker.ingress
	var deferred deferredAck // stays zero if the reply is immediate or not wanted
	if s.replies.ackOnCommit && ack.form != noAck {
		deferred = deferredAck{&s.replies, s.replies.reserve(ack)}
	}
	b.ingress.held, b.ingress.conn, b.ingress.ack = b.bodyBytes(), &s.conn.publishBudget, deferred
	policy := in.cfg.enqueuePolicy(ack.form != noAck)
	// fullLimit is the limit that has no room, or reasonNone if the batch is admitted.
	fullLimit, mustWait := in.submit(b, &st.lane, policy, &s.admission)
	if mustWait {
		var err error
		if fullLimit, err = s.awaitAdmission(policy); err != nil {
			b.release()
			return err
		}
	}
	switch {
	case fullLimit == reasonNone && deferred.to != nil:
		s.replies.startAckWait(deferred.seq) // the ingress sends the ack
	case fullLimit == reasonNone:
		s.replies.answerPublish(ack, "")
	default:
		b.release()
		if deferred.to != nil {
			deferred.complete(fullLimit.message())
		} else {
			s.replies.answerPublish(ack, fullLimit.message())
		}
	}
	return nil
}

// awaitAdmission waits until the submitted publish is admitted, and then returns reasonNone. On a
// timeout it returns the limit that had no room. If the connection ends, it returns errGone. In
// both cases the caller owns the batch again.
func (s *clientStream) awaitAdmission(policy enqueuePolicy) (fullLimit reason, err error) {
	s.replies.handOver() // do not hold back earlier replies during the wait
	defer s.replies.takeOver()
	s.conn.waitingPublishes.Add(1)
	defer s.conn.waitingPublishes.Add(-1)
	in := s.conn.broker.ingress
	var expired <-chan time.Time // nil if there is no timeout
	if policy == enqueueWait {
		timer := time.NewTimer(in.cfg.PublishQueueWait)
		defer timer.Stop()
		expired = timer.C
	}
	gone := false
	select {
	case <-s.admission.admitted:
		return reasonNone, nil
	case <-s.conn.gone:
		gone = true
	case <-expired:
	}
	fullLimit = in.giveUp(&s.admission, gone)
	if gone && fullLimit != reasonNone { // reasonNone means that the publish was admitted just in time
		return fullLimit, errGone
	}
	return fullLimit, nil
}
