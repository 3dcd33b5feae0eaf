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
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

const longTrial = 4 * time.Minute

// life is what a long trial has recorded, in a minute.
type life struct {
	stallMs, excusedMs float64
	mb, mbDoubt        float64
	us, usDoubt        float64
}

func (l life) set(r *runrecord.Record) {
	slope := func(perMinute, doubt float64) *runrecord.Slope {
		return &runrecord.Slope{PerMinute: perMinute, Least: perMinute - doubt, Most: perMinute + doubt}
	}
	inTrial := func(ms float64) int64 { return int64(ms * longTrial.Minutes() * float64(time.Millisecond)) }
	r.Rates.WindowNs = int64(longTrial)
	r.EpisodeTotals = &runrecord.EpisodeTotals{StallNs: inTrial(l.stallMs), ExcusedStallNs: inTrial(l.excusedMs)}
	r.Growth = &runrecord.Growth{
		Memory: runrecord.Trend{Slope: slope(l.mb*1e6, l.mbDoubt*1e6)}, Latency: &runrecord.Trend{Slope: slope(l.us*1e3, l.usDoubt*1e3)},
	}
}

// addLong gives the spec a long case, and returns its pairs, in which nothing stalls or grows.
func addLong(spec *verdict.Spec) *pairtest.Simulated {
	c := pairtest.Resolved(workload.Case{Payload: 256, Batch: 1, Rate: 1000, Arrival: workload.ArrivalPoisson})
	spec.Scouts = append(spec.Scouts, verdict.ScoutLoad{Name: "long", Case: c.Key, Keys: []string{c.Key}, Lasts: longTrial})
	return pairtest.NewSimulated(verdict.DefaultMaxPairs, c).Each(func(_ int, p *pairing.Pair) {
		life{}.set(p.Base)
		life{}.set(p.Head)
	})
}

var (
	leaks  = life{mb: 1}
	ages   = life{us: 30}
	pauses = life{stallMs: 12 * 150}
)

func TestWhatBecomesOfTheLongCase(t *testing.T) {
	const always = verdict.DefaultMaxPairs
	type result struct {
		Outcome            verdict.Outcome
		State              verdict.ScoutState
		Pairs, ProvedPairs int
		Unseen             []runrecord.Metric
	}
	clear := func(pairs int, unseen ...runrecord.Metric) result {
		return result{verdict.Pass, verdict.ScoutClear, pairs, 12, unseen}
	}
	failed, sound, behind := result{verdict.Fail, verdict.ScoutPromoted, verdict.PairsToFailLong, 1, nil}, life{}.set, pairtest.Finds(finding.CodeDrainTooSlow)
	elsewhere := func(r *runrecord.Record) { r.Growth.Memory.Slope = nil }
	for _, tt := range []struct {
		name       string
		base, head func(*runrecord.Record)
		upTo       int // the last pair that they change
		want       result
		says       string
	}{
		{"equal", sound, sound, always, clear(1), ""},
		{"a leak", sound, leaks.set, always, failed, "memory grows by 1.00 MB/min in head and 0 MB/min in base"},
		{"a latency that grows", sound, ages.set, always, failed, "median latency grows by 30.0 us/min in head"},
		{"a pause", sound, pauses.set, always, failed, "stalls for 1.80 s/min in head"},
		{"a latency that grows while the machine slows both", life{us: 27, usDoubt: 27}.set, life{us: 45, usDoubt: 4}.set, always, failed, "median latency grows"},
		{"the machine slows both", life{us: 27, usDoubt: 27}.set, life{us: 31, usDoubt: 4}.set, always, clear(1), ""},
		{"a latency that grows in both", life{us: 30, usDoubt: 4}.set, life{us: 45, usDoubt: 4}.set, always, clear(1), ""},
		{"a leak of both", leaks.set, leaks.set, always, clear(1), ""},
		{"a pause of both", pauses.set, pauses.set, always, clear(1), ""},
		{"a leak that is mended", leaks.set, sound, always, clear(1), ""},
		{"a leak that has tripled", leaks.set, life{mb: 3.5}.set, always, result{verdict.Fail, verdict.ScoutPromoted, 5, 1, nil}, "3.50 MB/min in head"},
		{"base gives memory back", life{mb: -5}.set, sound, always, clear(1), ""},
		{"heaps that fill unevenly", life{mb: 2, mbDoubt: 20}.set, life{mb: 14, mbDoubt: 20}.set, always, clear(1), ""},
		{"an erratic head hides no leak", sound, life{mb: 1, mbDoubt: 20}.set, always, failed, "memory grows"},
		{"a leak in one start", sound, leaks.set, 1, clear(2), ""},
		{"the machine stalls head", sound, life{excusedMs: 1800}.set, always, clear(1), ""},
		{"the machine hides stalls once", life{excusedMs: 30e3}.set, sound, 1, clear(2), ""},
		{"and always", life{excusedMs: 30e3}.set, pauses.set, always, clear(2, runrecord.Stalls), "stalls of the bench or the machine"},
		{"only base warms up", life{us: -40}.set, sound, always, clear(2, runrecord.P50Growth), "the latency has fallen"},
		{"a server elsewhere", elsewhere, elsewhere, always, clear(1, runrecord.RSSGrowth), "the server's memory is unknown"},
		{"an older bench", func(r *runrecord.Record) { r.Growth = nil }, sound, always,
			result{verdict.Pass, verdict.ScoutLeftOut, 1, 12, verdict.LongMetrics}, "a latencydemo that records it"},
		{"too much for both", behind, behind, always, result{verdict.Pass, verdict.ScoutLeftOut, 1, 12, nil}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := thoroughSpec(t)
			g := addLong(&spec).Each(func(i int, p *pairing.Pair) {
				if i <= tt.upTo {
					tt.base(p.Base)
					tt.head(p.Head)
				}
			})
			v, pairs := drive(t, spec, append(quiet(ratios{}).Cases[:1], g.Cases...))
			long := v.Scouts[0]
			if diff := cmp.Diff(tt.want, result{v.Outcome, long.State, long.Pairs, pairs[0], long.Unseen}); diff != "" {
				t.Errorf("(-want +got):\n%s%q", diff, v.Reasons)
			}
			mentions(t, slices.Concat(v.Reasons, v.Notes), tt.says)
			if v.Outcome == verdict.Pass && slices.ContainsFunc(v.Metrics, func(r verdict.MetricResult) bool { return r.Case == long.Case }) {
				t.Error("the long case is among what was proved")
			}
		})
	}
}

