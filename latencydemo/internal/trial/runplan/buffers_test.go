package runplan

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
)

// planOf returns the plan of a case for a system with the traits of Felix.
func planOf(t *testing.T, c workload.Case) *Plan {
	t.Helper()
	p, err := New(Spec{Case: c})
	if err != nil {
		t.Fatal(err)
	}
	p.Traits = Traits{QUIC: true, Checkpoints: true, Stages: true, Wakeups: true, OwnServer: true}
	if err := p.Complete(); err != nil {
		t.Fatal(err)
	}
	return p
}

const mib = 1 << 20

func TestPathHoldsWhatItsBoundsSay(t *testing.T) {
	type set = map[string]string
	base := workload.Case{Payload: 4096, Batch: 64} // 256 KiB a batch
	for _, tt := range []struct {
		why    string
		broker set
		client set
		fanout int
		of     func(PathBuffers) int64
		want   int64
	}{
		{"checkpoint 1 is the client's budget", nil, nil, 1, func(p PathBuffers) int64 { return p.clientAdmission }, 4 * mib},
		{"3 bounds large batches: one connection, and a frame in hand", nil, nil, 1, func(p PathBuffers) int64 { return p.ingress }, 16*mib + mib/4},
		{"4 bounds them when it is shallow", set{"pub_queue_depth": "2", "pub_workers_per_conn": "3"}, nil, 1, func(p PathBuffers) int64 { return p.ingress }, 6*mib/4 + mib/4},
		{"5 in bytes", nil, nil, 1, func(p PathBuffers) int64 { return p.Queue }, 8 * mib},
		{"5 in batches", set{"subscriber_queue_capacity": "4"}, nil, 1, func(p PathBuffers) int64 { return p.Queue }, mib},
		{"6 in bytes: the budget of its connection", nil, nil, 1, func(p PathBuffers) int64 { return p.egress }, 16 * mib},
		{"6 in frames, and the one being written", set{"subscriber_lane_queue_depth": "3"}, nil, 1, func(p PathBuffers) int64 { return p.egress }, mib},
		{"5 to the wire, over all subscribers", set{"subscriber_queue_max_bytes_total": "10MiB"}, nil, 1, func(p PathBuffers) int64 { return p.Queue + p.egress }, 10 * mib},
		{"a batch larger than the budget passes alone", set{"subscriber_queue_max_bytes": "1KiB"}, nil, 1, func(p PathBuffers) int64 { return p.Queue }, mib / 4},
		{"the peer's credit", nil, nil, 1, func(p PathBuffers) int64 { return p.EventWindow }, 16 * mib},
		{"7, if it drops", nil, set{"client_sub_queue_policy": "drop_new", "client_sub_queue_capacity": "8"}, 1, func(p PathBuffers) int64 { return p.clientQueue }, 2 * mib},
	} {
		c := base
		c.BrokerSet, c.ClientSet, c.Fanout = tt.broker, tt.client, tt.fanout
		p := planOf(t, c)
		if got := tt.of(p.FelixBuffers(16 * mib)); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.why, got, tt.want)
		}
	}
	shared := base
	shared.Fanout, shared.SubConns = 4, 1
	p := planOf(t, shared)
	if got := p.FelixBuffers(0).egress; got != 4*mib {
		t.Errorf("6 of four subscriptions on one connection: %d each, want a quarter of 16 MiB", got)
	}
}

// Small publishes that were joined take one place in the broker's queues, but a safe backlog cannot count on that.
func TestPathHoldsJoinedPublishes(t *testing.T) {
	type holds struct{ Most, Safe int64 }
	for payload, want := range map[int]holds{
		100:      {512 * 64 * 100, 512 * 100},
		1024:     {512 * 16 << 10, 512 << 10},
		32 << 10: {8 * mib, 8 * mib},
	} {
		p := planOf(t, workload.Case{Payload: payload, Batch: 1})
		got := holds{p.FelixBuffers(0).Queue, p.FelixMaxBacklog(false, true, false).PerStream * 4 / 3}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("checkpoint 5 with messages of %d B (-want +got):\n%s", payload, diff)
		}
	}
}

func TestDelayBound(t *testing.T) {
	c := workload.Case{Payload: 1024, Batch: 16, Policy: workload.PolicyProduction, ClientSet: map[string]string{"client_sub_queue_policy": "block"}}
	if err := c.Slow.Set("*:20MB"); err != nil {
		t.Fatal(err)
	}
	p := planOf(t, c)
	x := p.FelixBuffers(0)
	// Checkpoint 5 holds 512 batches of 16 KiB. Checkpoint 6 holds 65 frames of 64 KiB, with the one being written.
	// The rest is the window.
	if want := int64(8*mib + 65*65536 + 16*mib); x.AfterFanout() != want {
		t.Errorf("downstream of the fanout %d, want %d", x.AfterFanout(), want)
	}
	bound := x.DelayBound(&p.Case)
	if bound == nil || time.Duration(*bound).Round(10*time.Millisecond) != 1480*time.Millisecond {
		t.Errorf("bound %v, want 1.48 s at 20 MB/s, with two frames that the subscriber has in hand", bound)
	}
	p = planOf(t, workload.Case{Payload: 1024})
	if b := p.FelixBuffers(0).DelayBound(&p.Case); b != nil {
		t.Errorf("bound %v of a subscriber that reads as fast as it can", *b)
	}
}
