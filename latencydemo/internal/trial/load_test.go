package trial_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/racetest"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/target"
)

// Many publishers share one schedule, and cannot end before it. Packages drive and judge test the exact times and rates.
func TestOpenLoopFollowsItsSchedule(t *testing.T) {
	if apart(t) {
		return
	}
	s := small(workload.Case{Payload: 100, Rate: 2000, Publishers: 50, Acks: workload.AcksNone})
	s.Sizes.Total = 1000
	r := run(t, t.Context(), s)
	mustBeValid(t, r)
	if took := time.Duration(*r.CostNs); took < 499*time.Millisecond || *r.Rates.OfferedMsgsPerSec != 2000 {
		t.Errorf("1,000 messages at 2,000/s took %v, offered %v/s", took, *r.Rates.OfferedMsgsPerSec)
	}
}

// When a run is large enough, the publishers must still write what they hold, however long that takes.
func TestSlowPathEndsWell(t *testing.T) {
	racetest.Heavy(t)
	if apart(t) {
		return
	}
	s := small(workload.Case{Payload: 4096, Batch: 64, Link: workload.Link{Rate: 10e6}})
	s.Sizes.Total, s.Sizes.MaxDeliveries = 0, 2000
	r := run(t, t.Context(), s)
	if len(faults(r)) > 0 || r.Counts.Delivered != r.Counts.Expected || time.Duration(r.Rates.WindowNs) < 5*time.Second {
		t.Errorf("%d of %d messages delivered in %v, reasons %q", r.Counts.Delivered, r.Counts.Expected, time.Duration(r.Rates.WindowNs), r.Reasons)
	}
}

// A subscriber that reads 1 MB/s can follow 1,000 messages of 1,000 bytes a second. A ramp must end by itself, and never find
// more. Other programs can make the messages late sooner, so package judge tests the exact capacity with computed ramps.
func TestRampFindsTheCapacity(t *testing.T) {
	racetest.Heavy(t)
	if apart(t) {
		return
	}
	s := small(labCase(t, workload.Case{Payload: 1000, Rate: 300, Ramp: workload.Ramp(time.Second), Acks: workload.AcksNone}, map[string]string{"slow": "*:1MB"}))
	s.Sizes.Total = 0
	r := run(t, t.Context(), s)
	lateAtOnce := strings.Contains(strings.Join(r.Reasons, " "), "late from the start")
	if got := runrecord.CapacityMsgsPerSec.Value(r); !(got > 0 && got < 1500) && !lateAtOnce {
		t.Errorf("capacity %v, reasons %q, want at most about 1000", got, r.Reasons)
	}
	if c := r.Counts; c.Delivered != c.Expected || c.Expected == 0 {
		t.Errorf("delivered %d of %d", c.Delivered, c.Expected)
	}
	if r.Rates.OfferedMsgsPerSec != nil || r.Latency.Kind != workload.KindQueueingDelay {
		t.Errorf("kind %s, one offered rate: %v; but the rate rose until the queues were full", r.Latency.Kind, r.Rates.OfferedMsgsPerSec != nil)
	}
}

// A canary must show in the figure that a gate compares: a delayed message in EndToEnd, and a limited generator in the rate.
// A busy machine can only add to both effects. Package drive tests the exact times.
func TestCanarySlows(t *testing.T) {
	racetest.Heavy(t)
	if apart(t) {
		return
	}
	const wait = 10 * time.Millisecond
	warned := func(r *runrecord.Record, says string) {
		if !strings.Contains(strings.Join(r.Warnings, "; "), says) {
			t.Errorf("warnings %q, want %q", r.Warnings, says)
		}
	}
	s := small(workload.Case{Payload: 256})
	s.Sizes.Total, s.Sizes.Warmup, s.Sizes.Canary = 20, 0, plan.Canary{Delay: wait}
	r := run(t, t.Context(), s)
	warned(r, "canary: every publish was delayed by 10ms")
	if p50 := time.Duration(*r.Latency.EndToEnd.P50Ns); p50 < wait {
		t.Errorf("p50 %v with a delay of %v", p50, wait)
	}

	s.Sizes.Canary = plan.Canary{Pause: wait}
	r = run(t, t.Context(), s)
	warned(r, "canary: the publishers waited 10ms before each publish")
	if took := time.Duration(r.Rates.WindowNs); took < 19*wait {
		t.Errorf("20 messages took %v with pauses of %v", took, wait)
	}

	const rate = 4000
	s = small(workload.Case{Payload: 256, Batch: 16, Publishers: 2, Fanout: 2})
	s.Sizes.Total, s.Sizes.Canary.Rate = 2000, rate
	r = run(t, t.Context(), s)
	if got := *r.Rates.PublishedMsgsPerSec; len(faults(r)) > 0 || got > rate*1.1 {
		t.Errorf("held to %d/s: valid %v %v, %.0f/s", rate, r.Valid, r.Reasons, got)
	}
}

func TestCanaryFitsItsCase(t *testing.T) {
	for _, tt := range []struct {
		why  string
		c    workload.Case
		y    plan.Canary
		want string
	}{
		{"a delay in a flood", workload.Case{Payload: 256, Batch: 16}, plan.Canary{Delay: time.Millisecond}, "use --canary-rate"},
		{"a rate in a closed loop", workload.Case{Payload: 256}, plan.Canary{Rate: 10}, "use --canary-delay"},
		{ // tenants have unequal rates, whereas a canary gives all publishers the same
			"a rate with tenants",
			workload.Case{Payload: 256, Batch: 16, Tenants: workload.Tenants{{Name: "a", Rate: 2000}, {Name: "b", Rate: 1000}}},
			plan.Canary{Rate: 10}, "use --canary-delay",
		},
		{"a negative delay", workload.Case{Payload: 256}, plan.Canary{Delay: -1}, "more than 0"},
		{"a pause in a flood", workload.Case{Payload: 256, Batch: 16}, plan.Canary{Pause: time.Millisecond}, "use --canary-rate"},
		{"a negative pause", workload.Case{Payload: 256}, plan.Canary{Pause: -1}, "more than 0"},
		{"a negative rate", workload.Case{Payload: 256, Batch: 16}, plan.Canary{Rate: -1}, "more than 0"},
	} {
		s := small(tt.c)
		s.Sizes.Canary = tt.y
		_, err := target.Resolve(s)
		var usage *cli.UsageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.why, err, tt.want)
		}
	}
}
