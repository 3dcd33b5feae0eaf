package driver

import "time"

// Rollback says that a log has lost its end, from which a subscriber had already got messages. A server does that if it comes back
// with an older store, or if a replica takes over that was behind.
type Rollback struct {
	Log string `json:"log"` // such as "stream ORDERS"
	// The positions from From up to To are gone, and each held a message. Both are 0 in a log without such positions.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Span is the time from the last message that is left to the last that is gone, if the positions are unknown.
	Span time.Duration `json:"span"`
}

// RollbackObserver is an Observer that takes the reports of Server.NoteRollback.
type RollbackObserver interface{ NoteRollback(Rollback) }

// NoteRollback reports what a subscriber has found. Each may report the same. It must go on with the first message that the log has
// got since, although that has a position which it has passed.
func (s *Server) NoteRollback(r Rollback) {
	if o, ok := s.Observer.(RollbackObserver); ok {
		o.NoteRollback(r)
	}
}
