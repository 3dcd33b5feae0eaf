package causes

// Report is what a node of the server has said about the time between two questions, which is usually a second. Its figures are those
// of runrecord.ReportedNode, and are nil if unknown.
type Report struct {
	Span
	Node                                     int // its index in the record
	CPUNs, MainThreadNs, CollectorNs, DiskNs *int64
	Joined                                   bool // it stands for several ordinary reports of a long run
}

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
