package stamped

import (
	"bytes"
	"encoding/binary"

	"felix/internal/machine/remains"
)

// Tags are those of one run.
type Tags = remains.Tags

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
