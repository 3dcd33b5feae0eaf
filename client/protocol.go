package client

import (
	"fmt"

	"felix/internal/felix/wire"
)

// Scope names a logical stream, to which clients publish and subscribe, or a cache. It is the same type as
// broker.Scope, with three strings:
//
//	Scope{Tenant: "acme", Namespace: "shop", Stream: "orders"}
type Scope = wire.Scope

// ParseScope parses a Scope as its String method writes it: "acme/shop/orders".
func ParseScope(text string) (Scope, error) { return wire.ParseScope(text) }

// AckMode selects the acknowledgement that a publisher wants from the broker.
type AckMode = wire.AckMode

// The values of an AckMode. With either kind of ack, the broker answers once for each batch.
const (
	AckNone       AckMode = wire.AckNone // no ack: the publisher does not learn of a dropped batch
	AckPerMessage AckMode = wire.AckPerMessage
	AckPerBatch   AckMode = wire.AckPerBatch
)

// Start selects the first message of a subscription, by the fields Kind and Offset. Messages that the
// broker still keeps are replayed, and the subscription continues with new ones:
//
//	Start{}                              // the next message published
//	Start{Kind: StartEarliest}           // the oldest message kept
//	Start{Kind: StartOffset, Offset: 41} // offsets count from 0
//
// Subscribe refuses an Offset with any other Kind.
type Start = wire.Start

// checkStart refuses an Offset without its Kind. To guess the Kind would fail for the offset 0 alone.
func checkStart(s Start) error {
	switch {
	case s.Kind > StartOffset:
		return fmt.Errorf("start with Kind %d: want StartLatest, StartEarliest or StartOffset", s.Kind)
	case s.Kind != StartOffset && s.Offset != 0:
		return fmt.Errorf("start with Offset %d and Kind %s: set Kind to StartOffset", s.Offset, s.Kind)
	}
	return nil
}

// StartKind is the type of Start.Kind.
type StartKind = wire.StartKind

// The values of a StartKind.
const (
	StartLatest   StartKind = wire.StartLatest   // the next message that is published
	StartEarliest StartKind = wire.StartEarliest // the oldest message that the broker still has
	StartOffset   StartKind = wire.StartOffset   // the message at Start.Offset
)

// The values of CursorError.Reason.
const (
	CursorTooOld   = wire.CursorTooOld   // the broker has forgotten the message at that offset
	CursorInFuture = wire.CursorInFuture // the stream has not reached that offset yet
)

// ErrTooLong means that a batch, or a part of its Scope, does not fit into a frame: it is above Config.MaxFrameBytes,
// or above the broker's max_frame_bytes. Test for it with errors.Is.
var ErrTooLong = wire.ErrTooLong
