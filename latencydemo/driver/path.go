package driver

import (
	"context"
	"time"
)

// End says which clients a driver provides. With --sub-stream, the publishers write one stream of the user's, and the subscribers
// read another, perhaps of another system. A bridge or a service of the user's lies between. Each end then has a Trial and a Server
// of its own, with Server.StreamsNamed, and the benchmark checks that messages come through.
//
// A driver that writes and reads the streams under their given names needs no code for that. It must not demand more of an end than
// its clients do there, since the user may only have the right to write the one, and to read the other.
type End int

const (
	BothEnds End = iota // the subscribers read what the publishers write
	NearEnd             // only publishers
	FarEnd              // only subscribers, although the benchmark may connect publishers that send nothing
)

// Place says where the messages of a stream lie, whatever name or address has led there.
type Place struct {
	Store string `json:"store"`          // differs from that of any other store, also on other servers; "" if unknown
	Part  string `json:"part,omitempty"` // such as a subject; "" for the whole store
}

// Includes reports whether a reader of p is known to get what is written to other.
func (p Place) Includes(other Place) bool {
	return p.Store != "" && p.Store == other.Store && (p.Part == "" || p.Part == other.Part)
}

// Debtor is an optional interface for a Driver whose server knows how far its consumers have come. If messages have not come
// through a path, the benchmark asks the NearEnd before it calls them lost.
type Debtor interface {
	// Owed returns what a stream has yet to hand to the consumers that may be the middle, or to hand out again. Those are the
	// consumers of others that have read it during the trial. After an error, any message that the stream holds may be owed.
	Owed(ctx context.Context, t *Trial, s *Server, stream int) (Debt, error)
}

// Debt is the answer of a Debtor.
type Debt struct {
	Messages int64   // at most so many are owed, which may include those of other people
	From     []int64 // as in Reading: nothing before it is owed; nil if unknown
	// Redelivery is the time after which the server hands out again what has not been acknowledged, or 0 if there is no such message.
	Redelivery time.Duration
}
