package verdict_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/gate"
	"felix/internal/racetest"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/presets"
)

func builtInSpec(t *testing.T) verdict.Spec {
	t.Helper()
	g, err := gate.Parse(presets.GateFileName, presets.Gate(), time.Now())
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
	{workload.Case{Payload: 256, Batch: 1, Fanout: 10}, [4]float64{0.03, 0.25, 0.02, 0.04}},
	{workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate}, [4]float64{0.05, 0.05, 0.15, 0.15}},
	{workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate, Fanout: 10}, [4]float64{0.05, 0.05, 0.15, 0.15}},
}

// ratios says how much worse head is, by case and metric of builtInCases. Zero means no change.
type ratios [4][4]float64

func newBuiltIn(pairs int) *simulated {
	var cases []runrecord.Case
	for _, b := range builtInCases {
		cases = append(cases, resolved(b.c))
	}
	return newSimulated(pairs, cases...)
}

// setMemory sets the memory of a record's server, higher than usual by the logarithms rss and alloc.
func setMemory(r *runrecord.Record, rss, alloc float64) {
	p := &r.Processes[0]
	p.Name, p.MaxRSSBytes, p.AllocBytes = "broker", ptr(int64(25e6*math.Exp(rss))), ptr(int64(250e6*math.Exp(alloc)))
}

// fillBuiltIn sets the values of a session from newBuiltIn. scale multiplies all noise.
func (g *simulated) fillBuiltIn(effect *ratios, scale float64, rng *rand.Rand) {
	for k := range g.cells {
		for _, p := range g.cells[k].Pairs {
			var d [4]float64
			for m := range d {
				d[m] = scale * builtInCases[k].sd[m] * rng.NormFloat64()
				if effect[k][m] > 0 {
					d[m] += math.Log(effect[k][m])
				}
			}
			setMemory(p.Base, 0, 0)
			setMemory(p.Head, d[2], d[3])
			set(p.Head, d[0], d[1])
		}
	}
}

