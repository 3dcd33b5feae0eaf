package summary

import (
	"time"

	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// briefThreads tells of the broker's threads if the figures are a mixture of one thread and all, whose latencies differ.
func (s *summary) briefThreads() {
	const goodPart, noticeable = 0.1, 250 * time.Millisecond
	t := optional.OrZero(s.run.Server().Threads)
	if share := t.ShareOnAll(); min(share, 1-share) >= goodPart && time.Duration(min(t.OneNs, t.AllNs)) >= noticeable {
		s.threads()
	}
}

// threads adds how the broker has adapted its threads to the load.
func (s *summary) threads() {
	server := s.run.Server()
	switch t, all := server.Threads, optional.OrZero(server.GOMAXPROCS); {
	case t == nil:
	case t.AllNs == 0:
		s.Line("threads", "the broker ran on one of its %d threads", all)
	case t.OneNs == 0:
		s.Line("threads", "the broker ran on all its %d threads", all)
	default:
		s.Line("threads", "the broker ran on %d threads for %.0f %% of the time, and else on one (%s)",
			all, 100*t.ShareOnAll(), phrase.Plural(t.Switches, "switch", "switches"))
	}
}
