package verdict_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// Both sides have the same clients here.
func TestObscuredPercentileNeitherPassesNorFails(t *testing.T) {
	const all = verdict.DefaultMaxPairs + 1
	for _, tt := range []struct {
		name       string
		base, head int     // in so many pairs, from the warm-up on, the p99 is obscured
		slower     bool    // the median of head
		limit      float64 // on p99, which is then not compared
		want       verdict.Outcome
	}{
		{name: "now and then", head: 3, want: verdict.Pass},
		{name: "too often at first", head: 5, want: verdict.Pass},
		{name: "both for a noisy while", base: 21, head: 18, want: verdict.Pass},
		{name: "head far more often", base: 2, head: 21, want: verdict.CannotJudge},
		{name: "head", head: all, want: verdict.CannotJudge},
		{name: "base", base: all, want: verdict.CannotJudge},
		{name: "both alike", base: all, head: all, want: verdict.CannotJudge},
		{name: "the median still fails", head: all, slower: true, want: verdict.Fail},
		{name: "a limit that holds anyway", head: all, limit: 1e9, want: verdict.Pass},
		{name: "a limit that the delays exceed", head: all, limit: 5e6, want: verdict.CannotJudge},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, g := builtInSpec(t), quiet(ratios{})
			if tt.limit > 0 {
				spec.Metrics = []runrecord.Metric{runrecord.P50, runrecord.DeliveredBytesPerSec}
				spec.Limits = []absolute.Limit{{Metric: runrecord.P99, Bound: tt.limit}}
			}
			for i, p := range g.Cases[0].Pairs {
				shareClients(&p)
				if tt.slower {
					pairtest.Set(p.Head, 0.3, 0)
				}
				if i < tt.base {
					casetest.ObscureP99(p.Base)
				}
				if i < tt.head {
					casetest.ObscureP99(p.Head)
				}
			}
			v := verdict.Gate(spec, g.Cases)
			outcome(t, v, tt.want)
			if tt.want != verdict.Pass {
				mentions(t, append(v.Reasons, v.Notes...), "not judged", "may come from the bench in", "of the p99")
			}
		})
	}
}

// shareClients lets one latencydemo measure the brokers of both sides.
func shareClients(p *pairing.Pair) {
	p.Base.BenchBuild, p.Head.BenchBuild = &p.Head.Build, &p.Head.Build
}

var tailCase = pairtest.Resolved(workload.Case{Payload: 256, Load: workload.LoadOpen, Rate: 2000})

// delayedPairs returns the pairs of tailCase. The functions say in which of them the clients of each side are late.
func delayedPairs(base, head func(pair int) bool) []pairing.PairedCase {
	return pairtest.NewSimulated(verdict.DefaultMaxPairs, tailCase).Each(func(i int, p *pairing.Pair) {
		addServerCosts(i, p)
		if base(i) {
			casetest.ObscureP99(p.Base)
		}
		if head(i) {
			casetest.ObscureP99(p.Head)
		}
	}).Cases
}

// A commit that stalled Felix's client could not be judged, because the client runs in the bench's process.
func TestDelaysOfOneSideAreItsOwn(t *testing.T) {
	every := func(n int) func(int) bool { return func(pair int) bool { return pair%n == 0 } }
	always, never := every(1), func(int) bool { return false }
	proved := func(*verdict.Spec) {}
	scouted := func(s *verdict.Spec) {
		s.Scouts = []verdict.ScoutLoad{{Name: "tail", Case: tailCase.Key, Keys: []string{tailCase.Key}}}
	}
	limited := func(s *verdict.Spec) {
		s.Metrics = []runrecord.Metric{runrecord.P50, runrecord.DeliveredBytesPerSec}
		s.Limits = []absolute.Limit{{Metric: runrecord.P99, Bound: 5e6}}
	}
	waived := func(s *verdict.Spec) {
		s.Waivers = []verdict.Waiver{{Metric: runrecord.P99, Case: tailCase.Key, Ceiling: 90, Reason: "known", Expiry: s.Now.Add(time.Hour)}}
	}
	for _, tt := range []struct {
		name       string
		spec       func(*verdict.Spec)
		base, head func(pair int) bool
		want       verdict.Outcome
		says       string
	}{
		{"head stalls", proved, never, always, verdict.Fail, "only the clients of head were late"},
		{"on a machine that stalls too", proved, every(4), always, verdict.Fail, "only the clients of head were late"},
		{"in a scout", scouted, never, always, verdict.Fail, "only the clients of head were late"},
		{"beyond a limit", limited, never, always, verdict.Fail, "limit"},
		{"with a waiver", waived, never, always, verdict.Pass, "only the clients of head were late"},
		{"head has mended it", proved, always, never, verdict.Pass, "only the clients of base were late"},
		{"too seldom for the typical pair", proved, never, every(3), verdict.CannotJudge, "may come from the bench"},
		{"both stall", proved, always, always, verdict.CannotJudge, "may come from the bench"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := builtInSpec(t)
			tt.spec(&spec)
			v, _ := drive(t, spec, append(quiet(ratios{}).Cases, delayedPairs(tt.base, tt.head)...))
			if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
			mentions(t, append(v.Reasons, v.Seen...), tt.says)
		})
	}
}

// A machine that stalls half of all trials is the likeliest to hit one side alone, pair after pair.
func TestStallsOfTheMachineSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates, mostFailed = 200, 4
	spec, rng, failed := builtInSpec(t), rand.New(rand.NewPCG(8, 7)), 0
	byChance := func(int) bool { return rng.IntN(2) == 0 }
	for range gates {
		if replayed(spec, delayedPairs(byChance, byChance)).Outcome == verdict.Fail {
			failed++
		}
	}
	if t.Logf("%d of %d gates between equals fail", failed, gates); failed > mostFailed {
		t.Errorf("want at most %d", mostFailed)
	}
}
