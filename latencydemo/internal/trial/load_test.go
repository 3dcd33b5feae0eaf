package trial_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/testkit/calm"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// When a run is large enough, the publishers must still write what they hold, however long that takes.
func TestSlowPathEndsWell(t *testing.T) {
	if apart(t) {
		return
	}
	s := small(workload.Case{Payload: 4096, Batch: 64, Link: levels.Link{Rate: 10e6}})
	s.Sizes.Total, s.Sizes.MaxDeliveries = 0, 2000
	r := run(t, t.Context(), s)
	if len(calm.Reasons(r)) > 0 || r.Counts.Delivered != r.Counts.Expected || time.Duration(r.Rates.WindowNs) < 5*time.Second {
		t.Errorf("%d of %d messages delivered in %v, reasons %q", r.Counts.Delivered, r.Counts.Expected, time.Duration(r.Rates.WindowNs), r.Reasons)
	}
}

func TestCanaryFitsItsCase(t *testing.T) {
	for _, tt := range []struct {
		why  string
		c    workload.Case
		y    runplan.Canary
		want string
	}{
		{"a delay in a flood", workload.Case{Payload: 256, Batch: 16}, runplan.Canary{Delay: time.Millisecond}, "use --canary-rate"},
		{"a rate in a closed loop", workload.Case{Payload: 256}, runplan.Canary{Rate: 10}, "use --canary-delay"},
		{ // tenants have unequal rates, whereas a canary gives all publishers the same
			"a rate with tenants",
			workload.Case{Payload: 256, Batch: 16, Tenants: workload.Tenants{{Name: "a", Rate: 2000}, {Name: "b", Rate: 1000}}},
			runplan.Canary{Rate: 10}, "use --canary-delay",
		},
		{"a negative delay", workload.Case{Payload: 256}, runplan.Canary{Delay: -1}, "more than 0"},
		{"a pause in a flood", workload.Case{Payload: 256, Batch: 16}, runplan.Canary{Pause: time.Millisecond}, "use --canary-rate"},
		{"a negative pause", workload.Case{Payload: 256}, runplan.Canary{Pause: -1}, "more than 0"},
		{"a negative rate", workload.Case{Payload: 256, Batch: 16}, runplan.Canary{Rate: -1}, "more than 0"},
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
