package wire

import "encoding/binary"

const typePublishJoined = "publish_joined"

// PublishJoined tells the broker how to count the binary publish frames that follow it on a QUIC stream. While it is On, each
// message of a frame was published by itself, and the client has only joined them to save work. The broker then counts each as
// a batch in its traces and in the PublishReceipt. The frames themselves are those of version 1, and one with a request id gets one ack.
//
// The message extends version 1 of the protocol, so a client sends it only after an AuthOK with JoinLimits. It has no reply.
type PublishJoined struct{ On bool }

// Type returns "publish_joined".
func (PublishJoined) Type() string { return typePublishJoined }

func (m PublishJoined) appendFields(dst []byte) []byte { return appendOptBoolField(dst, fieldOn, m.On) }

// JoinLimits bound a frame of joined publishes, so that the broker can take it whenever it could take
// each of its messages. The zero value admits no such frame.
type JoinLimits struct {
	Messages uint64
	Bytes    uint64 // of the frame's body
}

// Admits reports whether so many messages may share a body of this size.
func (l JoinLimits) Admits(messages, bodyBytes int) bool {
	return uint64(messages) <= l.Messages && uint64(bodyBytes) <= l.Bytes
}

func (l JoinLimits) appendFields(dst []byte) []byte {
	dst = appendOptCountField(dst, fieldJoinMessages, l.Messages)
	return appendOptCountField(dst, fieldJoinBytes, l.Bytes)
}

func parseJoinLimits(d *decoder) JoinLimits {
	return JoinLimits{Messages: d.optCount(fieldJoinMessages), Bytes: d.optCount(fieldJoinBytes)}
}

// JoinedLen returns the length of a binary publish frame after JoinPayload.
func JoinedLen(frame, payload []byte) int { return len(frame) + uint32Len + len(payload) }

// JoinPayload appends one more payload to a binary publish frame whose tail begins at tailAt.
func JoinPayload(frame []byte, tailAt int, payload []byte) []byte {
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(payload)))
	frame = append(frame, payload...)
	binary.BigEndian.PutUint32(frame[tailAt:], binary.BigEndian.Uint32(frame[tailAt:])+1)
	binary.BigEndian.PutUint32(frame[HeaderLen-uint32Len:], uint32(len(frame)-HeaderLen)) // the length ends the header
	return frame
}
