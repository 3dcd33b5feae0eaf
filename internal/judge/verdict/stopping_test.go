package verdict_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/presets"
)

func builtInSpec(t *testing.T) verdict.Spec {
	t.Helper()
	g, err := gate.ParseFile(presets.GateFileName, presets.Gate(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return g.Spec
}

// builtInCases are like those of the built-in gate. sd is the noise of a pair in the case's two metrics, its RSS and its
// allocation: the upper end of what equal builds show.
var builtInCases = []struct {
	c  workload.Case
	sd [4]float64
}{
	{workload.Case{Payload: 256, Batch: 1}, [4]float64{0.03, 0.10, 0.02, 0.04}},
	{workload.Case{Payload: 256, Batch: 1, Fanout: 10}, [4]float64{0.03, 0.10, 0.02, 0.04}},
	{workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate}, [4]float64{0.05, 0.05, 0.15, 0.15}},
	{workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate, Fanout: 10}, [4]float64{0.05, 0.05, 0.15, 0.15}},
}

// ratios says how much worse head is, by case and metric of builtInCases. Zero means no change.
type ratios [4][4]float64

func newBuiltIn(pairs int) *pairtest.Simulated {
	var cases []runrecord.Case
	for _, b := range builtInCases {
		cases = append(cases, pairtest.Resolved(b.c))
	}
	return pairtest.NewSimulated(pairs, cases...)
}

// setMemory sets the memory of a record's server, higher than usual by the logarithms rss and alloc.
func setMemory(r *runrecord.Record, rss, alloc float64) {
	p := &r.Processes[0]
	p.Name, p.MaxRSSBytes, p.AllocBytes = "broker", new(int64(25e6*math.Exp(rss))), new(int64(250e6*math.Exp(alloc)))
}

// fillBuiltIn sets the values of a session from newBuiltIn. scale multiplies all noise.
func fillBuiltIn(g *pairtest.Simulated, effect *ratios, scale float64, rng *rand.Rand) {
	for k := range g.Cases {
		for _, p := range g.Cases[k].Pairs {
			var d [4]float64
			for m := range d {
				d[m] = scale * builtInCases[k].sd[m] * rng.NormFloat64()
				if effect[k][m] > 0 {
					d[m] += math.Log(effect[k][m])
				}
			}
			setMemory(p.Base, 0, 0)
			setMemory(p.Head, d[2], d[3])
			pairtest.Set(p.Head, d[0], d[1])
		}
	}
}

// quiet returns a session of the built-in cases with a tenth of their noise.
func quiet(effect ratios) *pairtest.Simulated {
	g := newBuiltIn(verdict.DefaultMaxPairs)
	fillBuiltIn(g, &effect, 0.1, rand.New(rand.NewPCG(1, 2)))
	return g
}

// between makes the first metric of a case 5 % worse, give or take 1 %: below the pass margin, and never significantly
// above the fail margin.
func between(c *pairing.PairedCase) {
	for i, p := range c.Pairs {
		pairtest.Set(p.Head, math.Log(1.051)+0.01*float64(i%2*2-1), 0)
	}
}

