package validity

import (
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

func TestAcksThatOutrunDelivery(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name                      string
		c                         workload.Case
		published                 int64
		publishing, drain, median time.Duration
		want                      bool
	}{
		{"a trickle after the last ack", workload.Case{}, 25, 8 * ms, 6000 * ms, 3 * ms, true},
		{"a standing queue", workload.Case{}, 10000, 2000 * ms, 10 * ms, 10 * ms, true},
		{"that queue was asked for", workload.Case{Inflight: 64}, 10000, 2000 * ms, 10 * ms, 10 * ms, false},
		{"lone and slow", workload.Case{}, 25, 15000 * ms, 600 * ms, 600 * ms, false},
		{"a single message", workload.Case{}, 1, ms, 600 * ms, 600 * ms, false},
		{"a pause in a tiny run", workload.Case{}, 100, 10 * ms, 30 * ms, 30 * ms, false},
		{"replies", workload.Case{Reply: true}, 25, 8 * ms, 6000 * ms, 3 * ms, false},
	} {
		tt.c.Load = workload.LoadClosed
		j := &judgement{Plan: resolved(t, tt.c)}
		j.ByClients.Published, j.AcceptedPerSec = tt.published, new(float64(tt.published)/tt.publishing.Seconds())
		j.judgeClosedLoop(measure.Window{LastPublishAt: int64(tt.publishing), LastDeliveryAt: int64(tt.publishing + tt.drain)}, tt.median)
		if j.verdict.Findings.Has(finding.CodeAcksAhead) != tt.want {
			t.Errorf("%s: %v, want a warning: %t", tt.name, j.verdict.Findings, tt.want)
		}
	}
}

func TestLoneMessagesThatWereNotAwaited(t *testing.T) {
	for _, tt := range []struct {
		name          string
		givenUp, lost int64
		want          bool
	}{
		{"a stall", 8, 0, false},
		{"lost ones", 500, 500, false},
		{"late ones", 500, 0, true},
	} {
		j := &judgement{Plan: resolved(t, workload.Case{})}
		j.Results.Pubs = &role.Result{GivenUp: tt.givenUp}
		j.judgeLoneMessages(&runrecord.Counts{Published: 1000, Expected: 1000, Delivered: 1000 - tt.lost})
		if j.verdict.Findings.Has(finding.CodeAcksAhead) != tt.want {
			t.Errorf("%s: %v, want a warning: %t", tt.name, j.verdict.Findings, tt.want)
		}
	}
}

func TestNagleIsSuspectedOnlyWhereLatenciesGather(t *testing.T) {
	for _, tt := range []struct {
		name       string
		byMs       map[int64]int64
		quic, want bool
	}{
		{"all", map[int64]int64{44: 40}, false, true},
		{"the tail", map[int64]int64{1: 950, 41: 50}, false, true},
		{"QUIC", map[int64]int64{44: 40}, true, false},
		{"a queue", map[int64]int64{20: 50, 32: 50, 44: 50, 56: 50}, false, false},
		{"a few", map[int64]int64{1: 10000, 44: 20}, false, false},
	} {
		j := &judgement{Plan: resolved(t, workload.Case{})}
		j.Traits = runplan.Traits{QUIC: tt.quic}
		m := measure.Merged{Network: hist.New(), AckRTT: hist.New()}
		for ms, n := range tt.byMs {
			m.Network.RecordN(ms*int64(time.Millisecond), n)
		}
		j.judgeNagle(&m)
		if j.verdict.Findings.Has(finding.CodeNagle) != tt.want {
			t.Errorf("%s: %v, want a warning: %t", tt.name, j.verdict.Findings, tt.want)
		}
	}
}

func TestADifferenceOfTwoClocksIsNotNagle(t *testing.T) {
	for ackMs, want := range map[int64]bool{1: false, 44: true} {
		j := &judgement{Plan: resolved(t, workload.Case{})}
		j.Traits, j.Learnt = runplan.Traits{}, &runplan.Learnt{TwoClocks: true}
		m := measure.Merged{Network: hist.New(), AckRTT: hist.New()}
		m.Network.RecordN(int64(44*time.Millisecond), 40)
		m.AckRTT.RecordN(ackMs*int64(time.Millisecond), 40)
		j.judgeNagle(&m)
		if j.verdict.Findings.Has(finding.CodeNagle) != want {
			t.Errorf("acks after %d ms: %v, want a warning: %t", ackMs, j.verdict.Findings, want)
		}
	}
}

func TestAShortDrainNamesTheLimitThatCutIt(t *testing.T) {
	for lost, want := range map[int64]string{0: "raise --backlog", 1: "max_queued_messages 1000"} {
		j := &judgement{Plan: resolved(t, workload.Case{})}
		j.Results.Subs = &role.Result{}
		j.Description.ReaderLimits = map[string][]string{runrecord.SlowDrops: {"max_queued_messages 1000"}}
		read := &runrecord.BacklogRead{Deliveries: 1000, Ns: 2e7}
		j.judgeConsuming(&runrecord.Record{Backlog: &runrecord.Backlog{Read: read}, Counts: runrecord.Counts{Lost: lost}})
		if f := j.verdict.Findings.First(finding.CodeTooShort); !strings.HasSuffix(f.Text, want) || !strings.HasSuffix(f.Hint, want) {
			t.Errorf("%q with the hint %q, want %q", f.Text, f.Hint, want)
		}
	}
}

func TestConsumingNeedsAPauseThatHolds(t *testing.T) {
	for _, tt := range []struct {
		why        string
		early      int64            // of 2000 deliveries
		warn       finding.Findings // of the subscribers
		undersized bool
	}{
		{"it has held", 0, nil, false},
		{"a few early deliveries", 400, nil, false},
		{"a pause that has not held", 1500, nil, true},
		{"a driver that cannot pause", 0, finding.CodePrefetched.Warnings("prefetched"), true},
	} {
		j := &judgement{Plan: &runplan.Plan{}}
		j.Case, j.Results.Subs = workload.Case{Fanout: 2, Backlog: 1e6}, &role.Result{Warn: tt.warn}
		read := &runrecord.BacklogRead{EarlyDeliveries: tt.early, Deliveries: 2000 - tt.early, Ns: 2e9}
		j.judgeConsuming(&runrecord.Record{Backlog: &runrecord.Backlog{Read: read}})
		if j.verdict.Findings.Reasons().Has(finding.CodeUndersized) != tt.undersized {
			t.Errorf("%s: findings %q", tt.why, j.verdict.Findings.Texts())
		}
	}
}
