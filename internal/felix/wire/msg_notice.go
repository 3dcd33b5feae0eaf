package wire

const typeEventNotice = "event_notice"

// EventNotice tells a subscriber what the offsets of its events cannot: why messages are missing, that
// the last ones are missing, and that no more will come. It extends version 1 of the protocol, so a broker
// sends it only on the event stream of a subscription with Subscribe.Notices.
//
// The counts are totals since the subscription began. A drop is counted no later than its hole shows.
type EventNotice struct {
	// Offset says that each message below it was sent before this frame, or never will be.
	Offset uint64
	// DroppedIngress counts the messages that were lost before they got an offset, and so leave no hole.
	DroppedIngress uint64
	// DroppedQueue and DroppedWriter count the holes that checkpoints 5 and 6 have made.
	DroppedQueue  uint64
	DroppedWriter uint64
	// CaughtUp marks the end of a paced replay; see ReplayProgress.
	CaughtUp bool
	// OvertakenAt, unless it is 0, says with CaughtUp that the replay ends because the application is slower than the stream. The
	// messages below this offset come at once, and the client should let them give way to newer ones.
	OvertakenAt uint64
	// End marks the last frame before a shutdown. The broker leaves the stream open, and the client
	// stops it to confirm that it has read everything.
	End bool
}

// Type returns "event_notice".
func (EventNotice) Type() string { return typeEventNotice }

func (m EventNotice) appendFields(dst []byte) []byte {
	dst = appendUintField(dst, fieldOffset, m.Offset)
	dst = appendUintField(dst, fieldDroppedIngress, m.DroppedIngress)
	dst = appendUintField(dst, fieldDroppedQueue, m.DroppedQueue)
	dst = appendUintField(dst, fieldDroppedWriter, m.DroppedWriter)
	dst = appendOptBoolField(dst, fieldCaughtUp, m.CaughtUp)
	dst = appendOptCountField(dst, fieldOvertakenAt, m.OvertakenAt)
	return appendOptBoolField(dst, fieldEnd, m.End)
}

func parseEventNotice(d *decoder) EventNotice {
	return EventNotice{
		Offset:         d.uint64(fieldOffset),
		DroppedIngress: d.uint64(fieldDroppedIngress),
		DroppedQueue:   d.uint64(fieldDroppedQueue),
		DroppedWriter:  d.uint64(fieldDroppedWriter),
		CaughtUp:       d.optBool(fieldCaughtUp),
		OvertakenAt:    d.optCount(fieldOvertakenAt),
		End:            d.optBool(fieldEnd),
	}
}
