package wire

import (
	"fmt"

	"felix/internal/small/enum"
)

// This file defines the JSON messages that set up a subscription. The client sends Subscribe, and
// the broker replies with Subscribed or SubscribeCursorError:
//
//	client: {"type":"subscribe","tenant_id":"t1","namespace":"default","stream":"demo"}
//	broker: {"type":"subscribed","subscription_id":3}
//
// The payloads arrive on a separate QUIC stream, which begins with EventStreamHello.

const (
	typeSubscribe            = "subscribe"
	typeSubscribed           = "subscribed"
	typeSubscribeCursorError = "subscribe_cursor_error"
	typeEventStreamHello     = "event_stream_hello"
)

// Subscribe asks the broker to deliver the payloads of a stream.
type Subscribe struct {
	Scope          Scope
	SubscriptionID *uint64 // if nil, the broker chooses the id
	Start          *Start  // nil means StartLatest

	// Notices asks for the extension that EventNotice describes. It needs FlagEventOffsets.
	Notices bool
	// Life is the Subscribed.Life that Start.Offset is from, or "" if that is unknown.
	Life string
	// Series keeps a subscription that the client has lost from blocking the stream.
	Series Series
	// ReplayWindow, unless it is 0, asks for the extension that ReplayProgress describes. It needs Notices.
	ReplayWindow uint64
	// Sheds says that the client would rather lose messages than hold up a publisher. It counts only with ReplayWindow.
	Sheds bool
	// Handover, unless it is nil, asks to go on with an earlier subscription of the Series and the Life, after the bytes that the
	// client has read. If the broker no longer has that, it makes a new subscription from the other fields. A client to which
	// the broker has granted Auth.Resumes need not wait for the answer before it sends the next request.
	Handover *EventReceipt
}

// Type returns "subscribe".
func (Subscribe) Type() string { return typeSubscribe }

func (m Subscribe) appendFields(dst []byte) []byte {
	dst = appendScopeFields(dst, m.Scope, fieldStream)
	dst = appendOptUintField(dst, fieldSubscriptionID, m.SubscriptionID)
	dst = appendStartField(dst, m.Start)
	dst = m.Series.appendFields(dst)
	dst = appendOptBoolField(dst, fieldNotices, m.Notices)
	dst = appendOptTextField(dst, fieldLife, m.Life)
	dst = appendOptCountField(dst, fieldReplayWindow, m.ReplayWindow)
	if h := m.Handover; h != nil {
		dst = appendUintField(appendUintField(dst, fieldHandover, h.SubscriptionID), fieldBytes, h.Bytes)
	}
	return appendOptBoolField(dst, fieldSheds, m.Sheds)
}

func parseSubscribe(d *decoder) Subscribe {
	m := Subscribe{
		Scope:          d.scope(fieldStream),
		SubscriptionID: d.optUint64(fieldSubscriptionID),
		Start:          parseStart(d),
		Series:         parseSeries(d),
		Notices:        d.optBool(fieldNotices),
		Life:           d.optText(fieldLife),
		ReplayWindow:   d.optCount(fieldReplayWindow),
		Sheds:          d.optBool(fieldSheds),
	}
	if d.has(fieldHandover) {
		m.Handover = &EventReceipt{SubscriptionID: d.uint64(fieldHandover), Bytes: d.uint64(fieldBytes)}
	}
	return m
}

// Subscribed confirms a Subscribe. The broker then starts delivering payloads.
type Subscribed struct {
	SubscriptionID uint64

	// Life names this run of the broker, whose offsets begin at 0. It is "" unless the broker has
	// granted Subscribe.Notices.
	Life string
	// Offset is that of the subscription's first message. It is sent only with Life.
	Offset uint64
	// Replayed counts the messages from Offset on that were published before the subscription. It is sent only with Life.
	Replayed uint64
	// DroppedIngress counts the messages that the stream has lost in this life before they got an offset. The counts
	// of EventNotice come on top of it. It is sent only with Life.
	DroppedIngress uint64
	// Paced grants Subscribe.ReplayWindow. It is sent only with Life.
	Paced bool
	// Resumes says that the broker keeps the subscription for a Subscribe.Handover. It is sent only with Life.
	Resumes bool
	// Resumed grants Subscribe.Handover. All else is then as it was, and only SubscriptionID and Offset are sent. The messages
	// below that offset come at once, as those of a replay do.
	Resumed bool
}

// Type returns "subscribed".
func (Subscribed) Type() string { return typeSubscribed }

func (m Subscribed) appendFields(dst []byte) []byte {
	dst = appendOptBoolField(appendUintField(dst, fieldSubscriptionID, m.SubscriptionID), fieldResumed, m.Resumed)
	if m.Resumed {
		return appendUintField(dst, fieldOffset, m.Offset)
	}
	if m.Life == "" {
		return dst
	}
	dst = appendTextField(dst, fieldLife, m.Life)
	dst = appendUintField(dst, fieldOffset, m.Offset)
	dst = appendOptCountField(dst, fieldReplayed, m.Replayed)
	dst = appendOptCountField(dst, fieldDroppedIngress, m.DroppedIngress)
	return appendOptBoolField(appendOptBoolField(dst, fieldPaced, m.Paced), fieldResumes, m.Resumes)
}

