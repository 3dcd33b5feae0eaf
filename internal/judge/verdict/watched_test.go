package verdict_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

var churnCase = pairtest.Resolved(workload.Case{Payload: 256, Load: workload.LoadOpen, Rate: 200, Churn: 100})

// unlisted holds figures that no list of the default gate names.
type unlisted struct{ churnMs, clientMB float64 }

func (u unlisted) set(r *runrecord.Record) {
	r.Crowd = &runrecord.Crowd{Churn: &runrecord.Arrivals{Latency: &runrecord.Distribution{P50Ns: new(int64(u.churnMs * 1e6))}}}
	clients := runrecord.Process{Name: "clients", UserNs: new(int64(0)), SystemNs: new(int64(0)), MaxRSSBytes: new(int64(u.clientMB * 1e6))}
	r.Processes = append(r.Processes[:1], clients)
}

func TestWatchedFigures(t *testing.T) {
	const always = verdict.DefaultMaxPairs
	type result struct {
		Outcome verdict.Outcome
		Failed  runrecord.Metric
		Pairs   int
	}
	usual, slow, leaky := unlisted{3.8, 42}, unlisted{35.8, 42}, unlisted{3.8, 172}
	unsuspected := result{verdict.Pass, "", 1}
	for _, tt := range []struct {
		name       string
		base, head unlisted
		upTo       int // the last pair in which head differs
		change     func(*verdict.Spec, *pairing.Pair)
		want       result
	}{
		{"equal", usual, usual, always, nil, unsuspected},
		{"better", slow, usual, always, nil, unsuspected},
		{"doubled", usual, unlisted{7.6, 84}, always, nil, unsuspected},
		{"below the floors", unlisted{0.2, 2}, unlisted{2, 20}, always, nil, unsuspected},
		{"far off once", usual, slow, 1, nil, result{verdict.Pass, "", 3}},
		{"slow to subscribe", usual, slow, always, nil, result{verdict.Fail, runrecord.ChurnP50, 7}},
		{"a client that leaks", usual, leaky, always, nil, result{verdict.Fail, runrecord.ClientPeakDataBytes, 7}},
		{"the same client on both sides", usual, leaky, always, func(_ *verdict.Spec, p *pairing.Pair) { shareClients(p) }, unsuspected},
		{"without memory", usual, leaky, always, func(s *verdict.Spec, _ *pairing.Pair) { s.Memory = false }, unsuspected},
		{"an older session", usual, slow, always, func(s *verdict.Spec, _ *pairing.Pair) { s.Watch = false }, unsuspected},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := builtInSpec(t)
			spec.Scouts = []verdict.ScoutLoad{{Name: "scout=churn", Case: churnCase.Key, Keys: []string{churnCase.Key}}}
			g := pairtest.NewSimulated(always, churnCase).Each(func(i int, p *pairing.Pair) {
				addServerCosts(i, p)
				tt.base.set(p.Base)
				if tt.base.set(p.Head); i <= tt.upTo {
					tt.head.set(p.Head)
				}
				if tt.change != nil {
					tt.change(&spec, p)
				}
			})
			cases := append(quiet(ratios{}).Cases, g.Cases...)
			v, _ := drive(t, spec, cases)
			found, failed := verdict.RegressionOf(&v)
			if diff := cmp.Diff(tt.want, result{v.Outcome, found.Metric, v.Scouts[0].Pairs}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
			if !failed {
				return
			}
			if side, seen := found.SideOf(cases, verdict.StepLevel(8)); side != verdict.SideBad || found.Check() != nil {
				t.Errorf("a bisection calls head %v by %q, with the error %v", side, seen, found.Check())
			}
			spec.Waivers = spec.WaiversFor(v.Metrics, spec.Now)
			if v, _ := drive(t, spec, cases); v.Outcome != verdict.Pass || len(v.Notes) > 0 {
				t.Errorf("with the proposed waivers: %v %q, with the notes %q", v.Outcome, v.Reasons, v.Notes)
			}
		})
	}
}

// Such a figure was skipped without a word, however bad it was in the other pairs.
func TestWatchedFigureThatMostPairsLack(t *testing.T) {
	for _, tt := range []struct {
		name           string
		inBase, inHead bool
		want           []runrecord.Metric
	}{
		{"both sides have them", true, true, nil},
		{"head lacks them", true, false, []runrecord.Metric{runrecord.ChurnP50, runrecord.ClientPeakDataBytes}},
		{"no trial has the clients' memory", false, false, []runrecord.Metric{runrecord.ChurnP50}},
	} {
		spec := builtInSpec(t)
		spec.Scouts = []verdict.ScoutLoad{{Name: "scout=churn", Case: churnCase.Key, Keys: []string{churnCase.Key}}}
		g := pairtest.NewSimulated(verdict.DefaultMaxPairs, churnCase).Each(func(i int, p *pairing.Pair) {
			addServerCosts(i, p)
			for r, has := range map[*runrecord.Record]bool{p.Base: tt.inBase, p.Head: tt.inHead} {
				if has {
					unlisted{3.8, 42}.set(r)
				}
			}
		})
		v, _ := drive(t, spec, append(quiet(ratios{}).Cases, g.Cases...))
		outcome(t, v, verdict.Pass)
		var got []runrecord.Metric
		for _, u := range v.Unwatched {
			if u.Metric == runrecord.ChurnP50 || u.Metric == runrecord.ClientPeakDataBytes {
				got = append(got, u.Metric)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.name, diff)
		}
	}
}

