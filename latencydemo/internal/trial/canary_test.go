package trial_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/racetest"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/target"
)

// A canary must show in the figure that a gate compares: a delayed message in EndToEnd, and a limited generator in the rate.
func TestCanarySlows(t *testing.T) {
	racetest.Slow(t)
	const wait = 50 * time.Millisecond // much more than a busy machine adds
	p50 := func(y plan.Canary, says string) time.Duration {
		s := small(workload.Case{Payload: 256, Rate: 10}) // every message is alone
		s.Sizes.Total, s.Sizes.Canary = 20, y
		r := run(t, t.Context(), s)
		if !strings.Contains(strings.Join(r.Warnings, "; "), says) {
			t.Errorf("warnings %q, want %q", r.Warnings, says)
		}
		if r.Latency.EndToEnd == nil {
			t.Fatalf("no latency: %q", r.Reasons)
		}
		return time.Duration(*r.Latency.EndToEnd.P50Ns)
	}
	delayed := p50(plan.Canary{Delay: wait}, "canary: every publish was delayed by 50ms")
	paused := p50(plan.Canary{Pause: wait}, "canary: the publishers waited 50ms before each publish")
	if more := delayed - paused; more < wait*2/3 || more > wait*3/2 {
		t.Errorf("a wait of %v after the stamp takes %v, before it %v", wait, delayed, paused)
	}

	const rate = 4000
	s := small(workload.Case{Payload: 256, Batch: 16, Publishers: 2, Fanout: 2})
	s.Sizes.Total, s.Sizes.Canary.Rate = 2000, rate
	r := run(t, t.Context(), s)
	if got := *r.Rates.PublishedMsgsPerSec; len(faults(r)) > 0 || got > rate*1.1 || got < rate*0.05 { // a busy machine may be slower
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
