package client

import (
	"fmt"

	"felix/internal/wire"
)

// eventDecoder turns the frames that the broker sends to one subscription into Events, the batches of
// messages that the application receives.
type eventDecoder struct {
	id       uint64     // subscription id
	scope    wire.Scope // the subscribed stream, for error messages
	payloads [][]byte   // the previous frame's payloads; reused to avoid an allocation per frame
}

// decode decodes one frame, binary or JSON. The result is valid until the next call. The payloads
// of a binary frame point into body.
func (d *eventDecoder) decode(h wire.Header, body []byte) (Events, error) {
	var ev Events
	var err error
	if h.Flags == jsonFlags {
		ev, err = d.decodeJSON(body)
	} else {
		ev, err = d.decodeBinary(h.Flags, body)
	}
	if err != nil {
		return Events{}, fmt.Errorf("subscription %d of %s: %w", d.id, d.scope, err)
	}
	d.payloads = ev.Payloads
	return ev, nil
}

// decodeBinary decodes a binary batch. It rejects a batch that is addressed to another subscription.
func (d *eventDecoder) decodeBinary(flags wire.Flags, body []byte) (Events, error) {
	batch, err := wire.ParseEventBatch(flags, body, d.payloads[:0])
	if err != nil {
		return Events{}, err
	}
	if batch.HasSubscriptionID && batch.SubscriptionID != d.id {
		return Events{}, fmt.Errorf("event batch of subscription %d", batch.SubscriptionID)
	}
	return Events{
		Payloads:   batch.Payloads,
		BaseOffset: batch.BaseOffset,
		HasOffset:  batch.HasOffset,
	}, nil
}

// decodeJSON decodes a JSON message that carries one event or several.
func (d *eventDecoder) decodeJSON(body []byte) (Events, error) {
	m, err := wire.ParseMessage(body)
	if err != nil {
		return Events{}, err
	}
	var ev Events
	var offset *uint64 // of the first event; nil if the broker sent none
	switch m := m.(type) {
	case wire.Event:
		ev.Payloads = append(d.payloads[:0], m.Payload)
		offset = m.Offset
	case wire.EventMany:
		ev.Payloads = m.Payloads
		offset = m.BaseOffset
	default:
		return Events{}, fmt.Errorf("%q message on an event stream", m.Type())
	}
	if offset != nil {
		ev.BaseOffset = *offset
		ev.HasOffset = true
	}
	return ev, nil
}
