package trial_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// Many publishers share one schedule.
func TestOpenLoopFollowsItsSchedule(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := small(workload.Case{Payload: 100, Rate: 2000, Publishers: 50, Acks: workload.AcksNone})
		s.Sizes.Total = 1000
		r := run(t, t.Context(), m.Host(s))
		mustBeFlawless(t, r)
		const lastDue = 999 * time.Second / 2000
		if took := time.Duration(r.Rates.WindowNs); took != lastDue+delivery || !within(1e-9, *r.Rates.PublishedMsgsPerSec, 2000) {
			t.Errorf("1,000 messages at %v/s took %v, want %v at 2,000/s", *r.Rates.PublishedMsgsPerSec, took, lastDue+delivery)
		}
		wantTime(t, "the longest latency", r.Latency.EndToEnd.MaxNs, delivery)
	})
}

// A subscriber that reads 1 MB/s can follow 1,000 messages of 1,000 bytes a second. A ramp must end by itself, just above that.
func TestRampFindsTheCapacity(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		c := workload.Case{Payload: 1000, Rate: 300, Ramp: workload.Ramp(time.Second), Acks: workload.AcksNone}
		r := run(t, t.Context(), m.Host(lasting(0, labCase(t, c, map[string]string{"slow": "*:1MB"}))))
		mustBeFlawless(t, r)
		if got := runrecord.CapacityMsgsPerSec.Value(r); !(got >= 1000 && got < 1250) {
			t.Errorf("capacity %v, want just above 1000", got)
		}
		if r.Rates.OfferedMsgsPerSec != nil || r.Latency.Kind != workload.KindQueueingDelay {
			t.Errorf("kind %s, one offered rate: %v; but the rate rose until the queues were full", r.Latency.Kind, r.Rates.OfferedMsgsPerSec != nil)
		}
	})
}

// If nothing may be dropped, a stalled subscriber gets nothing during its stall. It then catches up while the load goes on.
func TestStalledSubscriberCatchesUp(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		const from, until, perInterval = 200 * time.Millisecond, 500 * time.Millisecond, 100
		c := labCase(t, workload.Case{Payload: 256, Fanout: 2, Rate: 1000}, map[string]string{"stall": "0.1:200ms:300ms"})
		r := run(t, t.Context(), m.Host(lasting(time.Second, c)))
		mustBeFlawless(t, r)
		other, stalled := r.Subscribers[0], r.Subscribers[1]
		wantTime(t, "p99 of the other subscriber", other.P99Ns, delivery)
		wantTime(t, "p50 of the stalled one", stalled.P50Ns, delivery)
		wantTime(t, "the longest latency", r.Latency.EndToEnd.MaxNs, until-from)

		const interval = 100 * time.Millisecond
		var during, after int
		for _, iv := range r.Intervals {
			switch end := time.Duration(iv.AtNs); {
			case end-interval >= from && end <= until:
				during++
				if iv.Delivered != perInterval {
					t.Errorf("%d deliveries in the interval up to %v, want the %d of the other subscriber", iv.Delivered, end, perInterval)
				}
			case end-interval > until && end <= time.Second:
				after++
				if iv.Published != perInterval || iv.Delivered != 2*perInterval {
					t.Errorf("in the interval up to %v, %d were published and %d delivered", end, iv.Published, iv.Delivered)
				}
				wantTime(t, "the longest latency after the stall", iv.MaxNs, delivery)
			}
		}
		if during < 2 || after < 3 {
			t.Errorf("%d intervals lie in the stall and %d after it, want at least 2 and 3", during, after)
		}
	})
}

// A run that ends before its stall begins must warn of it. Otherwise the record would claim a stall that never
// happened.
func TestStallThatNeverBegins(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		c := labCase(t, workload.Case{Payload: 256, Rate: 200}, map[string]string{"stall": "*:10s:1s"})
		if r := run(t, t.Context(), m.Host(lasting(200*time.Millisecond, c))); !r.Has(finding.CodeNoEffect) {
			t.Errorf("warnings: %q", r.Warnings)
		}
	})
}

// blockingClient lets the backlog of a slow subscriber reach the broker's queues.
var blockingClient = map[string]string{"client_sub_queue_policy": "block"}

// A slow subscriber must receive what its rate allows. What does not fit into the queues must be counted as dropped, and so
// no message waits longer than the record's bound.
func TestSlowSubscriberHoldsTheRate(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		const rate = 1_000_000
		s := small(labCase(t, workload.Case{
			Payload: 1000, Batch: 10, Rate: 4000, Policy: workload.PolicyProduction, Overload: true,
			BrokerSet:    map[string]string{"subscriber_queue_max_bytes": "64KiB", "subscriber_egress_max_bytes": "64KiB"},
			ClientSet:    blockingClient,
			TransportSet: map[string]string{"stream_recv_window": "64KiB"},
		}, map[string]string{"slow": "*:1MB"}))
		s.Sizes.Total = 8000 // 2 s at that rate
		r := run(t, t.Context(), m.Host(s))
		accounted(t, r)
		if got := *r.Rates.DeliveredBytesPerSec; !r.Valid || !within(0.03, got, rate) {
			t.Errorf("delivered %.0f B/s of 4 MB/s offered, to a subscriber that reads 1 MB/s; reasons %q", got, r.Reasons)
		}
		if share := float64(r.Counts.Lost) / float64(r.Counts.Expected); share < 0.7 || share > 0.75 {
			t.Errorf("%.3f of four times what can be carried was dropped, want three quarters less what the queues hold", share)
		}
		bound, longest := time.Duration(*r.Rates.DelayBoundNs), time.Duration(*r.Latency.EndToEnd.MaxNs)
		if longest > bound || longest < bound*3/4 {
			t.Errorf("the longest delay is %v, want it near the bound of %v and not above", longest, bound)
		}
	})
}

