package wire

import "fmt"

// AckMode selects which acknowledgements a publisher wants from the broker. Binary frames carry the
// numeric value, JSON messages the name.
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