func TestWhenCasesStop(t *testing.T) {
	looks := func(s *verdict.Spec) { s.Looks = []int{12, 16, 20} }
	for _, tt := range []struct {
		name   string
		spec   func(*verdict.Spec)
		effect ratios
		want   verdict.Outcome
		pairs  []int
	}{
		{"equal", nil, ratios{}, verdict.Pass, []int{6, 6, 6, 6}},
		{"one case much slower", nil, ratios{2: {2}}, verdict.Fail, []int{1, 1, 5, 1}},
		{"all slower, and the worst goes alone", nil, ratios{{20}, {70}, {5}, {9}}, verdict.Fail, []int{1, 5, 1, 1}},
		{"one case 15 % slower", nil, ratios{2: {1.15}}, verdict.Fail, []int{1, 1, 7, 1}},
		{"one case between its margins", nil, ratios{2: {1.07}}, verdict.Fail, []int{6, 6, 10, 6}},
		{"one case a little faster", nil, ratios{2: {0.93}}, verdict.Pass, []int{6, 6, 10, 6}},
		{"looks", looks, ratios{}, verdict.Pass, []int{12, 12, 12, 12}},
		{"looks, and much slower", looks, ratios{2: {2}}, verdict.Fail, []int{12, 12, 12, 12}},
		{"an early look", func(s *verdict.Spec) { looks(s); s.Early = 8 }, ratios{}, verdict.Pass, []int{8, 8, 8, 8}},
		{"an early look alone", func(s *verdict.Spec) { s.Early = 8 }, ratios{2: {2}}, verdict.Fail, []int{8, 8, 8, 8}},
		{"no retiring", func(s *verdict.Spec) { s.Retire = false }, ratios{2: {1.07}}, verdict.Fail, []int{10, 10, 10, 10}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := builtInSpec(t)
			if tt.spec != nil {
				tt.spec(&spec)
			}
			v, pairs := drive(t, spec, quiet(tt.effect).Cases)
			outcome(t, v, tt.want)
			judged := slices.DeleteFunc(slices.Clone(v.Metrics), func(r verdict.MetricResult) bool { return r.Watched })
			if !slices.Equal(pairs, tt.pairs) || len(judged) != 16 || v.Rest != nil {
				t.Errorf("pairs %v, %d metrics, rest %v; want %v, 16 and none", pairs, len(judged), v.Rest, tt.pairs)
			}
			if covered := len(v.Covered) > 0; covered != (tt.want == verdict.Pass) {
				t.Errorf("%v, and covered %q", v.Outcome, v.Covered)
			}
		})
	}
}

func TestEarlyLookMustComeFirst(t *testing.T) {
	for _, spec := range []verdict.Spec{{Early: 12, Looks: []int{12}}, {Early: -1}, {Early: 61}} {
		if _, err := spec.Resolve(); err == nil {
			t.Errorf("early look %d with looks %v is accepted", spec.Early, spec.Looks)
		}
	}
}

// A metric between its margins passes only when its case can get no more pairs.
func TestBetweenTheMargins(t *testing.T) {
	spec, g := builtInSpec(t), quiet(ratios{})
	between(&g.Cases[1])
	v, pairs := drive(t, spec, g.Cases)
	outcome(t, v, verdict.Pass)
	if want := []int{6, verdict.DefaultMaxPairs, 6, 6}; !slices.Equal(pairs, want) {
		t.Errorf("pairs %v, want %v", pairs, want)
	}
	g.Cases[1].Pairs = g.Cases[1].Pairs[:15]
	v = verdict.Gate(spec, g.Cases)
	outcome(t, v, verdict.Inconclusive)
	mentions(t, v.Reasons, "more pairs may still prove a change of over 5 %")
}

// A budget that ended after 9 pairs once gave "too few pairs: 9, but the first analysis needs 12", without a single figure.
func TestEveryPairCounts(t *testing.T) {
	for n, want := range map[int]string{1: "too few pairs to show a bound", 9: "a pass has to rule out"} {
		g := pairtest.NewSimulated(n, pairtest.LatencyCase).Each(func(i int, p *pairing.Pair) {
			pairtest.Set(p.Head, 0.1*float64(i%2), 0)
			p.Base.DurationNs, p.Head.DurationNs = int64(time.Second), int64(time.Second)
		})
		v := verdict.Gate(verdict.Spec{Inconclusive: verdict.PassInconclusive}, g.Cases)
		outcome(t, v, verdict.Inconclusive)
		mentions(t, v.Reasons, "p50 is", fmt.Sprintf("n=%d", n), want)
		if v.Rest == nil || v.Rest.Pairs < 1 || v.Rest.Time.Round(time.Second) != 2*time.Second*time.Duration(v.Rest.Pairs) {
			t.Errorf("%d pairs: rest %+v, want pairs of 2 s each", n, v.Rest)
		}
		if want := map[int]int{1: 3, 9: 0}[n]; v.ExitCode() != want { // one pair could not have failed
			t.Errorf("%d pairs: exit code %d with on_inconclusive: pass, want %d", n, v.ExitCode(), want)
		}
	}
}

