package verdict_test

import (
	"slices"
	"testing"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// The builds have no digest of their bench, so only the method tells them apart.
func TestGateCreditsNoTailOfAnOlderBench(t *testing.T) {
	const old, today = runrecord.MethodGreedyLoops, runrecord.CurrentMethod
	for _, tt := range []struct {
		base, head runrecord.Method
		want       verdict.Outcome
	}{{today, today, verdict.Pass}, {old, old, verdict.Pass}, {old, today, verdict.Inconclusive}, {today, old, verdict.Inconclusive}} {
		g := quiet(ratios{})
		for _, p := range g.Cases[0].Pairs {
			casetest.WithLoops(p.Base, tt.base)
			casetest.WithLoops(p.Head, tt.head)
			p.Base.Build.BenchDigest, p.Head.Build.BenchDigest = nil, nil
		}
		v := verdict.Gate(builtInSpec(t), g.Cases)
		if v.Outcome != tt.want || slices.ContainsFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.Improved }) {
			t.Errorf("methods %d and %d: %v with %v, want %v without an improvement", tt.base, tt.head, v.Outcome, v.Metrics, tt.want)
		}
		if tt.base != tt.head {
			mentions(t, v.Reasons, runrecord.MeasuringChanged)
		}
	}
}

func TestOtherThreadsAreNamedAndChangeNoOutcome(t *testing.T) {
	for want, effect := range map[verdict.Outcome]ratios{verdict.Pass: {}, verdict.Fail: {{1.5}}} {
		g := quiet(effect)
		for _, p := range g.Cases[0].Pairs {
			casetest.ChosenThreads(2, 0)(p.Base)
			casetest.ChosenThreads(2, 1)(p.Head)
		}
		v := verdict.Gate(builtInSpec(t), g.Cases)
		if v.Outcome != want {
			t.Errorf("got %v, want %v", v.Outcome, want)
		}
		mentions(t, v.Unvaried, "unequal server threads: 1 for base; 2 for head")
	}
}