// The proposed waiver accepts the regression, also on a quieter machine, but not one that is far larger.
func TestWaiverOfTheLongCase(t *testing.T) {
	judge := func(waivers []verdict.Waiver, base, head life) (verdict.Spec, verdict.Verdict) {
		spec := thoroughSpec(t)
		spec.Waivers = waivers
		g := addLong(&spec).Each(func(_ int, p *pairing.Pair) {
			base.set(p.Base)
			head.set(p.Head)
		})
		return spec, replayed(spec, g.Cases)
	}
	for _, head := range []life{leaks, ages, pauses, {stallMs: 1800, mb: 1, us: 30}} {
		noisy := head
		noisy.mbDoubt = 0.6
		spec, v := judge(nil, life{mbDoubt: 0.6}, noisy)
		outcome(t, v, verdict.Fail)
		spec, err := spec.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		waivers := spec.WaiversFor(v.Metrics, time.Now())
		_, v = judge(waivers, life{}, head)
		outcome(t, v, verdict.Pass)
		_, v = judge(waivers, life{}, life{stallMs: 10 * head.stallMs, mb: 10 * head.mb, us: 10 * head.us})
		outcome(t, v, verdict.Fail)
	}
}

func TestNoPassWithoutTheLongCase(t *testing.T) {
	for _, pairs := range []int{0, 2} {
		spec := thoroughSpec(t)
		spec.Inconclusive = verdict.PassInconclusive
		long := addLong(&spec).Each(func(_ int, p *pairing.Pair) { leaks.set(p.Head) }).Cases[0]
		long.Pairs = long.Pairs[:pairs+1]
		v := verdict.Gate(spec, append(quiet(ratios{}).Cases[:1], long))
		if v.Outcome != verdict.Inconclusive || v.ExitCode() == 0 || v.Rest == nil || !slices.Contains(v.Rest.Cases, long.Name) {
			t.Errorf("after %d pairs: %v with exit code %d and the rest %+v, want it open", pairs, v.Outcome, v.ExitCode(), v.Rest)
		}
	}
}

func TestBisectionOfTheLongCase(t *testing.T) {
	spec := thoroughSpec(t)
	g := addLong(&spec)
	withHead := func(head life) []pairing.PairedCase {
		cases := slices.Clone(g.Each(func(_ int, p *pairing.Pair) { head.set(p.Head) }).Cases)
		cases[0].Pairs = cases[0].Pairs[:1+verdict.PairsToFailLong]
		return cases
	}
	v := verdict.Gate(spec, withHead(leaks))
	found, _ := verdict.RegressionOf(&v)
	if err := found.Check(); err != nil {
		t.Fatal(err)
	}
	for head, want := range map[life]verdict.Side{{}: verdict.SideGood, leaks: verdict.SideBad} {
		if side, seen := found.SideOf(withHead(head), verdict.StepLevel(16)); side != want {
			t.Errorf("%+v: %v (%s), want %v", head, side, seen, want)
		}
	}
}

