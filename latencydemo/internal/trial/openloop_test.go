package trial_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/racetest"
	"felix/internal/workload"
)

// An open loop that keeps its schedule is valid, however the publishers share it.
func TestOpenLoopKeepsItsRate(t *testing.T) {
	racetest.Slow(t)
	for _, c := range []workload.Case{
		{Payload: 100, Rate: 500, Publishers: 50, Acks: workload.AcksNone},
		{Payload: 100, Rate: 5000, Batch: 700, Acks: workload.AcksNone}, // the last batch is a short one
		{Payload: 100, Rate: 1000, Publishers: 50, Arrival: workload.ArrivalPoisson, Acks: workload.AcksNone},
	} {
		s := small(c)
		s.Sizes.Total = 1000
		if c.Batch > 1 {
			s.Sizes.Total = 10_000
		}
		r := run(t, t.Context(), s)
		mustBeValid(t, r)
		if got := *r.Rates.PublishedMsgsPerSec; c.Arrival == workload.ArrivalConstant && math.Abs(got/c.Rate-1) > 0.02 {
			t.Errorf("%s: %.1f messages/s were published", r.Case.Key, got)
		}
	}
}

// When a run is large enough, the publishers must still write what they hold, however long that takes.
func TestSlowPathEndsWell(t *testing.T) {
	s := small(workload.Case{Payload: 4096, Batch: 64, Link: workload.Link{Rate: 10e6}})
	s.Sizes.Total, s.Sizes.MaxDeliveries = 0, 2000
	r := run(t, t.Context(), s)
	failed := slices.ContainsFunc(r.Reasons, func(why string) bool { return !strings.HasPrefix(why, "buffer-absorbed") }) // the run is a short one
	if failed || r.Counts.Delivered != r.Counts.Expected || time.Duration(r.Rates.WindowNs) < 5*time.Second {
		t.Errorf("%d of %d messages delivered in %v, reasons %q", r.Counts.Delivered, r.Counts.Expected, time.Duration(r.Rates.WindowNs), r.Reasons)
	}
}
