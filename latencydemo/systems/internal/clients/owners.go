package clients

import (
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// TimeToRead limits the search of one stream for a message of others. One that takes longer counts as having such a message, for the
// reason TooLongToRead.
const (
	TimeToRead    = 20 * time.Second
	TooLongToRead = "there are too many to read"
)

// FromBench reports whether a payload is of this run or an earlier one. That is enough to let a limit push it out, but not to delete
// its stream.
func FromBench(s *driver.Server, payload []byte) bool {
	return measure.OfBench(payload) || s.IsOwnPayload != nil && s.IsOwnPayload(payload)
}

// Filled tells which rooms have become full during a run, for a server that does not count what it then refuses or drops.
type Filled struct{ hadRoom, filled map[string]bool }

// Note takes a room of the latest look, and returns it with its Overflowed.
func (f *Filled) Note(r driver.Room) driver.Room {
	if f.hadRoom == nil {
		f.hadRoom, f.filled = map[string]bool{}, map[string]bool{}
	}
	switch {
	case r.OnlyBench || r.Unknown != "":
	case float64(r.Free) >= r.PerMessage:
		f.hadRoom[r.Name] = true
	case f.hadRoom[r.Name]:
		f.filled[r.Name] = true
	}
	if f.filled[r.Name] {
		r.Overflowed = 1
	}
	return r
}
