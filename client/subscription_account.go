package client

import (
	"errors"
	"io"

	"felix/internal/felix/wire"
)

// account works out which messages the broker has not sent on one event stream. It belongs to the
// goroutine that reads the stream.
type account struct {
	next      uint64 // the offset at which the next frame should begin
	nextKnown bool
	notice    wire.EventNotice // the broker's latest
	mark      uint64           // Position.IngressMark after that notice
	paced     bool             // the broker waits for the progress of a replay
	cost      uint64           // wire.ReplayCost of the messages that arrived meanwhile
}

// readEvents reads the next frame into ev, and sets ev.Missed to what the broker has dropped before it. A
// notice of the broker counts as a frame without payloads, and a message that is too large as a repeat of the last notice.
func (s *Subscription) readEvents(d *eventDecoder, ev *Events) (wire.Header, []byte, error) {
	a := &s.account
	if a.notice.End {
		return wire.Header{}, nil, io.EOF
	}
	h, body, err := s.in.next()
	if err != nil {
		if skipped, ok := errors.AsType[*skippedMessage](err); ok {
			*ev, d.notice = s.missSkipped(skipped), &a.notice
			return h, nil, nil
		}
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
	if a.paced {
		a.cost += replayCost(ev.Payloads)
	}
	if d.notice != nil {
		ev.Missed += s.takeNotice(*d.notice)
	}
	s.traceArrival(ev.Payloads)
	return h, body, nil
}

// missSkipped accounts for a message that was too large to read, and returns the Events that report it as missed.
func (s *Subscription) missSkipped(m *skippedMessage) Events {
	a := &s.account
	s.client.losses.add(loss{text: "messages skipped", stream: s.scope, reason: m.Error()}, 1)
	ev := Events{Missed: 1, HasOffset: m.hasOffset}
	if m.hasOffset {
		if a.nextKnown && m.offset > a.next {
			ev.Missed += m.offset - a.next
		}
		ev.BaseOffset = m.offset + 1
		a.next, a.nextKnown = ev.BaseOffset, true
	}
	if a.paced {
		a.cost += wire.ReplayCost(1, m.payloadBytes)
	}
	return ev
}

// takeNotice logs the new drops in a notice, and returns those that leave no hole in the offsets.
func (s *Subscription) takeNotice(n wire.EventNotice) (withoutOffset uint64) {
	increase := func(from, to uint64) uint64 { return to - min(from, to) }
	last := s.account.notice
	s.account.notice = n
	withoutOffset = increase(last.DroppedIngress, n.DroppedIngress)
	s.account.mark += withoutOffset
	if n.CaughtUp && s.account.paced {
		s.account.paced = false
		s.endPacedReplay(n)
	}
	s.logDrop(checkpointIngress, withoutOffset)
	s.logDrop(checkpointQueue, increase(last.DroppedQueue, n.DroppedQueue))
	s.logDrop(checkpointWriter, increase(last.DroppedWriter, n.DroppedWriter))
	if n.End {
		s.source.Load().cancel() // the stopping broker waits for this receipt
	}
	return withoutOffset
}

// Drops returns how many messages the client has dropped, or the broker says it has, even if Next has not come to them yet. For a
// broker of plain version 1, every hole in the offsets counts. It may be called at any time.
func (s *Subscription) Drops() uint64 { return s.drops.Load() }

func (s *Subscription) logDrop(at checkpoint, messages uint64) {
	if messages > 0 {
		s.drops.Add(messages)
		s.client.losses.add(loss{text: "messages dropped", stream: s.scope, checkpoint: at}, messages)
	}
}

// A span is the part of a stream that one Events accounts for: first the missed messages, then its own.
type span struct {
	missed, messages uint64
	end              uint64 // the offset after it; 0 if the broker sends no offsets
	mark, cost       uint64 // those of the account after it
}

// spanOf returns the span of the frame that was read last.
func (a *account) spanOf(ev *Events) span {
	sp := span{missed: ev.Missed, messages: uint64(len(ev.Payloads)), mark: a.mark, cost: a.cost}
	if ev.HasOffset {
		sp.end = ev.nextOffset()
	}
	return sp
}

// countDelivered records that Next returns a span. The caller holds s.nextMu and s.mu.
func (s *Subscription) countDelivered(sp span) {
	s.stats.DeliveredMsgs += sp.messages
	s.position.Offset, s.position.IngressMark = sp.end, sp.mark
	if s.pace != nil {
		s.pace.took(sp)
	}
}

// after returns sp, with all of the span before it counted as missed.
func (sp span) after(lost span) span {
	sp.missed += lost.missed + lost.messages
	return sp
}

// asMissed returns sp with its own messages counted as missed.
func (sp span) asMissed() span {
	sp.missed, sp.messages = sp.missed+sp.messages, 0
	return sp
}
