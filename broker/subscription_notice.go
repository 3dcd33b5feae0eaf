package broker

import "felix/internal/felix/wire"

// notices is the state behind the wire.EventNotice frames of a subscription. The writer sends one in front
// of its next write after a drop, when no event follows a drop, and at the end of a drain. A notice takes no
// place in a queue, so it is never dropped itself. The state is guarded by subscription.mu.
type notices struct {
	wanted bool // the client has asked for notices; immutable

	untold  bool   // a count has risen since the last notice
	known   uint64 // the client can tell the fate of each message below this offset
	holeEnd uint64 // the offset that follows the newest dropped message

	ingressBefore uint64 // stream.lostAtIngress when the subscription began
	ingress       uint64 // its rise since then
}

// due reports whether the client has yet to learn of a loss.
func (n *notices) due() bool { return n.wanted && (n.untold || n.known < n.holeEnd) }

// reportDrop tells the log and the client that the batch e was dropped. The caller must hold s.mu.
func (s *subscription) reportDrop(cause dropCause, e queued) {
	s.stream.logDrop(cause, e.msgs())
	s.notices.holeEnd = max(s.notices.holeEnd, e.nextOffset())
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
		DroppedQueue:   s.queue.dropped,
		DroppedWriter:  s.outbox.dropped,
		End:            end,
	}
	s.unlock()
	began := s.now()
	_, err := s.send.Write(wire.AppendMessage(nil, notice))
	s.mu.Lock()
	s.writeTime += s.now() - began
	if err != nil {
		s.end()
	}
}
