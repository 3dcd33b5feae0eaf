package trial

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// steadyFlow simulates publishers and a subscriber with a steady rate. The subscriber is a fixed number of messages
// behind.
type steadyFlow struct {
	perSec, behind int64
	messageBytes   int64
	most           int64 // messages that arrive in all
	dropped        int64 // messages that the client's own queue dropped

	began atomic.Pointer[time.Time] // nil until publishing begins
	ended chan struct{}
}

func (f *steadyFlow) published() int64 {
	return int64(f.since().Seconds() * float64(f.perSec))
}

// start begins the publishing.
func (f *steadyFlow) start() {
	now := time.Now()
	f.began.Store(&now)
}

// since returns how long publishing has lasted, 0 before it begins.
func (f *steadyFlow) since() time.Duration {
	if began := f.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

func (f *steadyFlow) Mark(context.Context, int64) error          { return nil }
func (f *steadyFlow) Stop(context.Context) (*role.Result, error) { return nil, nil }
func (f *steadyFlow) Warmup(context.Context) (*role.Published, error) {
	return nil, errors.New("not here")
}
func (f *steadyFlow) ReportTo(func([]role.Position)) {}
func (f *steadyFlow) FaultPassed()                   {}
func (f *steadyFlow) Doubt(bool)                     {}
func (f *steadyFlow) Enter(role.BacklogPhase)        {}
func (f *steadyFlow) Pass([]role.Position)           {}
func (f *steadyFlow) End()                           { close(f.ended) }
func (f *steadyFlow) Measure(ctx context.Context) (*role.Published, error) {
	f.start()
	select {
	case <-f.ended:
	case <-ctx.Done():
	}
	return &role.Published{Counts: []int64{f.published()}}, nil
}

func (f *steadyFlow) Progress() role.Progress {
	n := f.published()
	arrived := min(f.most, max(0, n-f.behind))
	return role.Progress{Published: n, PublishedBytes: n * f.messageBytes, Subs: []role.SubscriberProgress{{Warmup: arrived, Measured: arrived, Bytes: arrived * f.messageBytes, Passed: arrived, Dropped: f.dropped}}}
}

// noCounters is a broker that tells nothing.
type noCounters struct{ role.Side }

func (noCounters) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }

func flowLoad(t *testing.T, c workload.Case, z runplan.Sizes, f *steadyFlow) *load {
	t.Helper()
	p, err := target.Resolve(runplan.Spec{Case: c, Sizes: z})
	if err != nil {
		t.Fatal(err)
	}
	f.messageBytes, f.ended = int64(p.Case.MessageBytes()), make(chan struct{})
	s := newSides(p, newJournal())
	s.broker, s.subs, s.pubs = noCounters{}, f, f
	l := newLoad(&system{sides: s, access: &role.Access{}}, nil, nil, &liveReport{})
	l.warmup = &role.Published{StreamsUse: []int{1}}
	return l
}

// A throughput run without --total must publish until its rate can be trusted, and no longer. Probes follow the same
// rule. Otherwise they would only show how fast buffers fill.
func TestAutoEndsByTheSizeRule(t *testing.T) {
	for _, tt := range []struct {
		why            string
		payload        int
		perSec, behind int64
		deliveries     int64
		want           time.Duration
	}{
		{"64 MiB at 25 MB/s", 1000, 25_000, 0, 0, 2684 * time.Millisecond},
		{"0.6 s at least, however fast", 1000, 1_000_000, 0, 0, 600 * time.Millisecond},
		{"a backlog of 40 MB, and 4 MB more until the stop, is a quarter of 176 MB", 1000, 100_000, 40_000, 0, 1760 * time.Millisecond},
		{"a level backlog of 200 MB, and 4 MB more, is half of 408 MB", 1000, 100_000, 200_000, 0, 4080 * time.Millisecond},
		{"bytes say nothing of tiny messages", 0, 1000, 0, 0, 600 * time.Millisecond},
		{"the limit of deliveries ends it", 1000, 1000, 0, 3000, 3 * time.Second},
	} {
		for _, probe := range []workload.Probe{workload.ProbeNone, workload.ProbeRelay} {
			synctest.Test(t, func(t *testing.T) {
				f := &steadyFlow{perSec: tt.perSec, behind: tt.behind, most: math.MaxInt64}
				x := flowLoad(t, workload.Case{Payload: tt.payload, Batch: 8, Probe: probe}, runplan.Sizes{MaxDeliveries: tt.deliveries}, f)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				x.measure(ctx)
				if took := f.since(); took < tt.want || took > tt.want+2*role.PollEvery || len(x.log.Findings.Reasons().Texts()) > 0 {
					t.Errorf("%s, probe %v: ended after %v with reasons %q, want %v", tt.why, probe, took, x.log.Findings.Reasons().Texts(), tt.want)
				}
			})
		}
	}
}

