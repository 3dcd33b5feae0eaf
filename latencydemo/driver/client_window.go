package driver

import "time"

// ClientWindow is a limit that the benchmark's own clients put on what is under way between them and the server. No more than
// that passes in one round trip, however fast the server is.
type ClientWindow struct {
	Setting string // the name of the setting that raises it
	// Receiving is true for a limit on deliveries, such as a prefetch, and false for one on publishes that wait for their acks.
	Receiving bool
	// The size of one window, in messages or else in bytes. If both are 0, there is no limit.
	Messages, Bytes int64
	Count           int // how many such windows carry the load together, such as one for each connection in use
	// Linger is set in place of a size if the setting makes messages wait, for at most so long, until a batch is full.
	Linger time.Duration
	// FullAt is about how many messages of a stream fill that batch, or 0 if that is unknown. With 1, only a smaller marker waits.
	FullAt int64
}

// Windowed is an optional interface for a Driver whose clients have windows. The benchmark names one that has bounded the rate.
type Windowed interface {
	// Windows returns those that apply to the trial. It is called after Promise has accepted t.
	Windows(t *Trial) []ClientWindow
}

// ReadAhead is how many messages a subscriber lets the server send ahead, on top of those that the server queues for it.
type ReadAhead struct {
	Name, Setting   string // in the protocol, and for --system-set
	Messages, Usual int64  // of our subscribers, and of a client that leaves it to the server
	ServerQueue     int64  // the messages beyond which the server drops
}

// AheadReader is an optional interface for a Driver whose subscribers can take a backlog that the server would drop for other
// clients. The benchmark says if they have.
type AheadReader interface {
	// ReadAhead returns the zero value if it does not apply to the trial.
	ReadAhead(t *Trial) ReadAhead
}

// NoteRoundTrip tells how long the server took to answer a subscriber's cheapest request, such as a ping. The shortest time
// decides what a ClientWindow on deliveries can carry. Without any, the shortest latency of a message stands in.
func (s *Server) NoteRoundTrip(d time.Duration) {
	if s.RoundTrip != nil {
		s.RoundTrip(d)
	}
}
