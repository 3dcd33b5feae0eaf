package measure

import (
	"bytes"
	"math"
	"time"

	"felix/latencydemo/internal/measure/stamped"
)

// A marker is a message that proves that a topic works. It is no part of any load, and a Receiver ignores it: one may be late,
// or come from a check that another process makes during the trial.
const (
	markerPrefix = "latencydemo checks this topic:" // followed by one byte for the copy, and one for the origin
	firstCopy    = ' '
)

// Marker returns a marker with a number that tells its origin.
func Marker(origin byte) []byte { return RepeatedMarker(origin, 0) }

// RepeatedMarker is Marker with a number from Repeats.
func RepeatedMarker(origin byte, number int) []byte {
	return append([]byte(markerPrefix), firstCopy+byte(min(number, math.MaxUint8)), origin)
}

// ParseMarker returns the argument of Marker. ok is false for any other payload.
func ParseMarker(payload []byte) (origin byte, ok bool) {
	if len(payload) != len(markerPrefix)+2 || string(payload[:len(markerPrefix)]) != markerPrefix {
		return 0, false
	}
	return payload[len(payload)-1], true
}

// MarkerNumber returns the number of a payload that ParseMarker has accepted.
func MarkerNumber(marker []byte) int { return int(marker[len(markerPrefix)] - firstCopy) }

// Stranger stands for a message of somebody else on a stream that is not the trial's alone. A Receiver only counts it.
var Stranger = []byte("a message of somebody who also uses this stream")

// IsOurs reports whether a payload begins with the stamp of the trial that has the tag, or with any marker.
func IsOurs(payload []byte, tag uint32) bool {
	stamp, err := stamped.ParseStamp(payload)
	return err == nil && stamp.Tag == tag || bytes.HasPrefix(payload, []byte(markerPrefix))
}

// Repeats paces the copies of a message that is sent until one arrives. Clusters and hosted services confirm a subscription
// before it is in effect, so the first copies may reach nobody. The zero value is ready for the first copy.
type Repeats struct {
	Least time.Duration // the shortest pause, if it must be longer than usual

	sent []time.Time // by the number of the copy
}

// Next notes that a copy is about to be sent, and returns its number. The first has the number 0.
func (r *Repeats) Next() int {
	r.sent = append(r.sent, time.Now())
	return len(r.sent) - 1
}

// Pause returns how long to wait before the next copy. It grows, so that a server which is only slow gets few of them.
func (r *Repeats) Pause() time.Duration {
	const shortest, longest = 10 * time.Millisecond, time.Second
	return max(r.Least, shortest, min(time.Since(r.sent[0])/2, longest))
}

// Delay takes the number of the first copy that has reached a subscription, and returns within what time after its
// confirmation the subscription took effect. It returns 0 if no copy was missed, or if that one came from another sender.
func (r *Repeats) Delay(confirmed time.Time, arrived int) time.Duration {
	if arrived == 0 || arrived >= len(r.sent) {
		return 0
	}
	return r.sent[arrived].Sub(confirmed)
}
