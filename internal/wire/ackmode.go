package wire

import "fmt"

// AckMode says which acks a publisher wants. Its number is the one in binary frames.
type AckMode uint8

const (
	AckNone       AckMode = 0 // no acks; not valid in a frame with FlagAcked
	AckPerMessage AckMode = 1
	AckPerBatch   AckMode = 2
)

var ackModeNames = [...]string{"none", "per_message", "per_batch"}

// String returns the mode's name in JSON: "none", "per_message" or "per_batch".
func (m AckMode) String() string {
	if int(m) < len(ackModeNames) {
		return ackModeNames[m]
	}
	return fmt.Sprintf("ackmode(%d)", uint8(m))
}