// The error rates and the speed of the built-in gate, with its early passes and retired cases.
func TestBuiltInGateSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	type shares struct{ least, most float64 }
	var always, never, free = shares{0.99, 1}, shares{0, 0}, shares{0, 1}
	const disturbed = ", a tenth of the trials disturbed"
	const loss10, loss15 = 1 / 0.90, 1 / 0.85
	atMargin := [4]float64{1.05, 1.05, 1.2, 1.2}
	for _, tt := range []struct {
		name                             string
		effect                           ratios
		fail, failFirst, pass, passEarly shares
	}{
		{"harmless", ratios{}, never, never, shares{0.95, 1}, shares{0.85, 1}},
		{"15 % more latency", ratios{{1.15}, {1.15}}, always, always, never, never},
		{"15 % less rate", ratios{2: {loss15}, 3: {loss15}}, always, always, never, never},
		{"15 % less rate in one case", ratios{2: {loss15}}, always, shares{0.95, 1}, never, never},
		{"10 % less rate in one case", ratios{2: {loss10}}, shares{0.95, 1}, free, shares{0, 0.01}, never},
		{"7 % more latency", ratios{{1.07}, {1.07}}, shares{0.4, 1}, free, free, shares{0, 0.01}},
		{"twice the memory under load", ratios{2: {2: 2}}, always, always, never, never},
		{"every metric at its fail margin", ratios{{1.05, 1.2, 1.2, 1.2}, {1.05, 1.2, 1.2, 1.2}, atMargin, atMargin},
			shares{0, 0.05}, free, free, free},
		{"one metric at its fail margin, alone after the others retire", ratios{2: {1.05}}, shares{0, 0.02}, free, free, free},
		{"a quiet metric at its pass margin", ratios{{1.1}}, free, free, shares{0, 0.05}, free},
		{"the noisiest metric at its pass margin", ratios{1: {1: 1.3}}, free, free, shares{0, 0.05}, free},
		{"harmless" + disturbed, ratios{}, never, never, free, free},
		{"every metric at its fail margin" + disturbed, ratios{{1.05, 1.2, 1.2, 1.2}, {1.05, 1.2, 1.2, 1.2}, atMargin, atMargin},
			shares{0, 0.05}, free, free, free},
		{"the noisiest metric at its pass margin" + disturbed, ratios{1: {1: 1.3}}, free, free, shares{0, 0.05}, free},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			spec, n := builtInSpec(t), min(300, gates(false))
			g, rng := newBuiltIn(56), rand.New(rand.NewPCG(42, 5))
			var fail, failFirst, pass, passEarly, pairs int
			count := func(counter *int, yes bool) {
				if yes {
					*counter++
				}
			}
			for range n {
				g.fillBuiltIn(&tt.effect, 1, rng)
				if strings.HasSuffix(tt.name, disturbed) {
					g.each(func(_ int, p *verdict.Pair) {
						for _, r := range []*runrecord.Record{p.Base, p.Head} {
							if r.Valid, r.Reasons = true, nil; rng.Float64() < 0.1 {
								disturb(r)
							}
						}
					})
				}
				v := verdict.Gate(spec, g.cells)
				count(&fail, v.Outcome == verdict.Fail)
				count(&failFirst, v.Outcome == verdict.Fail && v.Look == 1)
				count(&pass, v.Outcome == verdict.Pass)
				count(&passEarly, v.Outcome == verdict.Pass && v.Look < v.Looks)
				for _, d := range v.Dropped {
					pairs += d.Pairs
				}
			}
			check := func(what string, count int, want shares) {
				got := float64(count) / float64(n)
				t.Logf("%s: %.1f %% of %d gates", what, 100*got, n)
				slack := func(p float64) float64 { return 2 * math.Sqrt(p*(1-p)/float64(n)) }
				if got < want.least-slack(want.least) || got > want.most+slack(want.most) {
					t.Errorf("%s in %.3f of %d gates, want %v to %v", what, got, n, want.least, want.most)
				}
			}
			check("fail", fail, tt.fail)
			check("fail at the first look", failFirst, tt.failFirst)
			check("pass", pass, tt.pass)
			check("pass before the last look", passEarly, tt.passEarly)
			t.Logf("%.1f pairs a case", float64(pairs)/float64(n*len(g.cells)))
		})
	}
}

// quiet returns a session of the built-in cases with a tenth of their noise.
func quiet(effect ratios) *simulated {
	g := newBuiltIn(20)
	g.fillBuiltIn(&effect, 0.1, rand.New(rand.NewPCG(1, 2)))
	return g
}

// between makes the first metric of a cell 5 % worse, give or take 1 %: below the pass margin, and never significantly
// above the fail margin.
func between(c *verdict.Cell) {
	for i, p := range c.Pairs {
		set(p.Head, math.Log(1.051)+0.01*float64(i%2*2-1), 0)
	}
}

func TestRetiredCellsNeedNoMorePairs(t *testing.T) {
	spec, g := builtInSpec(t), quiet(ratios{})
	spec.Overtime, spec.Early = false, 0
	between(&g.cells[1])
	whole := verdict.Gate(spec, g.cells)
	outcome(t, whole, verdict.Pass)
	if whole.Look != 3 || len(whole.Retired) != 3 || whole.HasRetired(g.cells[1].Name) || whole.Tests != 16 {
		t.Fatalf("look %d, %d tests, retired %v: want 3, 16 and all cells but the second", whole.Look, whole.Tests, whole.Retired)
	}
	for _, k := range []int{0, 2, 3} {
		g.cells[k].Pairs = g.cells[k].Pairs[:13]
	}
	for name, v := range map[string]verdict.Verdict{"Gate": verdict.Gate(spec, g.cells), "Judge": verdict.Judge(spec, g.cells, 2)} {
		if diff := cmp.Diff(whole, v, cmp.Comparer(sameNumber)); diff != "" {
			t.Errorf("%s without the later pairs of retired cells (-want +got):\n%s", name, diff)
		}
	}

	g.cells[1].Pairs = g.cells[1].Pairs[:15]
	v := verdict.Gate(spec, g.cells)
	outcome(t, v, verdict.Inconclusive)
	mentions(t, v.Reasons, "to pass early")

	spec.Retire = false // as in a gate file that lacks the key
	if v := verdict.Gate(spec, g.cells); v.Outcome != verdict.Pass || v.Look != 1 || v.Retired != nil {
		t.Errorf("without retire: %v at look %d, retired %v; want a pass at the first", v.Outcome, v.Look, v.Retired)
	}
}

