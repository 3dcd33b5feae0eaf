package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/wire"
)

// This file reports drops, to the log and to the subscribers. They happen when the broker has no time to
// spare, so the goroutine that drops only counts, and a timer or a writer does the rest.

// A dropCause is the limit that has made the broker drop a message.
type dropCause uint8

const (
	dropConnBytes dropCause = iota
	dropInflightBytes
	dropPublishQueue
	dropQueueCapacity
	dropQueueBytes
	dropTotalBytes
	dropOutbox
	dropForgotten
	numDropCauses
)

var dropCauses = [numDropCauses]struct {
	checkpoint int
	setting    string
}{
	dropConnBytes:     {3, "pub_conn_inflight_bytes"},
	dropInflightBytes: {3, "pub_inflight_bytes"},
	dropPublishQueue:  {4, "pub_queue_depth"},
	dropQueueCapacity: {5, "subscriber_queue_capacity"},
	dropQueueBytes:    {5, "subscriber_queue_max_bytes"},
	dropTotalBytes:    {5, "subscriber_queue_max_bytes_total"},
	dropOutbox:        {6, "subscriber_lane_queue_depth"},
	dropForgotten:     {5, "log_capacity"},
}

var ingressDropCauses = [numReasons]dropCause{
	reasonConnBytes: dropConnBytes,
	reasonBytes:     dropInflightBytes,
	reasonItems:     dropPublishQueue,
}

// A dropLog sums up the drops of one stream and cause between two lines of the log.
type dropLog struct {
	unlogged   atomic.Uint64 // messages
	quietUntil atomic.Int64  // nanoseconds since the broker started
	writing    sync.Mutex    // lets Close wait for a line that is being written
}

// logDrop logs the first drop of a cause at once, and the sum of later ones every periodDuration.
func (s *stream) logDrop(cause dropCause, msgs uint64) {
	l := &s.dropLogs[cause]
	if first := l.unlogged.Add(msgs) == msgs; first {
		delay := time.Duration(l.quietUntil.Load()) - time.Since(s.broker.startedAt)
		time.AfterFunc(delay, func() { s.flushDropLog(cause) })
	}
}

func (s *stream) flushDropLog(cause dropCause) {
	l := &s.dropLogs[cause]
	l.writing.Lock()
	defer l.writing.Unlock()
	l.quietUntil.Store(int64(time.Since(s.broker.startedAt) + periodDuration))
	if msgs := l.unlogged.Swap(0); msgs > 0 {
		c := dropCauses[cause]
		s.broker.warn("messages dropped", "count", msgs, "stream", s.scope.String(), "checkpoint", c.checkpoint, "setting", c.setting)
	}
}

// flushDropLogs logs the drops that still wait for their line.
func (b *Broker) flushDropLogs() {
	for _, s := range b.streamList {
		for cause := range numDropCauses {
			s.flushDropLog(cause)
		}
	}
}

// ingressNoticeDelay is how long drops at the ingress collect before the subscribers are told. Telling
// them of each would cost as much as the fan-out for which there was no room.
const ingressNoticeDelay = 10 * time.Millisecond

// reportIngressDrop tells the log and the subscribers of a publish that was dropped at checkpoint 3 or 4.
func (s *stream) reportIngressDrop(why reason, msgs uint64) {
	s.logDrop(ingressDropCauses[why], msgs)
	s.lostAtIngress.Add(msgs)
	if s.noticePlanned.Swap(true) {
		return
	}
	time.AfterFunc(ingressNoticeDelay, func() {
		s.noticePlanned.Store(false)
		for _, sub := range s.subscriptions() {
			sub.reportIngressLoss()
		}
	})
}

// notices is the state behind the wire.EventNotice frames of a subscription. The writer sends one in front
// of its next write after a drop, when no event follows a drop, and at the end of a drain. A notice takes no
// place in a queue, so it is never dropped itself. The state is guarded by subscription.mu.
type notices struct {
	wanted bool // the client has asked for notices; immutable

	untold      bool   // a count has risen since the last notice, or caughtUp is set
	caughtUp    bool   // the next notice ends a paced replay
	overtakenAt uint64 // and says this with it
	known       uint64 // the client can tell the fate of each message below this offset
	holeEnd     uint64 // the offset that follows the newest dropped message
	recovered   uint64 // dropped messages that a handover has replayed

	ingressBefore uint64 // stream.lostAtIngress when the subscription began
	ingress       uint64 // its rise since then
}

// due reports whether the client has yet to learn of a loss.
func (n *notices) due() bool { return n.wanted && (n.untold || n.known < n.holeEnd) }

// reportDrop tells the log and the client that the batch e was dropped. The caller must hold s.mu.
func (s *subscription) reportDrop(cause dropCause, e queued) {
	s.reportHole(cause, e.start(), e.nextOffset())
}

// reportHole is reportDrop for the messages between two offsets.
func (s *subscription) reportHole(cause dropCause, start, end uint64) {
	s.stream.logDrop(cause, end-start)
	s.notices.holeEnd = max(s.notices.holeEnd, end)
	s.requestNotice()
}

// reportIngressLoss tells the client of the messages that its stream has lost before they got an offset.
func (s *subscription) reportIngressLoss() {
	s.mu.Lock()
	defer s.unlock()
	if lost := s.stream.lostAtIngress.Load() - s.notices.ingressBefore; lost > s.notices.ingress {
		s.notices.ingress = lost
		s.requestNotice()
	}
}

// requestNotice makes the writer send the new counts. The caller must hold s.mu.
func (s *subscription) requestNotice() {
	if s.notices.wanted {
		s.notices.untold = true
		s.idle = false
		s.work.Signal()
	}
}

// writeNotice writes a notice in front of the group or, if that is empty, behind all messages. The
// writer goroutine calls it with s.mu held, which is released during the write.
func (s *subscription) writeNotice(end bool) {
	n := &s.notices
	if s.group.empty() {
		n.known = max(n.known, n.holeEnd)
	} else {
		n.known = s.group.entries[0].start()
	}
	n.untold = false
	notice := wire.EventNotice{
		Offset:         n.known,
		DroppedIngress: n.ingress,
		DroppedQueue:   s.queue.dropped - min(n.recovered, s.queue.dropped),
		DroppedWriter:  s.outbox.dropped,
		CaughtUp:       n.caughtUp,
		OvertakenAt:    n.overtakenAt,
		End:            end,
	}
	n.caughtUp, n.overtakenAt = false, 0
	s.unlock()
	began := s.now()
	_, err := s.send.Write(wire.AppendMessage(nil, notice))
	s.mu.Lock()
	s.writeTime += s.now() - began
	if err != nil {
		s.end()
	}
}
