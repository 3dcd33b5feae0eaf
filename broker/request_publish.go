package broker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// This file executes a client's publish requests. publishBinary and publishJSON each turn a request
// into a batch and find its stream; publish does the rest.
//
// An error returned from these three methods ends the client's QUIC stream. A failure that the QUIC
// stream survives is sent to the client as a reply, and the method returns nil.

// publishBinary executes a binary publish frame whose header has just been read.
func (s *clientStream) publishBinary(h wire.Header) error {
	b, err := s.readBatch(h.Length)
	if err != nil {
		return err
	}
	body := b.body(h.Length)
	head, err := wire.ParsePublishHead(h.Flags, body)
	// Even an invalid publish gets a reply, if its request id could be parsed.
	var ack ackRequest
	if head.Acked && s.send != nil {
		ack = ackRequest{form: binaryAck, id: head.RequestID}
	}
	if err != nil {
		b.release()
		return s.refuseInvalid(ack, err)
	}
	publishes := s.publishesIn(head.Count)
	s.countRead(ack, publishes, head.Count)

	st, err := s.targetStream(&head)
	if err != nil {
		b.release()
		s.conn.broker.ingress.countUnsubmitted(head.Count, head.PayloadBytes)
		if forbidden, ok := errors.AsType[*refusal](err); ok && ack.form == noAck {
			return forbidden // without a reply, only the end of the QUIC stream can tell the client
		}
		s.replies.answerPublish(ack, err.Error())
		return nil
	}
	b.setTail(len(body), len(head.Tail), head.Count, head.PayloadBytes)
	if s.conn.broker.cfg.lossless() {
		b.places = publishes
	}
	s.conn.broker.traceRead(b, b.tail, publishes)
	if !head.Acked {
		b = s.joinBuffered(b)
	}
	return s.publish(st, b, ack)
}

// publishJSON executes a publish or publish_batch message. The client gets an ack unless mode is
// "none". mode and id are nil if the message omits them.
func (s *clientStream) publishJSON(scope wire.Scope, payloads [][]byte, id *uint64, mode *wire.AckMode) error {
	var ack ackRequest
	wantsAck := mode == nil || *mode != wire.AckNone
	if wantsAck && s.send != nil {
		if id == nil {
			s.replies.add(wire.Error{Message: "missing request_id for acked publish"})
			return nil
		}
		ack = ackRequest{form: jsonAck, id: *id}
	}
	s.countRead(ack, 1, len(payloads))
	payloadBytes := 0
	for _, p := range payloads {
		payloadBytes += len(p)
	}

	in := s.conn.broker.ingress
	st, err := s.findStream(scope)
	if err != nil {
		in.countUnsubmitted(len(payloads), payloadBytes)
		if forbidden, ok := errors.AsType[*refusal](err); ok {
			forbidden.request = id
			return forbidden
		}
		s.replies.answerPublish(ack, err.Error())
		return nil
	}
	b, err := s.encodeBatch(payloads, payloadBytes)
	if err != nil {
		in.countUnsubmitted(len(payloads), payloadBytes)
		return s.refuseInvalid(ack, err)
	}
	s.conn.broker.traceRead(b, b.tail, 1)
	return s.publish(st, b, ack)
}

// countRead adds the publishes of a frame to the receipt, unless they get an ack.
func (s *clientStream) countRead(ack ackRequest, publishes, messages int) {
	if ack.form == noAck {
		s.receipt.Batches += uint64(publishes)
		s.receipt.Messages += uint64(messages)
	}
}

// encodeBatch copies the payloads of a JSON publish into a new batch. It fails if the batch would
// not fit into an event frame. That can happen although the JSON message did fit into a frame: each
// payload gets a length of 4 bytes, and an empty one takes only two quotes in JSON.
func (s *clientStream) encodeBatch(payloads [][]byte, payloadBytes int) (*batch, error) {
	size := wire.TailLen(payloads)
	limit := s.conn.broker.cfg.MaxFrameBytes - eventHeadBytes
	if size > limit {
		return nil, fmt.Errorf("malformed publish batch: %d bytes as an event batch, more than %d", size, limit)
	}
	b := s.conn.broker.pool.get(size)
	wire.AppendTail(b.body(size)[:0], payloads)
	b.setTail(size, size, len(payloads), payloadBytes)
	return b, nil
}

