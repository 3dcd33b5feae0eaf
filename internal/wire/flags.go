package wire

import (
	"fmt"
	"strings"
)

// Flags is the flags field of a frame header. It tells what the body contains: a JSON message if it
// is 0, otherwise a binary batch or ack. When a connection begins, client and broker also send each
// other the flags that they support, in the messages auth and auth_ok.
type Flags uint16

const (
	FlagPublish            Flags = 0x0001 // batch of payloads, client to broker
	FlagEventPerSubscriber Flags = 0x0002 // batch of payloads, broker to client, with a subscription id
	FlagEventShared        Flags = 0x0004 // the same without the id, so that several subscribers can get it
	FlagAcked              Flags = 0x0008 // with FlagPublish: the broker shall send an ack
	FlagPublishAck         Flags = 0x0010 // that ack
	FlagEventOffsets       Flags = 0x0020 // with an event flag: the body has the offset of its first payload

	// KnownFlags are all flags that this package supports.
	KnownFlags Flags = 0x003F
	// OriginalV1Flags are those of an older peer, which does not tell what it supports.
	OriginalV1Flags Flags = 0x0007
)

// flagNames are ordered by bit, lowest first.
var flagNames = [...]string{"publish", "event_per_subscriber", "event_shared", "acked", "publish_ack", "event_offsets"}

// String returns the names of the bits, such as "publish|acked". It returns "json" for 0 and a
// number such as "0x0040" for unknown bits.
func (f Flags) String() string {
	if f == 0 {
		return "json"
	}
	var parts []string
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			parts = append(parts, name)
		}
	}
	if unknown := f &^ KnownFlags; unknown != 0 {
		parts = append(parts, fmt.Sprintf("0x%04x", uint16(unknown)))
	}
	return strings.Join(parts, "|")
}

// Has reports whether all bits of want are set.
func (f Flags) Has(want Flags) bool { return f&want == want }
