package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"felix/internal/felix/wire"
)

// An opening is a new event stream, with what lies between it and the position that was asked for.
type opening struct {
	source *eventStream
	gap    Events // has no payloads; its offset is the one from which the stream is accounted for
}

// open asks the broker for an event stream that goes on at from, or without a position at s.start.
func (s *Subscription) open(ctx context.Context, from Position) (opening, error) {
	conn, err := s.client.events.slotConn(ctx, s.slot)
	if err != nil {
		return opening{}, err
	}
	ask := func(start Start) (*eventStream, error) {
		request := wire.Subscribe{Scope: s.scope, Notices: true, Life: from.Life}
		if start != (Start{}) {
			request.Start = &start
		}
		return conn.subscribe(ctx, request)
	}
	if from != (Position{}) {
		return openFrom(from, ask)
	}
	source, err := ask(s.start)
	switch {
	case err != nil:
		return opening{}, err
	case source.sendsNotices():
		return openingAt(source, source.first.Offset, false), nil
	case s.start.Kind == StartOffset:
		return openingAt(source, s.start.Offset, false), nil
	}
	return opening{source: source}, nil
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
		case err == nil && source.first.Life == from.Life:
			return openingAt(source, from.Offset, lifeUnknown), nil
		case err == nil: // only one of the two lives has a name, so the broker could not compare them
			source.cancel()
		case !errors.As(err, &refusal):
			return opening{}, err
		}

		if source, err = ask(Start{Kind: StartEarliest}); err != nil {
			return opening{}, err
		}
		if source.first.Life != from.Life || lifeUnknown {
			return openingAt(source, 0, true), nil
		}
		if source.first.Offset >= from.Offset {
			return openingAt(source, from.Offset, false), nil
		}
		source.cancel()
		if refused && refusal.Reason != CursorTooOld { // no subscription has been at from
			return opening{}, refusal
		}
		// The tenant had no room for the replay, and now it has.
	}
}

// openingAt returns the opening for an application that is owed the messages from an offset on.
func openingAt(source *eventStream, owed uint64, restarted bool) opening {
	first := max(source.first.Offset, owed)
	return opening{source, Events{BaseOffset: first, HasOffset: true, Missed: first - owed, Restarted: restarted}}
}

// A resumption is the search for a new event stream. It has a goroutine of its own, so that it outlasts the
// context of a call of Next.
type resumption struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the fields below are set
	opening
	err error
}

// canResume reports whether the subscription goes on after its event stream has ended with err.
func (s *Subscription) canResume(err error) bool {
	return s.client.cfg.Reconnect != nil && (errors.Is(err, ErrConnectionLost) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*ResetError)))
}

// beginResuming reports that the event stream has ended, and starts to look for a new one.
func (s *Subscription) beginResuming(cause error) {
	s.client.losses.add(loss{text: "subscription disconnected", stream: s.scope, reason: cause.Error()}, 0)
	s.client.cfg.Reconnect.notify(cause)
	ctx, cancel := context.WithCancel(context.Background())
	r := &resumption{cancel: cancel, done: make(chan struct{})}
	s.resuming = r
	from := s.position
	go func() {
		defer close(r.done)
		defer cancel()
		r.err = s.client.retry(ctx, nil, func() (err error) {
			r.opening, err = s.open(ctx, from)
			return err
		})
		if from == (Position{}) { // nothing says what has happened in between
			r.gap.Restarted = true
		}
	}()
}

// awaitResuming waits for the new event stream, and attaches it.
func (s *Subscription) awaitResuming(ctx context.Context) error {
	r := s.resuming
	select {
	case <-r.done:
	case <-s.closing:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	s.resuming = nil
	if r.err != nil {
		s.err = fmt.Errorf("subscribe %s again: %w", s.scope, r.err)
		return s.err
	}
	s.attach(r.opening)
	if s.closed.Load() { // Close may have cancelled the old stream, and could not interrupt a read
		return net.ErrClosed
	}
	return nil
}

// abandon ends the search, and the event stream that it may have found.
func (r *resumption) abandon() {
	r.cancel()
	<-r.done
	if r.source != nil {
		r.source.cancel()
	}
}

// reportGap returns the gap before the event stream, and moves the position past it.
func (s *Subscription) reportGap() Events {
	gap := s.gap
	s.gap = Events{}
	if gap.Restarted {
		s.client.losses.add(loss{text: "position lost to a restart of the broker", stream: s.scope}, 0)
	}
	if gap.Missed > 0 {
		s.client.losses.add(loss{text: "messages too old for replay (log_capacity)", stream: s.scope}, gap.Missed)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.position = Position{Life: s.source.Load().first.Life, Offset: gap.BaseOffset}
	return gap
}
