package ab

import (
	"testing"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/plan/workload"
)

func TestShares(t *testing.T) {
	for text, want := range map[string]float64{"20%": 0.2, "0.2": 0.2, "5 %": 0.05, "": 0, "x": 0, "-1%": 0, "0": 0, "NaN": 0, "9999%": 0} {
		got, err := ParseShare(text)
		if (err == nil) != (want > 0) || err == nil && got != want {
			t.Errorf("%q: %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestShorten(t *testing.T) {
	far, err := absolute.ParseLimit("p99.9 < 5ms")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		why         string
		edit        func(*workload.Case)
		limits      []absolute.Limit
		given, want workload.Sizes
	}{
		{why: "a p99", edit: func(c *workload.Case) { c.Rate = 1000 }, want: workload.Sizes{Duration: 1100 * time.Millisecond}},
		{why: "a high rate", edit: func(c *workload.Case) { c.Rate = 1e5 }, want: workload.Sizes{Duration: time.Second}},
		{why: "a low rate", edit: func(c *workload.Case) { c.Rate = 10 }, want: workload.Sizes{Duration: 10 * time.Second}},
		{why: "a p50 at least", edit: func(c *workload.Case) { c.Rate = 1 }, want: workload.Sizes{Duration: 22 * time.Second}},
		{why: "a limit", edit: func(c *workload.Case) { c.Rate = 1000 }, limits: []absolute.Limit{far}, want: workload.Sizes{Duration: 11 * time.Second}},
		{why: "a closed loop", edit: func(c *workload.Case) { c.Fanout = 2 }, want: workload.Sizes{MaxDeliveries: 5000}},
		{why: "many subscribers", edit: func(c *workload.Case) { c.Fanout = 20 }, want: workload.Sizes{MaxDeliveries: 25_000}},
		{why: "a limit on a closed loop", edit: func(*workload.Case) {}, limits: []absolute.Limit{far}, want: workload.Sizes{Total: 11_000}},
		{why: "the user's length", edit: func(c *workload.Case) { c.Rate = 10 }, given: workload.Sizes{Total: 5}, want: workload.Sizes{Total: 5}},
		{why: "throughput", edit: func(c *workload.Case) { c.Batch = 64 }},
	} {
		planned := workload.PlannedCase{Case: workload.NewCase(), Sizes: tt.given}
		tt.edit(&planned.Case)
		if planned.Case, err = planned.Case.Resolve(); err != nil {
			t.Fatal(err)
		}
		if shorten(&planned, tt.limits); planned.Sizes != tt.want {
			t.Errorf("%s: %q, want %q", tt.why, planned.Sizes.Args(), tt.want.Args())
		}
	}
}
