package wire

const typeReplayProgress = "replay_progress"

// ReplayProgress tells the broker how far the application has come in a replay. The client can then read its event
// stream at all times, so that the replay takes up no room in the window of the connection.
//
// It extends version 1 of the protocol, so a client sends it only after Subscribed.Paced. It goes on any control stream
// of the subscription's connection, may be repeated, and has no reply. The broker stays about Subscribe.ReplayWindow
// ahead of Taken, until it begins to stop or sends EventNotice.CaughtUp.
//
// Both numbers are the ReplayCost of the subscription's messages so far.
type ReplayProgress struct {
	SubscriptionID uint64
	// Taken covers the messages that have left the client's queue.
	Taken uint64
	// WaitedAt is what Taken was when the application last had to wait for a message.
	WaitedAt uint64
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
	return appendUintField(dst, fieldWaitedAt, m.WaitedAt)
}

func parseReplayProgress(d *decoder) ReplayProgress {
	return ReplayProgress{SubscriptionID: d.uint64(fieldSubscriptionID), Taken: d.uint64(fieldTaken), WaitedAt: d.uint64(fieldWaitedAt)}
}
