package causes

// Event is something that held up a node, by its own account.
type Event struct {
	Within  Span  // it began and ended in this time, by our clock
	Ns      int64 // its length; 0 if the server does not tell
	Kind    EventKind
	Command string // for OthersCommand: its name, without any key or argument
}

// EventKind is what has happened in an Event.
type EventKind uint8

const (
	OthersCommand EventKind = iota // a slow command that our clients do not send
	Fork                           // it copied its process, to save a snapshot
	DelayedSync                    // it waited for an earlier sync to end
)
