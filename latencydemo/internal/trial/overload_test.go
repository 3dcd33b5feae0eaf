package trial_test

import (
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

// labCase sets factors of the overload lab in a case, from their texts.
func labCase(t *testing.T, c workload.Case, texts map[string]string) workload.Case {
	t.Helper()
	for name, text := range texts {
		var err error
		switch name {
		case "stall":
			err = c.Stall.Set(text)
		case "slow":
			err = c.Slow.Set(text)
		case "mix":
			err = c.PayloadMix.Set(text)
		case "tenants":
			err = c.Tenants.Set(text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// accounted checks that every expected delivery arrived or was dropped at a named checkpoint.
func accounted(t *testing.T, r *runrecord.Record) {
	t.Helper()
	c := r.Counts
	named := int64(0)
	for _, n := range []*int64{c.Dropped.Ingress, c.Dropped.Subscriber, c.Dropped.Writer, c.Dropped.Client, c.DiscardedOnClose} {
		if n == nil {
			t.Errorf("a place did not count: %+v", c.Dropped)
			continue
		}
		named += *n
	}
	if bad := calm.Reasons(r); len(bad) > 0 || c.Unaccounted != 0 || c.Expected == 0 || c.Delivered+named != c.Expected {
		t.Errorf("%v: %d expected, %d delivered, %d dropped by name, %d unaccounted", bad, c.Expected, c.Delivered, named, c.Unaccounted)
	}
}

// A burst must publish its number of messages at once. Each of them must arrive or be counted as dropped.
func TestBurstIsAccountedFor(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		for _, policy := range []workload.LossPolicy{workload.PolicyLossless, workload.PolicyProduction} {
			s := small(workload.Case{Payload: 1024, Burst: 400, Publishers: 2, Fanout: 2, Policy: policy, Overload: true})
			s.Sizes.Total = 0
			r := run(t, t.Context(), m.Host(s))
			accounted(t, r)
			if r.Counts.Expected != 800 || r.Flow.Offered != 400 || r.Latency.Kind != workload.KindQueueingDelay || r.SizeGrade != string(runsize.GradeNone) {
				t.Errorf("expected %d, offered %d, kind %s, size grade %s", r.Counts.Expected, r.Flow.Offered, r.Latency.Kind, r.SizeGrade)
			}
			if policy == workload.PolicyLossless && r.Counts.Delivered != 800 {
				t.Errorf("lossless: %d of 800", r.Counts.Delivered)
			}
			if r.Latency.AckRTT != nil {
				t.Error("a burst is unacked: the acks of its warm-up are in the record")
			}
		}
	})
}

// Publishers and subscribers in processes of their own must agree on every body, and on sizes that are drawn.
func TestContentArrivesIntact(t *testing.T) {
	if apart(t) {
		return
	}
	var file workload.PayloadFile
	if err := file.Set("doc.go"); err != nil {
		t.Fatal(err)
	}
	mix := workload.PayloadMix{{Bytes: 32, UpTo: 900, Percent: 75}, {Bytes: 4096, Percent: 25}}
	for name, c := range map[string]workload.Case{
		"file":        {PayloadFile: file},
		"per batch":   {PayloadMix: mix},
		"per message": {PayloadMix: mix, MixPerMessage: true, PayloadRandom: "0.5", PayloadPool: 10},
	} {
		c.Batch, c.Acks, c.Topology = 4, workload.AcksPerBatch, workload.TopologySplit
		s := small(c)
		r := run(t, t.Context(), s)
		mustBeValid(t, r)
		var want int64
		size, draw := file.Bytes, c.NewMixDraw(0, s.Sizes.Seed)
		for i := range s.Sizes.Total {
			if c.PayloadMix != nil && (c.MixPerMessage || i%4 == 0) {
				size = draw.NextSize()
			}
			want += int64(size)
		}
		if r.Rates.RunBytes != want || r.Counts.Delivered != s.Sizes.Total {
			t.Errorf("%s: %d messages of %d bytes, want %d of %d", name, r.Counts.Delivered, r.Rates.RunBytes, s.Sizes.Total, want)
		}
	}
}

// Bytes must be counted by the real sizes of the messages, not as their number times the mean size.
func TestMixedPayloadsAreCountedAsTheyAre(t *testing.T) {
	if apart(t) {
		return
	}
	s := small(labCase(t, workload.Case{Batch: 4, Acks: workload.AcksPerBatch, Fanout: 2, Topology: workload.TopologySplit}, map[string]string{"mix": "100:90%,20000:10%"}))
	s.Sizes.Total = 400
	r := run(t, t.Context(), s)
	mustBeValid(t, r)
	p := resolve(t, s)
	draw := p.Case.NewMixDraw(0, s.Sizes.Seed)
	var want int64
	for range 100 {
		want += 4 * int64(p.Case.PayloadSizes()[draw.Next()])
	}
	if r.Rates.RunBytes != want {
		t.Errorf("%d bytes were published, the seed says %d", r.Rates.RunBytes, want)
	}
	var delivered int64
	for _, iv := range r.Intervals {
		delivered += iv.DeliveredBytes
	}
	if delivered != 2*want {
		t.Errorf("intervals hold %d bytes delivered, want %d", delivered, 2*want)
	}
	if got := *r.Rates.DeliveredBytesPerSec * float64(r.Rates.WindowNs-r.Rates.LateEndNs) / 1e9; int64(got+0.5) != 2*want {
		t.Errorf("the delivered rate is of %.0f bytes, want %d", got, 2*want)
	}
}

// Each tenant must have its own rate, ledger and latency.
func TestTenantsHaveTheirOwnFigures(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := small(labCase(t, workload.Case{Payload: 256, Batch: 2, Fanout: 2, Streams: 2, Publishers: 2, Overload: true}, map[string]string{"tenants": "loud:3000,quiet:1000"}))
		s.Sizes.Total = 2000
		r := run(t, t.Context(), m.Host(s))
		mustBeFlawless(t, r)
		if len(r.Tenants) != 2 {
			t.Fatalf("%d tenants in the record, want 2", len(r.Tenants))
		}
		var sum int64
		for i, want := range []struct {
			name    string
			rate    float64
			offered int64
		}{{"loud", 3000, 1500}, {"quiet", 1000, 500}} {
			got := r.Tenants[i]
			sum += got.Delivered
			if got.Name != want.name || got.RateMsgsPerSec != want.rate || got.Offered != want.offered || got.Expected != 2*want.offered || got.Delivered != got.Expected || got.Unaccounted != 0 {
				t.Errorf("tenant %+v, want %+v", got, want)
			}
			if got.PublishedMsgsPerSec == nil || !within(0.01, *got.PublishedMsgsPerSec, want.rate) || got.P50Ns == nil || got.P99Ns == nil && want.offered >= 1000 {
				t.Errorf("tenant %s: published %v/s, p50 %v p99 %v", got.Name, got.PublishedMsgsPerSec, got.P50Ns, got.P99Ns)
			}
		}
		if sum != r.Counts.Delivered {
			t.Errorf("tenants have %d deliveries, all together %d", sum, r.Counts.Delivered)
		}
		if len(r.Subscribers) != 8 {
			t.Errorf("%d subscribers, want 2 of 2 streams of 2 tenants", len(r.Subscribers))
		}
	})
}

func TestCheckpointsShowTheirBounds(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		r := run(t, t.Context(), m.Host(small(workload.Case{Payload: 256, Batch: 8, Acks: workload.AcksPerBatch})))
		mustBeFlawless(t, r)
		numbers := []int{}
		for _, c := range r.Checkpoints {
			numbers = append(numbers, c.Number)
			if c.Bound == "" || c.Policy == "" || c.Name == "" {
				t.Errorf("checkpoint %+v", c)
			}
			if c.BoundBytes != nil && c.HighWaterBytes == nil || c.BoundItems != nil && c.HighWater == nil {
				t.Errorf("checkpoint %d has a bound and no high-water mark", c.Number)
			}
			if c.BoundBytes != nil && c.HighWaterBytes != nil && *c.HighWaterBytes > *c.BoundBytes {
				t.Errorf("checkpoint %d held %d of %d bytes", c.Number, *c.HighWaterBytes, *c.BoundBytes)
			}
		}
		for _, c := range r.Checkpoints {
			if each := c.ConnBoundBytes != nil; each != (c.Number == 3) {
				t.Errorf("checkpoint %d has a bound for each connection: %v", c.Number, each)
			} else if each && (*c.ConnBoundBytes != 16<<20 || *c.ConnHighWaterBytes < 8*256 || *c.ConnHighWaterBytes > *c.HighWaterBytes ||
				c.Bound != "64MiB, 16MiB a connection") {
				t.Errorf("checkpoint 3 of one publisher: %q, most %d in all, %d in a connection", c.Bound, *c.HighWaterBytes, *c.ConnHighWaterBytes)
			}
		}
		if !slices.IsSorted(numbers) || !slices.Contains(numbers, 1) || !slices.Contains(numbers, 2) || !slices.Contains(numbers, 3) || !slices.Contains(numbers, 5) || !slices.Contains(numbers, 7) {
			t.Errorf("checkpoints %v", numbers)
		}
		if high := *r.Checkpoints[0].HighWaterBytes; high < 8*256 {
			t.Errorf("checkpoint 1: most %d bytes, though a batch of 2 KiB was published", high)
		}
	})
}

func TestLabRefuses(t *testing.T) {
	s := runplan.Spec{Case: workload.Case{Payload: 64, Burst: 4}, Sizes: runplan.Sizes{Total: 9}}
	if _, err := target.Resolve(s); err == nil || !strings.Contains(err.Error(), "--burst 4") {
		t.Errorf("a burst with a total: %v", err)
	}
}