// habitat draws what both sides of a pair record without any defect.
type habitat func(rng *rand.Rand) (base, head life)

// onQuietMachine has a small Go server, whose heap grows by a step in one start of five.
func onQuietMachine(rng *rand.Rand) (base, head life) {
	side := func() life {
		l := life{mb: 0.08 * rng.NormFloat64(), mbDoubt: 0.2, us: 1.5 * rng.NormFloat64(), usDoubt: 2}
		if rng.Float64() < 0.2 {
			l.mb += 0.5 * rng.Float64()
		}
		return l
	}
	return side(), side()
}

// onNoisyMachine moves both latencies alike, and stalls both servers. One stall in ten has no known cause.
func onNoisyMachine(rng *rand.Rand) (base, head life) {
	base, head = onQuietMachine(rng)
	trend, stalls := 20*rng.NormFloat64(), 1500*rng.ExpFloat64()
	for _, l := range []*life{&base, &head} {
		l.us, l.usDoubt = trend+5*rng.NormFloat64(), 20
		l.stallMs, l.excusedMs = 0.1*stalls*rng.ExpFloat64(), stalls
	}
	return base, head
}

// withFillingHeap has a JVM, whose memory grows by about 20 MB a minute, and by half or twice that in a start.
func withFillingHeap(rng *rand.Rand) (base, head life) {
	base, head = onQuietMachine(rng)
	for _, l := range []*life{&base, &head} {
		l.mb, l.mbDoubt, l.stallMs = 20*math.Exp(0.5*rng.NormFloat64()), 15, 50*rng.ExpFloat64()
	}
	return base, head
}

// atFailMargins makes head twice as bad in everything, give or take a fifth.
func atFailMargins(rng *rand.Rand) (base, head life) {
	twice := func() float64 { return 2 * math.Exp(0.2*rng.NormFloat64()) }
	return life{stallMs: 1000, mb: 2, us: 20}, life{stallMs: 1000 * twice(), mb: 2 * twice(), us: 20 * twice()}
}

// The long case gets the pairs that a budget of 45 minutes leaves it.
func TestLongCaseSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates, PairsToPass, pairsToFail = 1000, 5, 10
	harmless := func(s tally) bool { return s.fail == 0 && s.pass >= 0.97 }
	found := func(least float64) func(tally) bool { return func(s tally) bool { return s.fail >= least } }
	for _, tt := range []struct {
		name    string
		habitat habitat
		defect  life
		holds   func(tally) bool
	}{
		{"harmless", onQuietMachine, life{}, harmless},
		{"harmless on a noisy machine", onNoisyMachine, life{}, harmless},
		{"harmless with a heap that fills", withFillingHeap, life{}, harmless},
		{"every figure at its fail margin", atFailMargins, life{}, func(s tally) bool { return s.fail <= 0.01 }},
		{"a leak", onQuietMachine, leaks, found(0.85)},
		{"a latency that grows", onQuietMachine, ages, found(0.99)},
		{"a pause", onQuietMachine, pauses, found(0.99)},
		{"a pause on a noisy machine", onNoisyMachine, pauses, found(0.7)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			spec, rng := thoroughSpec(t), rand.New(rand.NewPCG(107, 5))
			g := addLong(&spec)
			g.Cases[0].Pairs = g.Cases[0].Pairs[:1+pairsToFail]
			var sum tally
			for range gates {
				g.Each(func(_ int, p *pairing.Pair) {
					base, head := tt.habitat(rng)
					head.stallMs, head.mb, head.us = head.stallMs+tt.defect.stallMs, head.mb+tt.defect.mb, head.us+tt.defect.us
					base.set(p.Base)
					head.set(p.Head)
				})
				v := replayed(spec, g.Cases)
				if sum.pairs += float64(v.Pairs); v.Outcome == verdict.Fail {
					sum.fail++
				} else if v.Outcome == verdict.Pass && v.Pairs <= PairsToPass {
					sum.pass++
				}
			}
			got := tally{fail: sum.fail / gates, pass: sum.pass / gates, pairs: sum.pairs / gates}
			if t.Logf("%d gates: %+.4v", gates, got); !tt.holds(got) {
				t.Errorf("%+v is out of bounds", got)
			}
		})
	}
}

func TestLongCaseKeepsAWiderMarginOfTheUser(t *testing.T) {
	spec := thoroughSpec(t)
	spec.FailMargin, spec.PassMargin = 4, 5
	g := addLong(&spec).Each(func(_ int, p *pairing.Pair) {
		leaks.set(p.Base)
		life{mb: 3.5}.set(p.Head)
	})
	v, _ := drive(t, spec, append(quiet(ratios{}).Cases[:1], g.Cases...))
	outcome(t, v, verdict.Pass)
}
