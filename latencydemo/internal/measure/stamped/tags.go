package stamped

import (
	"bytes"
	"encoding/binary"
)

// Tags are those of one run: Count numbers from First on. Replies have tags of their own, which follow that of the load.
type Tags struct {
	First uint32 `json:"first"`
	Count uint32 `json:"count"`
}

// Begin reports whether payload begins with one of the tags. The rest of its stamp may be damaged or missing.
func (t Tags) Begin(payload []byte) bool {
	return len(payload) >= publisherOffset && binary.BigEndian.Uint32(payload[tagOffset:])-t.First < t.Count
}

// Holds reports whether a stamp with the tag and the stream stands anywhere in payload. Chance makes one in 2^59 bytes.
func Holds(payload []byte, tag, stream uint32) bool {
	start := binary.BigEndian.AppendUint32(nil, tag)
	for at := bytes.Index(payload, start); at >= 0; at = bytes.Index(payload, start) {
		if stamp, err := ParseStamp(payload[at:]); err == nil && stamp.Stream == stream {
			return true
		}
		payload = payload[at+1:]
	}
	return false
}

// Misaddressed is the result of driver.Misaddressed. It is longer than a stamp, and is the stamp of no trial.
var Misaddressed = []byte("\xff\xff\xff\xff\xff\xff\xff\xff a message that came under a wrong name")
