package verdict_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

var burstCase = pairtest.Resolved(workload.Case{Payload: 100, Burst: casetest.MessagesInPhase, Policy: workload.PolicyProduction})

// burst is a trial that has lost a share of its messages, and has delivered the last one after so many ms.
type burst struct{ lost, ms float64 }

func (b burst) set(r *runrecord.Record) {
	pairtest.MeasuredWith(runrecord.AnomalyLost, int64(b.lost*casetest.MessagesInPhase))(r)
	r.Rates.WindowNs = int64(b.ms * float64(time.Millisecond))
}

// inTurn returns the pairs of a case without a warm-up pair, in which each side repeats its trials.
func inTurn(c runrecord.Case, base, head []burst) []pairing.PairedCase {
	cases := pairtest.NewSimulated(verdict.DefaultMaxPairs, c).Each(func(i int, p *pairing.Pair) {
		addServerCosts(i, p)
		base[(i-1)%len(base)].set(p.Base)
		head[(i-1)%len(head)].set(p.Head)
	}).Cases
	cases[0].Pairs[0].Base, cases[0].Pairs[0].Head = nil, nil
	return cases
}

func scouting(t *testing.T, c runrecord.Case) verdict.Spec {
	t.Helper()
	spec := builtInSpec(t)
	spec.Scouts = []verdict.ScoutLoad{{Name: "production", Case: c.Key, Keys: []string{c.Key}}}
	return spec
}

func TestABurstIsJudged(t *testing.T) {
	whole := burst{0, 50}
	for _, tt := range []struct {
		name       string
		base, head []burst
		want       verdict.Outcome
		says       string
	}{
		{"equal", []burst{whole}, []burst{whole}, verdict.Pass, "all 1 metrics"},
		{"later", []burst{whole}, []burst{{0, 60}}, verdict.Fail, "last-delivery is 20"},
		{"head drops, and so ends sooner", []burst{whole}, []burst{{0.2, 40}}, verdict.Fail, "lost:"},
		{"base drops, and so ends sooner", []burst{{0.2, 40}}, []burst{whole}, verdict.Pass, "all 1 metrics"},
		{"later than the drops of base explain", []burst{{0.2, 40}}, []burst{{0, 75}}, verdict.Fail, "last-delivery is 50"},
		{"both drop by turns", []burst{whole, {0.2, 40}}, []burst{{0.2, 40}, whole}, verdict.Pass, "all 1 metrics"},
		{"one stall of the machine", []burst{whole}, append([]burst{{0, 400}}, slices.Repeat([]burst{whole}, 59)...), verdict.Pass, "all 1 metrics"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, _ := drive(t, builtInSpec(t), inTurn(burstCase, tt.base, tt.head))
			if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
			mentions(t, v.Reasons, tt.says)
		})
	}
}

// A gate whose budget has ended does not pass on fewer pairs than those that look for lost messages.
func TestEndedGateWaitsForDrops(t *testing.T) {
	for accepted, ratio := range map[string]float64{"": 1, "yes": 3} {
		for pairs, want := range map[int]int{0: 3, 1: 3, 4: 3, 5: 0} {
			spec, c := scouting(t, burstCase), inTurn(burstCase, []burst{{0, 50}}, []burst{{0, 50}})[0]
			spec.Accepted, spec.Inconclusive, c.Pairs = accepted, verdict.PassInconclusive, c.Pairs[:pairs+1]
			v := verdict.Gate(spec, append(quiet(ratios{{ratio}}).Cases, c))
			if diff := cmp.Diff(want, v.ExitCode()); diff != "" {
				t.Errorf("accepted %q, %d pairs: exit code (-want +got):\n%s%q", accepted, pairs, diff, v.Reasons)
			}
		}
	}
}

func TestScoutsThatMayDrop(t *testing.T) {
	type result struct {
		Outcome            verdict.Outcome
		Pairs, ProvedPairs int
	}
	steady := pairtest.Resolved(workload.Case{Payload: 256, Fanout: 2, Rate: 2000, Policy: workload.PolicyProduction})
	whole, part := burst{0, 50}, burst{0.2, 50}
	for _, tt := range []struct {
		name       string
		c          runrecord.Case
		base, head []burst
		want       result
	}{
		{"no loss", burstCase, []burst{whole}, []burst{whole}, result{verdict.Pass, 5, 6}},
		{"always", burstCase, []burst{whole}, []burst{part}, result{verdict.Fail, 5, 1}},
		{"from the fifth pair on, in half", burstCase, []burst{whole}, []burst{whole, whole, whole, whole, part, part, part, part}, result{verdict.Fail, 21, 1}},
		{"in half, under a steady load", steady, []burst{whole}, []burst{whole, part}, result{verdict.Fail, 18, 1}},
		{"only in base", burstCase, []burst{part}, []burst{whole}, result{verdict.Pass, 5, 6}},
		{"in both by turns", burstCase, []burst{whole, part}, []burst{part, whole}, result{verdict.Pass, 5, 6}},
		{"more than in base", burstCase, []burst{{0.1, 50}, whole, {0.2, 50}}, []burst{{0.2, 50}, {0.3, 50}}, result{verdict.Fail, 14, 1}},
		{"three times as long", burstCase, []burst{whole}, []burst{{0, 150}}, result{verdict.Fail, 5, 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, pairs := drive(t, scouting(t, tt.c), append(quiet(ratios{}).Cases, inTurn(tt.c, tt.base, tt.head)...))
			if diff := cmp.Diff(tt.want, result{v.Outcome, pairs[len(pairs)-1], pairs[0]}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

func TestDropsSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	type side struct{ trials, least, most float64 } // the share of the trials that drop, and of their messages
	never, half, seldom, often := side{}, side{0.5, 0.01, 0.2}, side{0.1, 0.01, 0.2}, side{0.7, 0.01, 0.2}
	harmless := func(s tally) bool { return s.fail <= 0.01 && s.pass >= 0.97 }
	for _, tt := range []struct {
		name       string
		base, head side
		holds      func(tally) bool // its pairs are those of the scout
	}{
		{"neither drops", never, never, func(s tally) bool { return harmless(s) && s.pairs <= 6 }},
		{"both seldom", seldom, seldom, harmless},
		{"both in half", half, half, harmless},
		{"only base", half, never, harmless},
		{"only head, in half", never, half, func(s tally) bool { return s.fail >= 0.93 }},
		{"base often, and head more", often, side{0.95, 0.18, 0.3}, func(s tally) bool { return s.fail >= 0.93 }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const gates = 300
			spec, rng := scouting(t, burstCase), rand.New(rand.NewPCG(14, 4))
			draw := func(s side) (trials []burst) {
				for range verdict.DefaultMaxPairs {
					b := burst{ms: 50 * math.Exp(0.1*rng.NormFloat64())}
					if rng.Float64() < s.trials {
						b.lost = s.least + (s.most-s.least)*rng.Float64()
					}
					trials = append(trials, b)
				}
				return trials
			}
			var mean tally
			proved := quiet(ratios{}).Cases[:1]
			for range gates {
				cases := slices.Concat(proved, inTurn(burstCase, draw(tt.base), draw(tt.head)))
				v := replayed(spec, cases)
				switch mean.pairs += float64(v.Scouts[0].Pairs) / gates; v.Outcome {
				case verdict.Fail:
					mean.fail += 1.0 / gates
				case verdict.Pass:
					mean.pass += 1.0 / gates
				}
			}
			if t.Logf("%v gates: %+.4v", gates, mean); !tt.holds(mean) {
				t.Error("that is out of bounds")
			}
		})
	}
}