func parseSubscribed(d *decoder) Subscribed {
	m := Subscribed{SubscriptionID: d.uint64(fieldSubscriptionID), Resumed: d.optBool(fieldResumed)}
	if m.Resumed {
		m.Offset = d.uint64(fieldOffset)
	} else if m.Life = d.optText(fieldLife); m.Life != "" {
		m.Offset = d.uint64(fieldOffset)
		m.Replayed = d.optCount(fieldReplayed)
		m.DroppedIngress = d.optCount(fieldDroppedIngress)
		m.Paced, m.Resumes = d.optBool(fieldPaced), d.optBool(fieldResumes)
	}
	return m
}

// SubscribeCursorError rejects a Subscribe whose start offset, the cursor, is not available.
type SubscribeCursorError struct {
	Reason    string // CursorTooOld, CursorInFuture or CursorRestarted
	Requested uint64 // the offset that the client asked for
	Available uint64 // the nearest valid offset
	Life      string // the broker's present life; only with CursorRestarted
}

// Values of SubscribeCursorError.Reason.
const (
	CursorTooOld    = "too_old"   // the broker no longer has the payload at that offset
	CursorInFuture  = "in_future" // the stream has not reached that offset yet
	CursorRestarted = "restarted" // Subscribe.Life is not the life of this broker
)

// Type returns "subscribe_cursor_error".
func (SubscribeCursorError) Type() string { return typeSubscribeCursorError }

func (m SubscribeCursorError) appendFields(dst []byte) []byte {
	dst = appendTextField(dst, fieldReason, m.Reason)
	dst = appendUintField(dst, fieldRequested, m.Requested)
	dst = appendUintField(dst, fieldAvailable, m.Available)
	return appendOptTextField(dst, fieldLife, m.Life)
}

func parseSubscribeCursorError(d *decoder) SubscribeCursorError {
	return SubscribeCursorError{
		Reason:    d.text(fieldReason),
		Requested: d.uint64(fieldRequested),
		Available: d.uint64(fieldAvailable),
		Life:      d.optText(fieldLife),
	}
}

// EventStreamHello is the first frame of the QUIC stream on which the broker sends the payloads of
// a subscription.
type EventStreamHello struct {
	SubscriptionID uint64
}

// Type returns "event_stream_hello".
func (EventStreamHello) Type() string { return typeEventStreamHello }

func (m EventStreamHello) appendFields(dst []byte) []byte {
	return appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
}

// Start selects the first payload of a subscription. The zero value selects the next payload to be
// published.
//
// In a Subscribe message, the optional start field has one of three forms:
//
//	"start":"latest"
//	"start":"earliest"
//	"start":{"offset":41}
type Start struct {
	Kind StartKind
	// Offset is the position of the payload in the stream, counted from 0. It is used only with StartOffset.
	Offset uint64
}

// String returns "latest", "earliest" or, for example, "offset 41".
func (s Start) String() string {
	if s.Kind == StartOffset {
		return fmt.Sprintf("offset %d", s.Offset)
	}
	return s.Kind.String()
}

// StartKind is the kind of a Start.
type StartKind uint8

const (
	StartLatest   StartKind = iota // the next payload that is published
	StartEarliest                  // the oldest payload that the broker still has
	StartOffset                    // the payload at Start.Offset
)

var startKindNames = enum.Names[StartKind]{"latest", "earliest", "offset"}

// String returns "latest", "earliest" or "offset".
func (k StartKind) String() string { return startKindNames.NameOfKind("startkind", k) }

// appendStartField appends the start field, or nothing if start is nil.
func appendStartField(dst []byte, start *Start) []byte {
	if start == nil {
		return dst
	}
	if start.Kind != StartOffset {
		return appendTextField(dst, fieldStart, start.Kind.String())
	}
	dst = appendFieldName(dst, fieldStart)
	dst = append(dst, `{"offset":`...)
	dst = appendUint(dst, start.Offset)
	return append(dst, '}')
}

// parseStart decodes the start field. It returns nil if the field is missing or null. Errors are
// recorded in d.
func parseStart(d *decoder) *Start {
	if !d.has(fieldStart) {
		return nil
	}
	if d.fields[fieldStart].kind == jsonObject {
		return parseStartOffset(d)
	}
	switch text := d.text(fieldStart); text {
	case "latest":
		return &Start{Kind: StartLatest}
	case "earliest":
		return &Start{Kind: StartEarliest}
	default:
		err := fmt.Errorf(`%w %.64q: want "latest", "earliest" or {"offset": n}`, ErrValue, text)
		d.fail(fieldStart, err)
		return nil
	}
}

// parseStartOffset decodes a start field of the form {"offset":41}.
func parseStartOffset(d *decoder) *Start {
	var nested decoder // a decoder reads only the top level of an object
	if err := nested.scan(d.fields[fieldStart].raw); err != nil {
		d.fail(fieldStart, err)
		return nil
	}
	offset := nested.uint64(fieldOffset)
	if nested.err != nil {
		d.fail(fieldStart, nested.err)
	}
	return &Start{Kind: StartOffset, Offset: offset}
}