// A noisy runner once ended gates with exit code 2, although new pairs could have replaced those that it spoilt.
func TestDroppedPairsAreReplaced(t *testing.T) {
	for _, tt := range []struct {
		name       string
		base, head func(pair int) bool // is disturbed
		want       verdict.Outcome
		pairs      int
	}{
		{"two of three, on either side", func(i int) bool { return i%3 == 1 }, func(i int) bool { return i%3 == 2 }, verdict.Pass, 18},
		{"a burst", func(i int) bool { return i <= 8 }, func(i int) bool { return i <= 8 }, verdict.Pass, 14},
		{"every other one, of head alone", func(int) bool { return false }, func(i int) bool { return i%2 == 1 }, verdict.CannotJudge, 17},
		{"all", func(int) bool { return true }, func(int) bool { return true }, verdict.CannotJudge, 12},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := pairtest.Shifted(30, 0, pairtest.ThroughputCase).Each(func(i int, p *pairing.Pair) {
				for r, disturbed := range map[*runrecord.Record]bool{p.Base: tt.base(i), p.Head: tt.head(i)} {
					if disturbed {
						pairtest.Disturb(r)
					}
				}
			})
			v, pairs := drive(t, verdict.Spec{}, g.Cases)
			outcome(t, v, tt.want)
			if pairs[0] != tt.pairs {
				t.Errorf("%d pairs, want %d", pairs[0], tt.pairs)
			}
		})
	}
}

// Beside the built-in guard, this gate makes one of the p99 of ten subscribers, and not of that of one.
func TestGuards(t *testing.T) {
	for _, tt := range []struct {
		caseIndex int
		ratio     float64
		want      verdict.Outcome
	}{{1, 1, verdict.Pass}, {0, 1, verdict.Inconclusive}, {1, 3, verdict.Fail}} {
		g := quiet(ratios{})
		g.Cases[tt.caseIndex].Pairs = g.Cases[tt.caseIndex].Pairs[:15]
		for i, p := range g.Cases[tt.caseIndex].Pairs {
			pairtest.Set(p.Head, 0, math.Log(tt.ratio)+0.4*float64(i%2*2-1))
		}
		spec := builtInSpec(t)
		spec.Guards = append(spec.Guards, verdict.Guard{Metric: runrecord.P99, Where: []string{"load=closed", "fanout=10"}})
		for _, spec.Scouting = range []bool{true, false} {
			v := verdict.Gate(spec, g.Cases)
			outcome(t, v, tt.want)
			ordinary := func(m verdict.MetricResult) bool { return m.Scouted != spec.Scouting || m.Guard == spec.Scouting }
			if guards := slices.DeleteFunc(v.Metrics, ordinary); len(guards) != 2 {
				t.Errorf("scouting %t: %d guards, want 2", spec.Scouting, len(guards))
			}
		}
	}
}

// A noise floor once became the fail margin, so that no number of pairs could fail a change below the noise of one.
func TestMorePairsOvercomeTheNoiseFloor(t *testing.T) {
	spec := verdict.Spec{NoiseFloor: verdict.NoiseFloor{"p50_ns": 0.6, "p99_ns": 0.6}}
	v, pairs := drive(t, spec, pairtest.Shifted(30, math.Log(1.2), pairtest.LatencyCase).Cases)
	outcome(t, v, verdict.Fail)
	if pairs[0] < 10 { // 0.6 over the root of 9 is the change itself
		t.Errorf("failed after %d pairs, within the noise of their estimate", pairs[0])
	}
}

// The tests of acks were once corrected apart from the others, and so spent alpha a second time.
func TestAcksShareTheLevel(t *testing.T) {
	g := pairtest.Shifted(12, 0, pairtest.LatencyCase).Each(func(_ int, p *pairing.Pair) {
		p.Base.Latency.AckRTT, p.Head.Latency.AckRTT = p.Base.Latency.EndToEnd, p.Head.Latency.EndToEnd
	})
	if v := verdict.Gate(verdict.Spec{Acks: true}, g.Cases); v.Tests != 3 || len(v.Metrics) != 3 || v.Level >= v.Alpha {
		t.Errorf("%d tests of %d metrics at level %v, want 3, 3 and a part of %v", v.Tests, len(v.Metrics), v.Level, v.Alpha)
	}
}

func TestImprovements(t *testing.T) {
	v := verdict.Gate(builtInSpec(t), quiet(ratios{{0.8}, {0.98}, {2: 0.5}}).Cases)
	outcome(t, v, verdict.Pass)
	var got []runrecord.Metric
	for _, r := range v.Metrics {
		if r.Improved {
			got = append(got, r.Metric)
		}
	}
	if want := []runrecord.Metric{runrecord.P50, runrecord.PeakRSSBytes}; !cmp.Equal(got, want) {
		t.Errorf("improved %v, want %v", got, want)
	}
}
