package client

import (
	"errors"
	"fmt"
)

// ErrForeignPosition is matched by the error of Subscribe if SubscribeOptions.From is a place in another stream.
var ErrForeignPosition = errors.New("the position is of another stream")

// Position is a place in a stream, from which SubscribeOptions.From can go on. It may be stored, and used
// by another process. The zero value is no position.
type Position struct {
	// Life names one run of the broker, because offsets begin at 0 again after a restart. It is empty if the
	// broker does not name its lives.
	Life   string `json:"life"`
	Offset uint64 `json:"offset"` // of the next message
	// Stream is the only stream that accepts the position. If it is zero, as in a position that an earlier
	// release has stored, every stream does.
	Stream Scope `json:"stream,omitzero"`
	// IngressMark tells the next subscription which of the messages that were dropped before they got an offset
	// are news. It is 1 more than their number in this life. If it is 0, as in a position that an earlier release
	// has stored, those that were dropped before that subscription go unreported.
	IngressMark uint64 `json:"ingress_mark,omitzero"`
}

// checkStream returns an error if p is a place in another stream than scope.
func (p Position) checkStream(scope Scope) error {
	if p.Stream != (Scope{}) && p.Stream != scope {
		return fmt.Errorf("%w, %s", ErrForeignPosition, p.Stream)
	}
	return nil
}

// Position returns the place after the last message that Next has returned or reported as missed. It moves
// only when Next returns.
func (s *Subscription) Position() Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.told
	if p != (Position{}) {
		p.Stream = s.scope
	}
	return p
}

// tellPosition lets Position catch up. A call of Next that still waits may have passed a loss, and whoever
// went on from there would never hear of it.
func (s *Subscription) tellPosition() {
	s.mu.Lock()
	s.told = s.position
	s.mu.Unlock()
}
