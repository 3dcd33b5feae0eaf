package wire

import (
	"fmt"
	"strings"
)

// Flags is the flags field of a frame header, which identifies the kind of body: 0 for a JSON message,
// otherwise a binary batch or ack. Flags also serves for feature negotiation: client and broker exchange
// the flags they support in the auth and auth_ok messages.
type Flags uint16

const (
	FlagPublish            Flags = 0x0001 // batch of payloads, client to broker
	FlagEventPerSubscriber Flags = 0x0002 // batch of payloads, broker to client, with a subscription id
	FlagEventShared        Flags = 0x0004 // like FlagEventPerSubscriber without the id, so subscribers can share the frame
	FlagAcked              Flags = 0x0008 // with FlagPublish: the client requests an ack
	FlagPublishAck         Flags = 0x0010 // ack of a publish batch, broker to client
	FlagEventOffsets       Flags = 0x0020 // with an event flag: the body has the offset of its first payload
)

// Sets of flags, for feature negotiation.
const (
	// OriginalV1Flags is the set assumed for an older peer that does not announce its flags.
	OriginalV1Flags Flags = FlagPublish | FlagEventPerSubscriber | FlagEventShared
	// KnownFlags is the set of all flags that this package supports.
	KnownFlags Flags = OriginalV1Flags | FlagAcked | FlagPublishAck | FlagEventOffsets
)

var flagNames = [...]struct {
	flag Flags
	name string
}{
	{FlagPublish, "publish"},
	{FlagEventPerSubscriber, "event_per_subscriber"},
	{FlagEventShared, "event_shared"},
	{FlagAcked, "acked"},
	{FlagPublishAck, "publish_ack"},
	{FlagEventOffsets, "event_offsets"},
}

// String returns the names of the bits, such as "publish|acked". It returns "json" for 0 and a
// number such as "0x0040" for unknown bits.
func (f Flags) String() string {
	if f == 0 {
		return "json"
	}
	var parts []string
	for _, known := range flagNames {
		if f.Has(known.flag) {
			parts = append(parts, known.name)
		}
	}
	if unknown := f &^ KnownFlags; unknown != 0 {
		parts = append(parts, fmt.Sprintf("0x%04x", uint16(unknown)))
	}
	return strings.Join(parts, "|")
}

// Has reports whether all bits of want are set.
func (f Flags) Has(want Flags) bool { return f&want == want }