func TestNewMetricIsWatchedInAProvedCase(t *testing.T) {
	known := runrecord.MetricInfos
	t.Cleanup(func() { runrecord.MetricInfos = known })
	for exempt, want := range map[string]verdict.Outcome{"": verdict.Fail, "it does not matter": verdict.Pass} {
		runrecord.MetricInfos = append(slices.Clip(known), runrecord.MetricInfo{
			Metric: "files", Label: "files", Kind: runrecord.CostMetric, Exempt: exempt,
			Value: func(r *runrecord.Record) float64 {
				return map[string]float64{pairing.Base: 10, pairing.Head: 50}[*r.Arm]
			},
			Meaningful: func(*runrecord.Case) bool { return true },
		})
		v, _ := drive(t, builtInSpec(t), quiet(ratios{}).Cases)
		outcome(t, v, want)
	}
}

// The same sessions of equal builds are judged with and without watching. In each case, three watched figures are far above their
// floors and have the tails of a Cauchy distribution, so that about one pair in thirty is 2.5 times worse in each.
// equalBuilds simulates the whole built-in gate between equal builds: its proved cases, its scouts and its watched figures.
type equalBuilds struct {
	spec   verdict.Spec
	proved *pairtest.Simulated
	cases  []pairing.PairedCase // the proved ones, and the scouts
	rng    *rand.Rand
}

func newEqualBuilds(t *testing.T) *equalBuilds {
	e := &equalBuilds{spec: builtInSpec(t), proved: newBuiltIn(verdict.DefaultMaxPairs), rng: rand.New(rand.NewPCG(45, 5))}
	e.cases = slices.Concat(e.proved.Cases, addScouts(&e.spec, 12).Cases)
	return e
}

// measure gives every trial new values.
func (e *equalBuilds) measure() {
	wildly := func(usual float64) float64 {
		return usual * math.Exp(max(-10, min(10, 0.05*e.rng.NormFloat64()/e.rng.NormFloat64())))
	}
	fillBuiltIn(e.proved, &ratios{}, 1, e.rng)
	for _, c := range e.cases {
		for _, p := range c.Pairs {
			if e.spec.OnlyScouts(&c.Case) {
				pairtest.Set(p.Head, 0.1*e.rng.NormFloat64(), 0.06*e.rng.NormFloat64())
			}
			for _, r := range []*runrecord.Record{p.Base, p.Head} {
				unlisted{clientMB: wildly(100)}.set(r)
				r.Phases, r.Rates.WireBytesSent = &runrecord.PhaseTimes{StartNs: int64(wildly(5e9))}, new(int64(wildly(1e9)))
			}
		}
	}
}

func TestEqualBuildsPassTheWholeGate(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	const gates, leastPasses = 40, 38
	e, outcomes := newEqualBuilds(t), map[verdict.Outcome]int{}
	for range gates {
		e.measure()
		outcomes[replayed(e.spec, e.cases).Outcome]++
	}
	t.Logf("%d gates: %v", gates, outcomes)
	if outcomes[verdict.Fail] > 0 || outcomes[verdict.Pass] < leastPasses {
		t.Errorf("want no failure, and at least %d passes", leastPasses)
	}
}

func TestWatchedFiguresSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates = 300
	e, sums := newEqualBuilds(t), map[bool]*tally{false: {}, true: {}}
	for range gates {
		e.measure()
		for watch, sum := range sums {
			e.spec.Watch = watch
			v := replayed(e.spec, e.cases)
			switch v.Outcome {
			case verdict.Fail:
				sum.fail++
			case verdict.Pass:
				sum.pass++
			}
			for _, d := range v.Dropped {
				sum.pairs += float64(d.Pairs)
			}
		}
	}
	with, without := *sums[true], *sums[false]
	t.Logf("%d gates: %+v with watching, and %+v without", gates, with, without)
	if with.fail > without.fail || with.pass < without.pass || with.pairs > 1.05*without.pairs {
		t.Error("want no more failures, as many passes, and at most 5 % more pairs")
	}
}
