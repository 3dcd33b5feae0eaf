package client

import (
	"io"

	"felix/internal/felix/wire"
)

// account works out which messages the broker has not sent on one event stream. It belongs to the
// goroutine that reads the stream.
type account struct {
	next      uint64 // the offset at which the next frame should begin
	nextKnown bool
	notice    wire.EventNotice // the broker's latest
}

// readEvents reads the next frame into ev, and sets ev.Missed to what the broker has dropped before it. A
// notice of the broker counts as a frame without payloads.
func (s *Subscription) readEvents(d *eventDecoder, ev *Events) (wire.Header, []byte, error) {
	a := &s.account
	if a.notice.End {
		return wire.Header{}, nil, io.EOF
	}
	h, body, err := s.in.next()
	if err != nil {
		return h, nil, s.streamError(err)
	}
	if *ev, err = d.decode(h, body); err != nil {
		return h, nil, err
	}
	if ev.HasOffset {
		if a.nextKnown && ev.BaseOffset > a.next {
			ev.Missed = ev.BaseOffset - a.next
			if !s.source.Load().sendsNotices() {
				s.logDrop(checkpointUnnamed, ev.Missed)
			}
		}
		a.next, a.nextKnown = ev.nextOffset(), true
	}
	if d.notice != nil {
		ev.Missed += s.takeNotice(*d.notice)
	}
	s.traceArrival(ev.Payloads)
	return h, body, nil
}

// takeNotice logs the new drops in a notice, and returns those that leave no hole in the offsets.
func (s *Subscription) takeNotice(n wire.EventNotice) (withoutOffset uint64) {
	increase := func(from, to uint64) uint64 { return to - min(from, to) }
	last := s.account.notice
	s.account.notice = n
	withoutOffset = increase(last.DroppedIngress, n.DroppedIngress)
	s.logDrop(checkpointIngress, withoutOffset)
	s.logDrop(checkpointQueue, increase(last.DroppedQueue, n.DroppedQueue))
	s.logDrop(checkpointWriter, increase(last.DroppedWriter, n.DroppedWriter))
	if n.End {
		s.source.Load().cancel() // the stopping broker waits for this receipt
	}
	return withoutOffset
}

func (s *Subscription) logDrop(at checkpoint, messages uint64) {
	if messages > 0 {
		s.client.losses.add(loss{text: "messages dropped", stream: s.scope, checkpoint: at}, messages)
	}
}

// A span is the part of a stream that one Events accounts for: first the missed messages, then its own.
type span struct {
	missed, messages uint64
	end              uint64 // the offset after it; 0 if the broker sends no offsets
}

func spanOf(ev *Events) span {
	sp := span{missed: ev.Missed, messages: uint64(len(ev.Payloads))}
	if ev.HasOffset {
		sp.end = ev.nextOffset()
	}
	return sp
}

// countDelivered records that Next returns a span. The caller holds s.mu.
func (s *Subscription) countDelivered(sp span) {
	s.stats.DeliveredMsgs += sp.messages
	s.position.Offset = sp.end
}
