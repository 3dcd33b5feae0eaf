package trial

import (
	"math/rand/v2"
	"testing"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// roundRobin is the publisher preset P8_rr, with batches of stamps.
var roundRobin = workload.Case{Batch: 64, Publishers: 8, PubConns: 4, PubStreamsPerConn: 2, Sharding: workload.ShardingRR}

// flood is a run of 32-byte messages to one subscriber, in fake time.
type flood struct {
	// step returns the messages published and delivered so far, and the subscriber's highest sequence number plus 1.
	step func(ms int64) (published, delivered, head int64)
	// stopMs is how long the publishers go on after the decision to stop.
	stopMs int64
}

// sizeOf runs f until the size rule stops it, and grades it by the largest backlog of any millisecond.
func sizeOf(t *testing.T, c workload.Case, f flood) (runsize.RunProgress, runsize.Grade) {
	t.Helper()
	const size, window = 32, 128 << 20
	sizing := runsize.Sizing{WindowBytes: window, MessageBytes: size}
	meter := newSizeMeter(planFor(t, c), window)
	var run runsize.RunProgress
	for ms, end := int64(1), int64(-1); ms < 100_000; ms++ {
		published, delivered, head := f.step(ms)
		run.RunBytes, run.Deliveries, run.Elapsed = published*size, published, time.Duration(ms)*time.Millisecond
		run.PeakBacklog = max(run.PeakBacklog, (published-delivered)*size)
		if end < 0 && run.Elapsed%role.PollEvery == 0 {
			pub := role.Progress{Published: published, PublishedBytes: published * size}
			sub := role.SubscriberProgress{Measured: delivered, Bytes: delivered * size, Passed: head}
			if sizing.MayStop(meter.update(pub, []role.SubscriberProgress{sub}, int64(run.Elapsed))) {
				end = ms + f.stopMs
			}
		}
		if ms == end {
			grade, _ := sizing.Grade(run)
			return run, grade
		}
	}
	t.Fatal("the run did not stop within 100 s")
	return run, ""
}

// With round-robin sharding a batch overtakes the send windows of the other QUIC streams. The meter took every
// message below the highest sequence number for finished, saw a fraction of the backlog, and stopped runs that were then
// judged buffer-absorbed.
func TestOvertakenMessagesAreBacklog(t *testing.T) {
	const behind = 3_000_000 // 96 MB
	overtaking := flood{step: func(ms int64) (published, delivered, head int64) {
		published = 3000 * ms
		return published, max(published/2, published-behind), published - 1000
	}}
	for _, policy := range []workload.LossPolicy{workload.PolicyLossless, workload.PolicyProduction} {
		c := roundRobin
		c.Policy = policy
		run, grade := sizeOf(t, c, overtaking)
		if grade != runsize.GradeSized || run.RunBytes > 42*run.PeakBacklog/10 {
			t.Errorf("%v: %s with %+v, want sized at little over four times the backlog", policy, grade, run)
		}
	}
}

func TestDroppedMessagesAreNoBacklog(t *testing.T) {
	halfDropped := flood{step: func(ms int64) (published, delivered, head int64) { return 3000 * ms, 1500 * ms, 3000 * ms }}
	ordered := workload.Case{Batch: 64, Policy: workload.PolicyProduction}
	if run, _ := sizeOf(t, ordered, halfDropped); run.Elapsed > runsize.MinFloodTime+2*role.PollEvery {
		t.Errorf("in order: stopped after %v, want the minimum time", run.Elapsed)
	}
	// Out of order, only as much can be late as the buffers before the fanout hold: less than 250 MB.
	unordered := roundRobin
	unordered.Policy = workload.PolicyProduction
	if run, _ := sizeOf(t, unordered, halfDropped); run.RunBytes > 1000e6 {
		t.Errorf("out of order: stopped after %s, want at most 1 GB", workload.MB(run.RunBytes))
	}
}

// A run stopped as soon as the backlog that the polls had seen was a quarter of it. A slightly higher peak between two
// polls, or after the last one, then made it invalid.
func TestPeaksBetweenPollsCannotInvalidateARun(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		var published, delivered int64
		buffers := 1_000_000 + random.Int64N(1_000_000)
		bursts := flood{stopMs: random.Int64N(25), step: func(ms int64) (int64, int64, int64) {
			published += 1000 + random.Int64N(1000)
			if ms > 1000 && (ms%20 == 0 || random.IntN(30) == 0) { // the subscriber reads in bursts, as at every poll
				delivered = max(delivered, published-buffers-ms*20)
			}
			return published, delivered, delivered
		}}
		if run, grade := sizeOf(t, workload.Case{Batch: 64}, bursts); grade != runsize.GradeSized {
			t.Fatalf("seed %d: %s with %+v", seed, grade, run)
		}
	}
}

// Without a warm-up no QUIC stream is in use when the measurement begins. The run was sized for a window of 0, and then
// judged by the real one.
func TestRunWithoutWarmupIsSizedForItsWindow(t *testing.T) {
	p := planFor(t, roundRobin)
	p.Sizes.Warmup = 0
	if got := sizingAhead(p, &role.Published{}).WindowBytes; got != 128<<20 {
		t.Errorf("window %d, want that of 8 QUIC streams, 128 MiB", got)
	}
}

func planFor(t *testing.T, c workload.Case) *runplan.Plan {
	t.Helper()
	p, err := target.Resolve(runplan.Spec{Case: c})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// The runner can lose the processor between reading the publishers and reading the subscribers. The largest backlog may
// fall into that time.
func TestPeakWithinAPollIsBounded(t *testing.T) {
	meter := newSizeMeter(planFor(t, workload.Case{Batch: 64}), 0)
	// In the second poll, 100 MB are published after the publishers were read. Then all arrives, and the subscribers are read.
	for i, mb := range []struct{ published, arrived int64 }{{40, 0}, {80, 180}, {180, 180}} {
		pub := role.Progress{Published: mb.published * 1e6 / 32, PublishedBytes: mb.published * 1e6}
		meter.update(pub, []role.SubscriberProgress{{Bytes: mb.arrived * 1e6}}, int64(i+1))
	}
	if meter.peakBound < 180e6 {
		t.Errorf("bound %s, want at least 180 MB", workload.MB(meter.peakBound))
	}
}
