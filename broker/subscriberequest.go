package broker

import (
	"errors"

	"felix/internal/wire"
)

// subscribe executes a subscribe request. The subscription starts sending only after the
// `subscribed` reply has been handed to QUIC.
func (s *clientStream) subscribe(m wire.Subscribe) error {
	b := s.conn.broker
	if r := s.allowed(ActionSubscribe, m.Scope); r != nil {
		b.subscribesRefused.Add(1)
		return r
	}
	// Write all earlier replies first. They may have to wait for a fan-out, and the new
	// subscription's queue would fill up during that wait.
	if _, err := s.replies.drain(); err != nil {
		return err
	}
	st := b.streams[m.Scope]
	if st == nil {
		b.subscribesRefused.Add(1)
		s.replies.add(wire.Error{Message: streamNotFound(m.Scope)})
		return nil
	}
	sub, err := s.conn.subscribe(st, m.SubscriptionID, m.Start, s.offsets)
	if err != nil {
		b.subscribesRefused.Add(1)
		if cursor, ok := errors.AsType[*cursorError](err); ok {
			s.replies.add(wire.SubscribeCursorError(*cursor))
		} else {
			s.replies.add(wire.Error{Message: err.Error()})
		}
		return nil
	}
	b.subscribesAccepted.Add(1)
	s.replies.add(wire.Subscribed{SubscriptionID: sub.id})
	_, err = s.replies.drain()
	if err != nil {
		sub.close()
	}
	s.conn.startSubscription(sub) // even after close, because this is what removes the subscription
	return err
}

func streamNotFound(scope wire.Scope) string {
	return "stream not found: tenant=" + scope.Tenant + " namespace=" + scope.Namespace + " stream=" + scope.Stream
}
