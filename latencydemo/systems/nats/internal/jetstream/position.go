package jetstream

import (
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
)

// position names a message of a stream. Its sequence alone does not: a server that comes back with an older store gives the
// sequences that it has lost to new messages.
type position struct {
	sequence uint64
	stored   time.Time // by the server's clock; zero if unknown
}

func positionOf(at *jetstream.MsgMetadata) position {
	return position{at.Sequence.Stream, at.Timestamp}
}

// endOf returns the position of the last message that a stream has got.
func endOf(info *jetstream.StreamInfo) position {
	if info.State.Msgs == 0 {
		return position{sequence: info.State.LastSeq}
	}
	return position{info.State.LastSeq, info.State.LastTime}
}

// replaces reports whether p was stored after last, and yet has no higher sequence.
func (p position) replaces(last position) bool {
	return p.sequence <= last.sequence && !last.stored.IsZero() && p.stored.After(last.stored)
}

// noteRollback reports what is gone from a stream if p replaces last.
func (p position) noteRollback(s *driver.Server, stream string, last position) {
	if p.replaces(last) {
		s.NoteRollback(driver.Rollback{Log: "stream " + stream, From: int64(p.sequence), To: int64(last.sequence) + 1})
	}
}