// With --total or --duration a run must end as asked for, even if the size rule was satisfied earlier.
func TestSizeRuleEndsOnlyAuto(t *testing.T) {
	for _, z := range []runplan.Sizes{{Total: 1 << 40}, {Duration: time.Hour}} {
		synctest.Test(t, func(t *testing.T) {
			f := &steadyFlow{perSec: 1_000_000, most: math.MaxInt64}
			x := flowLoad(t, workload.Case{Payload: 1000, Batch: 8}, z, f)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			x.measure(ctx)
			if took := f.since(); took < time.Minute {
				t.Errorf("total %d, duration %v: ended after %v", z.Total, z.Duration, took)
			}
		})
	}
}

// If nothing arrives any more, a wait must end after the idle timeout, with a warning about what is missing.
func TestIdleTimeoutSaysWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &steadyFlow{perSec: 100, most: 90}
		x := flowLoad(t, workload.Case{Payload: 256}, runplan.Sizes{IdleTimeout: 3 * time.Second}, f)
		x.warmup = &role.Published{Counts: []int64{100}}
		x.measured = x.warmup
		for _, wait := range []struct {
			phase func(context.Context)
			want  string
		}{
			{func(ctx context.Context) {
				x.drainWarmup(ctx, x.newClock(runplan.PhaseWarmup, x.plan.Times().WarmupDrain))
			},
				"warm-up: stopped waiting for missing messages after 3s without a delivery"},
			{x.drain, "drain: stopped waiting for 10 missing deliveries after 3s without any"},
		} {
			x.log.Findings = nil
			f.start()
			wait.phase(t.Context())
			// The last message arrives after 900 ms.
			if took, want := f.since(), 3900*time.Millisecond; !slices.Equal(x.log.Findings.Warnings().Texts(), []string{wait.want}) || took < want || took > want+3*role.PollEvery {
				t.Errorf("after %v: warnings %q, want %q after %v", took, x.log.Findings.Warnings().Texts(), wait.want, want)
			}
		}
	})
}

// A subscriber that is an hour behind must not keep the user waiting. After an interruption nobody waits for a minute either.
func TestDrainGivesUp(t *testing.T) {
	for _, tt := range []struct {
		published   int64 // at 100 deliveries/s
		arriving    int64 // of them
		other       bool  // the system is not ours
		interrupted bool
		want        time.Duration
		reason      string
	}{
		{published: 11_000, arriving: 11_000, other: true, want: 110 * time.Second},
		{published: 100_000, arriving: 100_000, other: true, want: 10 * time.Second, reason: "the subscribers fell behind: they read 100.0 messages/s (25.6 kB/s), and after 10s the bench stopped waiting for 99000 more"},
		{published: 100_000, arriving: 900, other: true, want: 14 * time.Second}, // nothing has arrived for the idle timeout
		{published: 100_000, arriving: 20_000, want: 205 * time.Second},          // our broker may have dropped the rest
		{published: 6_000, arriving: 6_000, interrupted: true, want: 5 * time.Second, reason: "interrupted"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &steadyFlow{perSec: 100, most: tt.arriving}
			x := flowLoad(t, workload.Case{Payload: 256}, runplan.Sizes{}, f)
			x.plan.Traits.UnlimitedQueues, x.log.MeasureStart = tt.other, 1
			x.measured = &role.Published{Counts: []int64{tt.published}}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if tt.interrupted {
				cancel()
			}
			f.start()
			x.drain(ctx)
			if took := f.since(); took < tt.want || took > tt.want+3*role.PollEvery || strings.Join(x.log.Findings.Reasons().Texts(), "; ") != tt.reason {
				t.Errorf("%d messages: after %v reasons %q, want %q after %v", tt.published, took, x.log.Findings.Reasons().Texts(), tt.reason, tt.want)
			}
		})
	}
}

// counting is a broker whose counters say that it dropped nothing.
type counting struct{ noCounters }

func (counting) Counters(context.Context) (*role.ServerCounts, error) {
	return &role.ServerCounts{}, nil
}

// The drain must count what the clients' own queues dropped. Earlier it asked only the broker, and waited until the
// idle timeout.
func TestDrainKnowsTheDropsOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &steadyFlow{perSec: 100, most: 90, dropped: 10}
		x := flowLoad(t, workload.Case{Payload: 256, Policy: workload.PolicyProduction, ClientSet: map[string]string{"client_sub_queue_policy": "drop_new"}}, runplan.Sizes{}, f)
		x.sides.broker, x.measured = counting{}, &role.Published{Counts: []int64{100}}
		f.start()
		x.drain(t.Context())
		if took := f.since(); took > 900*time.Millisecond+role.AskDropsEvery+2*role.PollEvery || len(x.log.Findings.Warnings().Texts()) > 0 {
			t.Errorf("drained for %v with warnings %q, want 900 ms: 90 arrived by then, and 10 were dropped", took, x.log.Findings.Warnings().Texts())
		}
	})
}