// In a case marked overload, missing the target rate must be only a warning, because overload is the point.
func TestOverloadWarnsOfTheRate(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		for _, overload := range []bool{true, false} {
			c := labCase(t, workload.Case{
				Payload: 4096, Batch: 16, Rate: 1000, Overload: overload,
				BrokerSet: map[string]string{
					"pub_conn_inflight_bytes": "256KiB", "subscriber_queue_max_bytes": "128KiB", "subscriber_egress_max_bytes": "128KiB",
				},
				TransportSet: map[string]string{"stream_recv_window": "128KiB"},
				ClientSet:    map[string]string{"publish_inflight_bytes": "128KiB"},
			}, map[string]string{"slow": "*:1MB"})
			r := run(t, t.Context(), m.Host(lasting(time.Second, c)))
			if r.Valid != overload || !r.Has(finding.CodeRateNotAchieved) {
				t.Errorf("overload %v: reasons %q, warnings %q", overload, r.Reasons, r.Warnings)
			}
			if r.Counts.Delivered != r.Counts.Expected || r.Counts.Unaccounted != 0 {
				t.Errorf("lossless: %d of %d", r.Counts.Delivered, r.Counts.Expected)
			}
			if !slices.ContainsFunc(r.Checkpoints, func(c runrecord.Checkpoint) bool { return c.BlockedNs != nil && *c.BlockedNs > 0 }) {
				t.Errorf("no checkpoint says where the time went: %+v", r.Checkpoints)
			}
		}
	})
}

// A canary must show in the figure that a gate compares: a delayed message in EndToEnd, and a limited generator in the rate.
func TestCanarySlows(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		const wait = 10 * time.Millisecond
		warned := func(r *runrecord.Record, says string) {
			if !slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, says) }) {
				t.Errorf("warnings %q, want %q", r.Warnings, says)
			}
		}
		s := small(workload.Case{Payload: 256})
		s.Sizes.Total, s.Sizes.Warmup, s.Sizes.Canary = 20, 0, runplan.Canary{Delay: wait}
		r := run(t, t.Context(), m.Host(s))
		warned(r, "canary: every publish was delayed by 10ms")
		wantTime(t, "p50 with a delay", r.Latency.EndToEnd.P50Ns, wait+delivery)

		s.Sizes.Canary = runplan.Canary{Pause: wait}
		r = run(t, t.Context(), m.Host(s))
		warned(r, "canary: the publishers waited 10ms before each publish")
		wantTime(t, "p50 with pauses", r.Latency.EndToEnd.P50Ns, delivery)
		wantTime(t, "the time for 20 messages", &r.Rates.WindowNs, 19*wait+20*delivery)

		const rate = 4000
		s = small(workload.Case{Payload: 256, Batch: 16, Publishers: 2, Fanout: 2})
		s.Sizes.Total, s.Sizes.Canary.Rate = 4000, rate
		r = run(t, t.Context(), m.Host(s))
		if got := *r.Rates.PublishedMsgsPerSec; !within(0.01, got, rate) {
			t.Errorf("held to %d/s: %.0f/s", rate, got)
		}
	})
}

// The hash of the streams left a third of the connections idle, where every other system had a client on each.
func TestEachPublisherUsesItsOwnConnection(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		for _, tt := range []struct{ publishers, conns, streams, want int }{{12, 12, 12, 12}, {4, 4, 1, 4}, {4, 2, 1, 1}} {
			s := small(workload.Case{Publishers: tt.publishers, PubConns: tt.conns, Streams: tt.streams})
			s.Sizes.Total = 48
			r := run(t, t.Context(), m.Host(s))
			if mustBeFlawless(t, r); r.Rates.PubConnsUsed != tt.want {
				t.Errorf("%+v: %d connections carried messages", tt, r.Rates.PubConnsUsed)
			}
		}
	})
}

// Under --policy production the client's queue blocked, so four stalled subscribers filled the window of their connection.
func TestStalledSubscribersShedAlone(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		c := labCase(t, workload.Case{
			Policy: workload.PolicyProduction, Payload: 1024, Fanout: 6, SubConns: 1, Rate: 500, Overload: true,
			TransportSet: map[string]string{"stream_recv_window": "64KiB", "conn_recv_window": "256KiB"},
		}, map[string]string{"stall": "0:10ms:900ms,1:10ms:900ms,2:10ms:900ms,3:10ms:900ms"})
		r := run(t, t.Context(), m.Host(lasting(time.Second, c)))
		var whole []bool
		for _, s := range r.Subscribers {
			whole = append(whole, s.Delivered == r.Counts.Published)
		}
		if want := []bool{false, false, false, false, true, true}; !r.Valid || !slices.Equal(whole, want) {
			t.Errorf("got every message: %v, want %v; reasons %q", whole, want, r.Reasons)
		}
	})
}
