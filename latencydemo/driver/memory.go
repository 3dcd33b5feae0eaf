package driver

import "math"

// Retainer is an optional interface for a Driver that knows what the messages take in its server's memory. In a long run, the
// benchmark subtracts that from the server's growth before it speaks of a leak. See DefaultRetention for a Driver without it.
type Retainer interface {
	// Retention is called again with the Facts in t.Set. Messages in files take no memory, even if the server maps the files.
	Retention(t *Trial) Retention
}

// Retention says which messages a server holds in memory, and what each takes there. The zero value stands for none.
type Retention struct {
	// Kept is the most messages of one stream that stay in memory, read or not. It may be AllMessages.
	Kept int64
	// LeastBytes and MostBytes bound what a kept message takes. LeastBytes is 0 if the server may keep fewer than Kept.
	LeastBytes, MostBytes float64
	// UnreadBytes is the most that any other message takes, for each subscription that has yet to read it.
	UnreadBytes float64
	// Garbage says that MostBytes includes room for a garbage collector, which the server may take long after the message came.
	Garbage bool
	// FillsHeap says that the server takes up a heap of a fixed size bit by bit, as a JVM does, whatever it holds.
	FillsHeap bool
}

// AllMessages is the Retention.Kept of a stream without a limit.
const AllMessages = math.MaxInt64

// DefaultRetention is generous: a server that stores may have every message in memory, and any other those that are unread.
func DefaultRetention(c *Case, stores bool) Retention {
	const copies, entryBytes = 3, 100 // room for a garbage collector, and for what lists the message
	most := float64(copies * (c.MessageBytes() + entryBytes))
	if stores {
		return Retention{Kept: AllMessages, MostBytes: most, UnreadBytes: most, Garbage: true}
	}
	return Retention{UnreadBytes: most, Garbage: true}
}