// Six pairs can pass, but cannot fail after the correction.
func TestNoPassBeforeALookCanFail(t *testing.T) {
	spec := builtInSpec(t)
	spec.Looks, spec.Early = []int{6, 12, 20}, 0
	if v := verdict.Gate(spec, quiet(ratios{}).cells); v.Outcome != verdict.Pass || v.Pairs != 12 || v.Retired != nil {
		t.Errorf("%v after %d pairs, retired %v; want a pass after 12", v.Outcome, v.Pairs, v.Retired)
	}
}

func sameNumber(a, b verdict.Number) bool {
	return a == b || math.IsNaN(float64(a)) && math.IsNaN(float64(b))
}

// One noisy metric once left a harmless commit undecided at 20 pairs, while the time of the three retired cases went unused.
func TestOvertime(t *testing.T) {
	spec, g := builtInSpec(t), newBuiltIn(44)
	spec.Early = 0
	g.fillBuiltIn(&ratios{}, 0.1, rand.New(rand.NewPCG(1, 2)))
	rng := rand.New(rand.NewPCG(3, 4))
	for i, p := range g.cells[1].Pairs { // p99 is unlucky in the planned pairs
		d := 0.26 * rng.NormFloat64()
		if i <= 20 {
			d = math.Log(1.188) + 0.26*float64(i%2*2-1)
		}
		set(p.Head, 0, d)
	}
	v, pairs := drive(t, spec, g.cells)
	outcome(t, v, verdict.Pass)
	if want := []int{12, 44, 12, 12}; !cmp.Equal(pairs, want) || v.Level != 0.05/3/2 {
		t.Errorf("pairs %v at level %v, want %v, which are no more than planned, at half the level", pairs, v.Level, want)
	}
	spec.Overtime = false // as in an older session
	outcome(t, verdict.Gate(spec, g.cells), verdict.Inconclusive)
}

func TestImprovements(t *testing.T) {
	v := verdict.Gate(builtInSpec(t), quiet(ratios{{0.8}, {0.98}, {2: 0.5}}).cells)
	outcome(t, v, verdict.Pass)
	var got []runrecord.Metric
	for _, r := range v.Metrics {
		if r.Improved {
			got = append(got, r.Metric)
		}
	}
	if want := []runrecord.Metric{runrecord.P50, runrecord.PeakRSSBytes}; !cmp.Equal(got, want) || len(v.Improvements) != 2 {
		t.Errorf("improved %v with %q, want %v", got, v.Improvements, want)
	}
}

// A machine that was faster for head, or may have been, makes head look better too.
func TestImprovementsNeedTheSpeedCheck(t *testing.T) {
	for want, sentinels := range map[verdict.Outcome][]verdict.Sentinel{
		verdict.CannotJudge:  nil,
		verdict.Inconclusive: {{Name: "cpu", Base: 100, Head: 125}},
	} {
		g := quiet(ratios{{0.8}}).each(func(_ int, p *verdict.Pair) { p.Sentinels = sentinels })
		v := verdict.Gate(builtInSpec(t), g.cells)
		outcome(t, v, want)
		if len(v.Improvements) > 0 {
			t.Errorf("%v, but improved: %q", want, v.Improvements)
		}
	}
}
