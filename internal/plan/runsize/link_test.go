package runsize_test

import (
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

func TestOnlyAFloodThatCannotOutweighTheBuffersGetsALead(t *testing.T) {
	type c = workload.Case
	slow := levels.Link{RTT: 40 * time.Millisecond, Rate: 10e6}
	for _, tt := range []struct {
		name string
		c    c
		want workload.Lead
	}{
		{"no link", c{Fanout: 10}, 0},
		{"a fast link", c{Link: levels.Link{Rate: 200e6}}, 0},
		{"a slow link", c{Fanout: 10, Link: slow}, 1_250_000},
		{"a link slower than a batch", c{Fanout: 100, Link: slow}, 2 * 64 * 4096},
		{"losses", c{Link: levels.Link{RTT: 100 * time.Millisecond, Loss: 25}}, 2 * 64 * 4096},
		{"queues that are meant to overflow", c{Fanout: 10, Link: slow, Policy: workload.PolicyProduction}, 0},
		{"a saturating load", c{Fanout: 10, Link: slow, Load: workload.LoadSaturate}, 0},
		{"a fixed rate", c{Fanout: 10, Link: slow, Rate: 10}, 0},
	} {
		tt.c.Payload, tt.c.Batch = 4096, 64
		resolved, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		if got := runsize.FloodLead(&resolved); got != tt.want {
			t.Errorf("%s: a lead of %d B, want %d B", tt.name, got, tt.want)
		}
	}
}
