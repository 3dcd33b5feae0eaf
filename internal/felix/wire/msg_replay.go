package wire

const typeReplayProgress = "replay_progress"

// ReplayProgress tells the broker how far the application has come in a replay. The client can then read its event
// stream at all times, so that the replay takes up no room in the window of the connection.
//
// It extends version 1 of the protocol, so a client sends it only after Subscribed.Paced. It goes on any control stream
// of the subscription's connection, may be repeated, and has no reply. The broker stays about Subscribe.ReplayWindow
// ahead of Taken, until it begins to stop or sends EventNotice.CaughtUp. While the application is slower than the stream, the
// broker also sends as much as a live subscription would have got meanwhile: with Subscribe.Sheds, up to a window ahead of Accepted.
//
// Taken, WaitedAt and Accepted are the ReplayCost of the subscription's messages so far.
type ReplayProgress struct {
	SubscriptionID uint64
	// Taken covers the messages that have left the client's queue.
	Taken uint64
	// WaitedAt is what Taken was when the application last had to wait for a message.
	WaitedAt uint64
	// Accepted covers the messages that had arrived when the client's queue last had room. It may be left out.
	Accepted uint64
	// Messages counts those that the application has got. It counts only with Accepted.
	Messages uint64
}

// ReplayCost returns what messages count against Subscribe.ReplayWindow. Even an empty one takes memory in the client.
func ReplayCost(messages, payloadBytes uint64) uint64 {
	const perMessage = 128
	return messages*perMessage + payloadBytes
}

// Type returns "replay_progress".
func (ReplayProgress) Type() string { return typeReplayProgress }

func (m ReplayProgress) appendFields(dst []byte) []byte {
	dst = appendUintField(dst, fieldSubscriptionID, m.SubscriptionID)
	dst = appendUintField(dst, fieldTaken, m.Taken)
	dst = appendUintField(dst, fieldWaitedAt, m.WaitedAt)
	dst = appendOptCountField(dst, fieldAccepted, m.Accepted)
	return appendOptCountField(dst, fieldMessages, m.Messages)
}

func parseReplayProgress(d *decoder) ReplayProgress {
	return ReplayProgress{
		SubscriptionID: d.uint64(fieldSubscriptionID),
		Taken:          d.uint64(fieldTaken),
		WaitedAt:       d.uint64(fieldWaitedAt),
		Accepted:       d.optCount(fieldAccepted),
		Messages:       d.optCount(fieldMessages),
	}
}
