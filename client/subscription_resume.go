package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// An opening is a new event stream, with what lies between it and the position that was asked for.
type opening struct {
	source     *eventStream
	gap        Events // has no payloads; its offset is the one from which the stream is accounted for
	unnumbered uint64 // the part of gap.Missed that the broker dropped before it had offsets
}

// open asks the broker for an event stream that goes on at from, or without a position at s.start. If handover is not nil, it prefers
// the bytes that follow it, and the opening then has only a source.
func (s *Subscription) open(ctx context.Context, from Position, handover *wire.EventReceipt) (opening, error) {
	conn, err := s.connect(ctx)
	if err != nil {
		return opening{}, err
	}
	s.asked = conn
	ask := func(start Start) (*eventStream, error) {
		s.series.Generation++
		request := wire.Subscribe{Scope: s.scope, Notices: true, Life: from.Life, Series: s.series, Handover: handover}
		if start != (Start{}) {
			request.Start = &start
			request.ReplayWindow, request.Sheds = conn.replayWindow(), s.client.cfg.SubQueuePolicy != PolicyBlock
		}
		return conn.request(ctx, request)
	}
	if from != (Position{}) {
		return openFrom(from, ask)
	}
	source, err := ask(s.start)
	switch {
	case err != nil:
		return opening{}, err
	case source.sendsNotices():
		return openingAt(source, source.first, false), nil
	case s.start.Kind == StartOffset:
		return openingAt(source, Position{Offset: s.start.Offset}, false), nil
	}
	return opening{source: source}, nil
}

// connect returns the connection for a new event stream. Only this step of a retry is cut short when the first connection ends,
// because the broker would take a request that is given up for the end of the subscription.
func (s *Subscription) connect(ctx context.Context) (*eventConn, error) {
	if s.resuming.Load() {
		var done func()
		ctx, done = s.client.link.whileFirstLives(ctx)
		defer done()
	}
	return s.client.events.slotConn(ctx, s.slot)
}

// openFrom opens an event stream with the oldest message that the broker has and that is not before from.
func openFrom(from Position, ask func(Start) (*eventStream, error)) (opening, error) {
	lifeUnknown := from.Life == ""
	for {
		source, err := ask(Start{Kind: StartOffset, Offset: from.Offset})
		refusal, refused := errors.AsType[*CursorError](err)
		if refused && refusal.Reason == CursorTooOld && lifeUnknown {
			// Such a broker does not say where a replay begins, and that could be before from.
			source, err = ask(Start{})
		}
		switch {
		case err == nil && source.resumed:
			return opening{source: source}, nil
		case err == nil && source.first.Life == from.Life:
			return openingAt(source, from, lifeUnknown), nil
		case err == nil: // only one of the two lives has a name, so the broker could not compare them
			source.cancel()
		case !errors.As(err, &refusal):
			return opening{}, err
		}

		if source, err = ask(Start{Kind: StartEarliest}); err != nil {
			return opening{}, err
		}
		if source.first.Life != from.Life || lifeUnknown {
			return openingAt(source, Position{IngressMark: 1}, true), nil
		}
		if source.first.Offset >= from.Offset {
			return openingAt(source, from, false), nil
		}
		source.cancel()
		if refused && refusal.Reason != CursorTooOld { // no subscription has been at from
			return opening{}, refusal
		}
		// The tenant had no room for a lossless replay, and now it has.
	}
}

// openingAt returns the opening for an application that is owed the messages from a position on.
func openingAt(source *eventStream, owed Position, restarted bool) opening {
	o := opening{source: source}
	if owed.IngressMark > 0 {
		o.unnumbered = max(source.first.IngressMark, owed.IngressMark) - owed.IngressMark
	}
	first := max(source.first.Offset, owed.Offset)
	o.gap = Events{BaseOffset: first, HasOffset: true, Missed: first - owed.Offset + o.unnumbered, Restarted: restarted}
	return o
}

// An entry is what Next needs of an opening. It can wait in the queue without keeping a connection in memory.
type entry struct {
	id               uint64
	life             string
	gap              Events
	mark, unnumbered uint64
	pace             *replayPace
}

func (o opening) entry() entry {
	source := o.source
	return entry{id: source.id, life: source.first.Life, gap: o.gap, mark: source.first.IngressMark, unnumbered: o.unnumbered, pace: source.pace}
}

// cutOff reports whether the subscription needs a new event stream, even if readLoop has not noticed it yet. If life is not "", it
// is that of the broker which runs now.
func (s *Subscription) cutOff(life string) bool {
	source := s.source.Load()
	return !s.readAll.Load() && (s.resuming.Load() || !source.conn.serves() || life != "" && life != source.first.Life)
}

// canResume reports whether the subscription goes on after its event stream has ended with err.
func (s *Subscription) canResume(err error) bool {
	return s.client.link != nil && !s.closed.Load() && (errors.Is(err, ErrConnectionLost) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*ResetError)))
}

// resume replaces an event stream that has ended. It goes on after the last byte that readLoop has read, or if the broker cannot do
// that, after the last frame.
func (s *Subscription) resume(cause error) error {
	s.resuming.Store(true)
	defer s.resuming.Store(false)
	link, old := s.client.link, s.source.Load()
	link.doubt()
	tellLoss := sync.OnceFunc(func() {
		link.lost(cause)
		s.pushSeam(seam{disconnected: cause})
	})
	var handover *wire.EventReceipt
	if s.receipts != nil && transport.MayResume(cause) {
		handover = &wire.EventReceipt{SubscriptionID: old.id, Bytes: s.receipts.read.Load()}
	} else {
		s.cancelRead()
	}
	if handover == nil || !isReplaced(cause) {
		tellLoss()
	}

	from := Position{Life: old.first.Life, Offset: s.account.next, IngressMark: s.account.mark}
	var o opening
	err := link.retry(s.unclosed, cause, nil, func(ctx context.Context) (err error) {
		if o, err = s.open(ctx, from, handover); err != nil && !isReplaced(err) {
			tellLoss()
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("subscribe %s again: %w", s.scope, err)
	}
	if o.source.resumed {
		return s.takeHandover(old, o.source)
	}
	old.cancel()
	tellLoss()
	if from == (Position{}) { // nothing says what has happened in between
		o.gap.Restarted = true
	}
	s.readFrom(o)
	if s.closed.Load() { // Close may have cancelled the old stream instead
		o.source.cancel()
		return net.ErrClosed
	}
	s.pushSeam(seam{entry: o.entry()})
	return nil
}

// reportGap returns the gap before the event stream, and moves the position past it.
func (s *Subscription) reportGap() Events {
	gap := s.gap
	s.gap = Events{}
	if gap.Restarted {
		s.client.losses.add(loss{text: "position lost to a restart of the broker", stream: s.scope}, 0)
	}
	s.logDrop(checkpointIngress, s.unnumbered)
	if tooOld := gap.Missed - s.unnumbered; tooOld > 0 {
		s.client.losses.add(loss{text: "messages too old for replay (log_capacity)", stream: s.scope}, tooOld)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.position = Position{Life: s.life, Offset: gap.BaseOffset, IngressMark: s.mark}
	return gap
}
