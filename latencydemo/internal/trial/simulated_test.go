package trial_test

import (
	"testing"
	"time"

	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
)

// A SimulatedBroker loses, repeats and swaps exactly what it is told to, and the record shows it.
func TestKnownCounts(t *testing.T) {
	if apart(t) {
		return
	}
	type counts struct{ Delivered, Lost, Unaccounted, Duplicate, Reordered int64 }
	for _, tt := range []struct {
		known plan.SimulatedBroker
		want  counts
	}{
		{plan.SimulatedBroker{}, counts{Delivered: 2000}},
		{plan.SimulatedBroker{LoseEvery: 100}, counts{Delivered: 1980, Lost: 20, Unaccounted: 20}},
		{plan.SimulatedBroker{RepeatEvery: 50}, counts{Delivered: 2000, Duplicate: 40}},
		{plan.SimulatedBroker{SwapEvery: 20}, counts{Delivered: 2000, Reordered: 100}},
	} {
		s := small(workload.Case{Load: workload.LoadFlood, Acks: workload.AcksNone})
		s.Simulated, s.Sizes.Total = &tt.known, 2000
		if tt.known.LoseEvery > 0 {
			s.Sizes.IdleTimeout = time.Second // the drain waits so long for what is lost
		}
		c := run(t, t.Context(), s).Counts
		if got := (counts{c.Delivered, c.Lost, c.Unaccounted, c.Duplicate, c.Reordered}); got != tt.want {
			t.Errorf("%+v: counts %+v, want %+v", tt.known, got, tt.want)
		}
	}
}

// A SimulatedBroker never delivers too early, and the bench never reads a time or a rate as better than it was. How close
// it comes depends on the machine: latencydemo calibrate measures that.
func TestKnownTimes(t *testing.T) {
	if apart(t) {
		return
	}
	const messages = 200
	delays := []time.Duration{2 * time.Millisecond, 200 * time.Microsecond}
	s := small(workload.Case{})
	s.Simulated, s.Sizes.Total = &plan.SimulatedBroker{Delays: delays}, messages
	r := run(t, t.Context(), s)
	mustBeValid(t, r)
	served := s.Simulated.Served.Delays
	if len(served) != messages {
		t.Fatalf("%d deliveries, want %d", len(served), messages)
	}
	first, half := served[0], served[messages/2]
	if first < delays[1] || half < delays[0] {
		t.Errorf("the fastest delivery took %v, half up to %v; the delays were %v", first, half, delays)
	}
	if read, truth := time.Duration(*r.Latency.EndToEnd.P50Ns), served[messages/2-1]; read < truth-truth/50 {
		t.Errorf("p50 %v, want at least %v", read, truth)
	}

	s = small(workload.Case{Load: workload.LoadFlood, Acks: workload.AcksNone})
	s.Simulated, s.Sizes.Total = &plan.SimulatedBroker{Rate: 10_000}, 2000
	r = run(t, t.Context(), s)
	read, truth := *r.Rates.DeliveredMsgsPerSec, s.Simulated.Served.PerSec
	if truth > 10_100 || read > 1.02*truth {
		t.Errorf("read %.0f messages/s, want at most %.0f, and 10,000", read, truth)
	}
}