// targetStream is findStream for a binary publish, with a fast path for the streams in s.routes. It
// must be called before batch.seal overwrites the names that head points to.
func (s *clientStream) targetStream(head *wire.PublishHead) (*stream, error) {
	// The conversions allocate nothing, because the key is written inside the index expression.
	st := s.routes[wire.Scope{
		Tenant:    string(head.Tenant),
		Namespace: string(head.Namespace),
		Stream:    string(head.Stream),
	}]
	if st != nil {
		return st, nil
	}
	return s.findStream(head.Scope())
}

// maxLoggedScope limits the characters that are logged of a name which a client has made up.
const maxLoggedScope = 200

// findStream returns the stream named by scope and caches it in s.routes. The error is a *refusal
// if the client lacks permission, and a plain error if the stream does not exist.
func (s *clientStream) findStream(scope wire.Scope) (*stream, error) {
	if refused := s.allowed(ActionPublish, scope); refused != nil {
		return nil, refused
	}
	st := s.conn.broker.streams[scope]
	if s.reach.add(scope, st != nil); st == nil {
		s.conn.broker.warn("publish refused: stream not found", "remote", s.conn.remote,
			"stream", fmt.Sprintf("%.*s", maxLoggedScope, scope))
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

// refuseLarge answers a frame above Config.MaxFrameBytes, whose body is unread. Only a binary publish with an ack can be
// refused by itself. Any other frame ends the stream, which plain version 1 of the protocol does with a reset.
func (s *clientStream) refuseLarge(h wire.Header) error {
	c, limit := s.conn, s.conn.broker.cfg.MaxFrameBytes
	c.broker.warn("frame above max_frame_bytes refused", "remote", c.remote, "tenant", c.tenantName(), "bytes", h.Length, "limit", limit)
	why := fmt.Sprintf("%s: %d bytes, and the broker's max_frame_bytes is %d", wire.PrefixTooLarge, h.Length, limit)
	switch {
	case !s.notices || s.send == nil:
		return &violation{code: transport.CodeLimit, err: errors.New(why)}
	case h.Flags != wire.FlagPublish|wire.FlagAcked:
		return &refusal{code: transport.CodeLimit, message: why}
	}
	var id [8]byte // begins the body
	if err := s.in.Body(id[:]); err != nil {
		return err
	}
	if err := s.in.Discard(h.Length - len(id)); err != nil { // first, because a frame that is cut off is sent again
		return err
	}
	s.replies.answerPublish(ackRequest{form: binaryAck, id: binary.BigEndian.Uint64(id[:])}, why)
	return nil
}

// publish submits a batch to the ingress, which queues it and then offers it to all subscriptions.
// The client gets its reply as soon as the batch is admitted or refused. With AckOnCommit, the ack
// of an admitted batch is deferred until all subscriptions have been offered the batch.
//
// publish takes over the caller's reference to the batch.
func (s *clientStream) publish(st *stream, b *batch, ack ackRequest) error {
	if b.count == 0 { // there is nothing to publish
		b.release()
		s.replies.answerPublish(ack, "")
		return nil
	}

	wantsAck := ack.form != noAck
	ackIsDeferred := wantsAck && s.replies.ackOnCommit
	number := s.conn.broker.publishes.Add(1)
	s.lonePublish = wantsAck && !ackIsDeferred && len(s.replies.out) == 0 && number == s.lastPublish+1
	s.lastPublish = number
	var deferred deferredAck
	if ackIsDeferred {
		deferred = deferredAck{to: &s.replies, seq: s.replies.reserve(ack)}
	}
	b.ingress.ack = deferred

	fullLimit, err := s.admit(st, b, wantsAck)
	if err != nil {
		b.release()
		if ackIsDeferred {
			s.replies.withdrawNewest()
		}
		return err
	}
	if fullLimit != reasonNone {
		b.release()
		if fullLimit == reasonClosed { // the shutdown has run out of time, and no subscriber hears of this loss
			s.owesReceipt = false
		}
		if ackIsDeferred {
			deferred.complete(fullLimit.message())
		} else {
			s.replies.answerPublish(ack, fullLimit.message())
		}
		return nil
	}
	if ackIsDeferred {
		s.replies.startAckWait(deferred.seq) // the ingress sends the ack
	} else {
		s.replies.answerPublish(ack, "")
	}
	return nil
}

// flushBeforeRead writes the replies, but lets the deliveries of a lone publish go first. Go runs first the goroutine that was woken
// last, so on one thread QUIC would otherwise pack the ack before them. With 8 publishers, the yield made p99 a third longer.
func (s *clientStream) flushBeforeRead() error {
	if s.lonePublish && runtime.GOMAXPROCS(0) == 1 {
		runtime.Gosched()
	}
	s.lonePublish = false
	s.confirmReads()
	return s.replies.flush()
}

// admit hands the batch to the ingress, and waits for room if the enqueue policy says so. It returns
// reasonNone if the batch was admitted. Otherwise it returns the limit that had no room, and the
// caller still owns the batch. The error is errGone if the connection ended during the wait.
func (s *clientStream) admit(st *stream, b *batch, wantsAck bool) (fullLimit reason, err error) {
	in := s.conn.broker.ingress
	b.ingress.held = b.bodyBytes()
	b.ingress.conn = &s.conn.publishBudget
	policy := in.cfg.enqueuePolicy(wantsAck)
	fullLimit, mustWait := in.submit(b, &st.lane, policy, &s.admission)
	if mustWait {
		return s.awaitAdmission(policy)
	}
	if policy == enqueueDrop && fullLimit != reasonNone && fullLimit != reasonClosed {
		st.reportIngressDrop(fullLimit, uint64(b.count))
	}
	// A reader with a backlog never blocks, and can fill every queue within one time slice.
	if st.writerNeedsTurn.Load() && st.writerNeedsTurn.Swap(false) {
		runtime.Gosched()
	}
	return fullLimit, nil
}

// awaitAdmission waits until the submitted publish is admitted, the wait times out or the
// connection ends. A publish that its client will send again does not wait in a stream that is replaced. The results are
// those of admit.
func (s *clientStream) awaitAdmission(policy enqueuePolicy) (fullLimit reason, err error) {
	s.confirmReads()
	s.replies.handOver() // do not hold back earlier replies during the wait
	defer s.replies.takeOver()
	s.conn.waitingPublishes.Add(1)
	defer s.conn.waitingPublishes.Add(-1)

	in := s.conn.broker.ingress
	var expired <-chan time.Time // nil if there is no timeout
	if policy != enqueueBackpressure {
		timer := time.NewTimer(in.cfg.PublishQueueWait)
		defer timer.Stop()
		expired = timer.C
	}
	count := in.countRejected
	select {
	case <-s.admission.admitted:
		return reasonNone, nil
	case <-s.replaced():
		count, err = nil, errGone
	case <-s.conn.gone:
		if count, err = in.countGone, errGone; s.ledger != nil && transport.MayResume(context.Cause(s.conn.quic.Context())) {
			count = nil
		}
	case <-expired:
	}

	if fullLimit = in.giveUp(&s.admission, count); fullLimit == reasonNone {
		return reasonNone, nil // admitted just in time
	}
	return fullLimit, err
}

const (
	// maxInitialBuffer limits the memory that is allocated for a frame when only its header has
	// arrived. A batch of 64 payloads of 4 KiB fits, so it is never copied to a larger buffer.
	maxInitialBuffer = 512 << 10
	// bufferGrowth is the factor by which the buffer grows each time the client has filled it. So a
	// large frame is copied only a few times, and the client has sent at least an eighth of the
	// bytes that the new buffer is for.
	bufferGrowth = 8
)

// readBatch reads a frame body of bodyLen bytes into a new batch.
//
// A client can announce a large frame and then send nothing, so the memory is allocated step by
// step as the data arrives: for 16 MiB, first 512 KiB, then 4 MiB, and then all of it. Each step is
// charged against Config.UnfinishedMaxBytes.
func (s *clientStream) readBatch(bodyLen int) (*batch, error) {
	size := min(bodyLen, maxInitialBuffer)
	if bodyLen > smallBody {
		if err := s.takeBytes(size); err != nil {
			return nil, err
		}
	}
	b := s.conn.broker.pool.get(size)
	filled := 0
	for {
		if err := s.in.Body(b.body(size)[filled:]); err != nil {
			b.release()
			return nil, err
		}
		if size == bodyLen {
			return b, nil
		}
		filled = size
		size = min(bodyLen, bufferGrowth*size)
		larger, err := s.growBatch(b, filled, size)
		if err != nil {
			return nil, err
		}
		b = larger
	}
}

// growBatch moves the body of old, oldSize bytes, to a new batch with room for newSize bytes. It
// releases old, even if it fails.
func (s *clientStream) growBatch(old *batch, oldSize, newSize int) (*batch, error) {
	if err := s.takeBytes(newSize); err != nil {
		old.release()
		return nil, err
	}
	larger := s.conn.broker.pool.get(newSize)
	copy(larger.body(newSize), old.body(oldSize))
	old.release()
	s.returnBytes(oldSize)
	return larger, nil
}
