package summary

import (
	"felix/internal/judge/causes"
	"felix/internal/plan/levels"
	"felix/internal/small/phrase"
)

// work says how busy the subscribers are if they take a time for each message, and whether the latencies include that time.
func (s *summary) work() {
	w := causes.WorkOf(s.run)
	if w == nil {
		return
	}
	s.Line("work", "%s a message, %s; %s works %.0f %% of the time", levels.ShortDuration(w.Each),
		phrase.Either(s.run.Case.RunKind().End.RoundTrip, "within its round trip", "after its latency"),
		phrase.Either(s.run.Case.Subscribers() > 1, "the busiest subscriber", "the subscriber"), 100*w.Busy)
}
