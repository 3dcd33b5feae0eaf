package verdict_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// addScouts gives the spec n saturating scouts, and returns their pairs, in which the sides are equal.
func addScouts(spec *verdict.Spec, n int) *pairtest.Simulated {
	var cases []runrecord.Case
	for i := range n {
		c := pairtest.Resolved(workload.Case{Payload: 64 + i, Batch: 256, Load: workload.LoadSaturate})
		cases, spec.Scouts = append(cases, c), append(spec.Scouts, verdict.ScoutLoad{Name: fmt.Sprint("scout ", i), Case: c.Key, Keys: []string{c.Key}})
	}
	return pairtest.NewSimulated(verdict.DefaultMaxPairs, cases...).Each(addServerCosts)
}

func addServerCosts(_ int, p *pairing.Pair) {
	for _, r := range []*runrecord.Record{p.Base, p.Head} {
		r.Counts.Published = r.Counts.Delivered
		setMemory(r, 0, 0)
	}
}

func dearer(ratio float64) func(*runrecord.Record) {
	return func(r *runrecord.Record) { pairtest.Set(r, 0, math.Log(ratio)) }
}

func TestWhatBecomesOfAScout(t *testing.T) {
	const always = verdict.DefaultMaxPairs
	type result struct {
		Outcome            verdict.Outcome
		State              verdict.ScoutState
		Pairs, ProvedPairs int
	}
	sound, behind := dearer(1), pairtest.Finds(finding.CodeDrainTooSlow)
	for _, tt := range []struct {
		name       string
		base, head func(*runrecord.Record)
		upTo       int // the last pair that they change
		want       result
	}{
		{"equal", sound, sound, always, result{verdict.Pass, verdict.ScoutClear, 1, 6}},
		{"better", sound, dearer(0.5), always, result{verdict.Pass, verdict.ScoutClear, 1, 6}},
		{"off once", sound, dearer(1.15), 1, result{verdict.Pass, verdict.ScoutClear, 2, 6}},
		{"far off once", sound, dearer(5), 1, result{verdict.Pass, verdict.ScoutClear, 3, 6}},
		{"off twice", sound, dearer(1.3), 2, result{verdict.Pass, verdict.ScoutClear, 5, 6}},
		{"18 % dearer", sound, dearer(1.18), always, result{verdict.Fail, verdict.ScoutPromoted, 6, 1}},
		{"twice as dear", sound, dearer(2), always, result{verdict.Fail, verdict.ScoutPromoted, 5, 1}},
		{"head crashes", sound, pairtest.Crash, always, result{verdict.Fail, verdict.ScoutPromoted, 5, 5}},
		{"head loses once", sound, pairtest.Lose, 1, result{verdict.Inconclusive, verdict.ScoutPromoted, 40, 6}},
		{"too much for both", behind, behind, always, result{verdict.Pass, verdict.ScoutLeftOut, 1, 6}},
		{"too much for base, and head crashes", behind, pairtest.Crash, always, result{verdict.Inconclusive, verdict.ScoutPromoted, 40, 6}},
		{"base is disturbed once", pairtest.Disturb, sound, 1, result{verdict.Pass, verdict.ScoutClear, 2, 6}},
		{"only head is never valid", sound, pairtest.Disturb, always, result{verdict.CannotJudge, verdict.ScoutUnreached, 9, 6}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := builtInSpec(t)
			g := addScouts(&spec, 1).Each(func(i int, p *pairing.Pair) {
				if i <= tt.upTo {
					tt.base(p.Base)
					tt.head(p.Head)
				}
			})
			v, pairs := drive(t, spec, append(quiet(ratios{}).Cases, g.Cases...))
			if diff := cmp.Diff(tt.want, result{v.Outcome, v.Scouts[0].State, v.Scouts[0].Pairs, pairs[0]}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
			name := g.Cases[0].Name
			if v.Outcome == verdict.Pass && slices.ContainsFunc(v.Metrics, func(r verdict.MetricResult) bool { return r.Case == name }) {
				t.Error("the scout is among what was proved")
			}
			if found, _ := verdict.RegressionOf(&v); v.Outcome == verdict.Fail && found.Case != name {
				t.Errorf("a bisection would search %q", found.Case)
			}
		})
	}
}

func TestWhichScoutGetsTheNextPair(t *testing.T) {
	type scout struct {
		dearer float64
		pairs  int
		takes  time.Duration // each of its trials
	}
	for name, tt := range map[string]struct {
		scouts []scout
		want   []int
	}{
		"every load is sampled before a small suspicion": {[]scout{{1.2, 1, time.Second}, {1, 0, time.Second}}, []int{1}},
		"but not before a large one":                     {[]scout{{2, 1, time.Second}, {1, 0, time.Second}}, []int{0}},
		"the worse of two":                               {[]scout{{1.2, 1, time.Second}, {1.3, 1, time.Second}}, []int{1}},
		"the quicker of two":                             {[]scout{{1.2, 1, time.Second}, {1.3, 1, 5 * time.Second}}, []int{0}},
	} {
		spec := builtInSpec(t)
		cases, g := quiet(ratios{}).Cases, addScouts(&spec, len(tt.scouts))
		for i := range cases {
			cases[i].Pairs = cases[i].Pairs[:2]
		}
		var want []string
		for i, s := range tt.scouts {
			c := g.Cases[i]
			c.Pairs = c.Pairs[1 : 1+s.pairs]
			for _, p := range c.Pairs {
				dearer(s.dearer)(p.Head)
				p.Base.DurationNs, p.Head.DurationNs = int64(s.takes), int64(s.takes)
			}
			if cases = append(cases, c); slices.Contains(tt.want, i) {
				want = append(want, c.Name)
			}
		}
		if diff := cmp.Diff(want, verdict.Next(spec, cases).Wanted); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// A lock costs rate and no CPU time.
func TestScoutOnSeveralCPUs(t *testing.T) {
	type result struct {
		Outcome       verdict.Outcome
		Pairs, Listed int
		ServerCPUs    []int
	}
	for _, tt := range []struct {
		name   string
		proved bool
		rate   float64 // of head, relative to base
		unfair int     // the first pairs, whose slices are so
		want   result
	}{
		{"shared", false, 1, 0, result{verdict.Pass, 1, 1, nil}},
		{"shared, with a lock", false, 0.58, 0, result{verdict.Fail, 5, 1, nil}},
		{"with a lock, after unfair slices", false, 0.58, 2, result{verdict.Fail, 7, 1, nil}},
		{"its own", true, 1, 0, result{verdict.Pass, 6, 0, []int{2}}},
		{"its own, with a lock", true, 0.58, 0, result{verdict.Fail, 5, 0, nil}},
	} {
		spec := builtInSpec(t)
		g := addScouts(&spec, 1).Each(func(i int, p *pairing.Pair) {
			pairtest.Set(p.Head, -math.Log(tt.rate), 0)
			for _, r := range []*runrecord.Record{p.Base, p.Head} {
				r.Server().CPUs, r.Server().GOMAXPROCS = new("0-3"), new(2)
				if i <= tt.unfair {
					pairtest.Finds(finding.CodeUnfairSlices)(r)
				}
			}
		})
		spec.Scouts[0].Proved = tt.proved
		v, pairs := drive(t, spec, append(quiet(ratios{}).Cases, g.Cases...))
		if diff := cmp.Diff(tt.want, result{v.Outcome, pairs[len(pairs)-1], len(v.Scouts), v.ServerCPUs}); diff != "" {
			t.Errorf("%s (-want +got):\n%s%q", tt.name, diff, v.Reasons)
		}
	}
}

// tail is the p99 of a trial in ms: as measured, and without the messages that stalls of the machine have held up.
type tail struct{ measured, undelayed int64 }

func (l tail) set(r *runrecord.Record) {
	const ms = int64(time.Millisecond)
	r.Latency.EndToEnd.P99Ns = new(l.measured * ms)
	r.OwnDelays = &runrecord.OwnDelays{EndToEnd: []runrecord.OwnShare{
		{Percentile: runrecord.P50.Info().Percentile},
		{Percentile: runrecord.P99.Info().Percentile, Ns: l.measured * ms, OwnNs: (l.measured - l.undelayed) * ms},
	}}
}

// A stall of the machine gives both sides the tail that head has anyway.
func TestStallOfTheMachineClearsNoTail(t *testing.T) {
	racetest.Heavy(t)
	const all = verdict.DefaultMaxPairs
	type pair struct{ base, head tail }
	type result struct {
		Exit   int
		State  verdict.ScoutState
		Pairs  int
		Unseen []runrecord.Metric
	}
	usual, paused, stalled, drowned := tail{1, 1}, tail{20, 20}, tail{20, 1}, tail{20, 0}
	equal, worse, hidden := pair{usual, usual}, pair{usual, paused}, pair{stalled, paused}
	p99 := []runrecord.Metric{runrecord.P99}
	for _, tt := range []struct {
		name   string
		pairs  []pair // the last one repeats
		budget int    // pairs of the scout
		want   result
	}{
		{"in the first pair", []pair{hidden, worse}, all, result{1, verdict.ScoutPromoted, 6, nil}},
		{"in the next two", []pair{worse, hidden, hidden, worse}, all, result{1, verdict.ScoutPromoted, 7, nil}},
		{"in the first three", []pair{hidden, hidden, hidden, worse}, all, result{1, verdict.ScoutPromoted, 8, nil}},
		{"in every pair", []pair{hidden}, all, result{3, verdict.ScoutPromoted, all, p99}},
		{"only ever in head", []pair{{usual, stalled}}, all, result{3, verdict.ScoutPromoted, all, p99}},
		{"of every message", []pair{{drowned, drowned}}, all, result{3, verdict.ScoutPromoted, all, p99}},
		{"until the budget ends", []pair{{stalled, stalled}}, 1, result{3, verdict.ScoutSuspected, 1, p99}},
		{"once, between equals", []pair{{usual, stalled}, equal}, all, result{0, verdict.ScoutClear, 2, nil}},
		{"in every pair, between equals", []pair{{stalled, stalled}}, all, result{0, verdict.ScoutClear, 3, p99}},
		{"by turns, between equals", []pair{{usual, stalled}, {usual, stalled}, {stalled, usual}}, all, result{0, verdict.ScoutClear, 4, p99}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, c := builtInSpec(t), tailCase
			spec.Scouts, spec.Inconclusive = []verdict.ScoutLoad{{Name: "tail", Case: c.Key, Keys: []string{c.Key}}}, verdict.PassInconclusive
			g := pairtest.NewSimulated(tt.budget, c).Each(func(i int, p *pairing.Pair) {
				addServerCosts(i, p)
				shareClients(p)
				tails := tt.pairs[min(max(i, 1), len(tt.pairs))-1]
				tails.base.set(p.Base)
				tails.head.set(p.Head)
			})
			cases := append(quiet(ratios{}).Cases, g.Cases...)
			v := verdict.Gate(spec, cases)
			if tt.budget == all {
				v, _ = drive(t, spec, cases)
			}
			if diff := cmp.Diff(tt.want, result{v.ExitCode(), v.Scouts[0].State, v.Scouts[0].Pairs, v.Scouts[0].Unseen}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

// Without TCP_NODELAY a few replies in a hundred wait for a delayed ACK. That passed, because the median hardly moves.
func TestTailOfReplies(t *testing.T) {
	type result struct {
		Outcome verdict.Outcome
		Pairs   int
	}
	tooFew := func(p90 time.Duration) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Latency.EndToEnd.P90Ns, r.Latency.EndToEnd.P99Ns = new(int64(p90)), nil }
	}
	usual, heldBack := tail{1, 1}.set, tail{44, 44}.set
	for _, tt := range []struct {
		name       string
		base, head func(*runrecord.Record)
		want       result
	}{
		{"equal", usual, usual, result{verdict.Pass, 1}},
		{"noisy", usual, tail{3, 3}.set, result{verdict.Pass, 1}},
		{"held back", usual, heldBack, result{verdict.Fail, 5}},
		{"so often that there is no p99", usual, tooFew(44 * time.Millisecond), result{verdict.Fail, 5}},
		{"both too slow for a p99", tooFew(20 * time.Millisecond), tooFew(30 * time.Millisecond), result{verdict.Pass, 1}},
		{"held back, beside stalls of the bench", tail{15, 1}.set, heldBack, result{verdict.Inconclusive, verdict.DefaultMaxPairs}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, c := builtInSpec(t), pairtest.Resolved(workload.Case{Payload: 256, Reply: true, Inflight: 16})
			spec.Scouts = []verdict.ScoutLoad{{Name: "replies", Case: c.Key, Keys: []string{c.Key}}}
			g := pairtest.NewSimulated(verdict.DefaultMaxPairs, c).Each(func(i int, p *pairing.Pair) {
				addServerCosts(i, p)
				shareClients(p)
				tt.base(p.Base)
				tt.head(p.Head)
			})
			v, _ := drive(t, spec, append(quiet(ratios{}).Cases, g.Cases...))
			if diff := cmp.Diff(tt.want, result{v.Outcome, v.Scouts[0].Pairs}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

// With hundreds of subscribers, the bench's own delays are part of every latency.
func TestHiddenLatencyThatLooksWorseIsNoPass(t *testing.T) {
	for _, tt := range []struct {
		name  string
		spec  func(*testing.T) verdict.Spec
		ratio int64
		want  verdict.Outcome
	}{
		{"equal", builtInSpec, 1, verdict.Pass},
		{"worse", builtInSpec, 3, verdict.Inconclusive},
		{"equal, in the thorough gate", thoroughSpec, 1, verdict.Pass},
		{"worse, in the thorough gate", thoroughSpec, 3, verdict.Inconclusive},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, c := tt.spec(t), pairtest.Resolved(workload.Case{Payload: 256, Fanout: 200, Load: workload.LoadOpen, Rate: 40})
			spec.Scouts = []verdict.ScoutLoad{{Name: "wide", Case: c.Key, Keys: []string{c.Key}}}
			g := pairtest.NewSimulated(verdict.DefaultMaxPairs, c).Each(func(i int, p *pairing.Pair) {
				addServerCosts(i, p)
				for r, ns := range map[*runrecord.Record]int64{p.Base: 5e6, p.Head: 5e6 * tt.ratio} {
					r.Latency.EndToEnd.P50Ns = new(ns)
					r.OwnDelays = &runrecord.OwnDelays{EndToEnd: []runrecord.OwnShare{{Percentile: runrecord.P50.Info().Percentile, Ns: ns, OwnNs: ns}}}
				}
			})
			v := verdict.Gate(spec, append(quiet(ratios{}).Cases, g.Cases...))
			if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

func TestOpenScoutIsNoPass(t *testing.T) {
	for pairs, want := range []verdict.ScoutState{verdict.ScoutUnreached, verdict.ScoutSuspected, verdict.ScoutPromoted} {
		spec := builtInSpec(t)
		spec.Inconclusive = verdict.PassInconclusive
		c := addScouts(&spec, 1).Each(func(_ int, p *pairing.Pair) { dearer(2)(p.Head) }).Cases[0]
		c.Pairs = c.Pairs[:pairs+1]
		if v := verdict.Gate(spec, append(quiet(ratios{}).Cases, c)); v.ExitCode() != 3 || v.Scouts[0].State != want || v.Rest == nil {
			t.Errorf("%d pairs: exit code %d, %v, rest %v; want 3, %v and a rest", pairs, v.ExitCode(), v.Scouts[0].State, v.Rest, want)
		}
	}
}

func TestWaiverOfAScout(t *testing.T) {
	for ratio, want := range map[float64]verdict.Outcome{1.4: verdict.Pass, 2: verdict.Fail} {
		spec := builtInSpec(t)
		c := addScouts(&spec, 1).Each(func(_ int, p *pairing.Pair) { dearer(ratio)(p.Head) }).Cases[0]
		spec.Waivers = []verdict.Waiver{{Metric: runrecord.ServerCPUPerMessage, Case: c.Name, Ceiling: 0.5, Reason: "known", Expiry: spec.Now.Add(time.Hour)}}
		if v, _ := drive(t, spec, append(quiet(ratios{}).Cases, c)); v.Outcome != want || len(v.Notes) > 0 {
			t.Errorf("%v times: %v with the notes %q, want %v with none", ratio, v.Outcome, v.Notes, want)
		}
	}
}

func TestProposedWaiversHoldOnAnotherMachine(t *testing.T) {
	const plain, tail = "fanout=1 cpus=broker=0,pub=1 awake=on", "fanout=1 rate=2000 cpus=broker=0,pub=1"
	spec := builtInSpec(t)
	spec.Scouts = []verdict.ScoutLoad{{Name: "scout=tail", Case: tail}}
	elsewhere := []string{"fanout=1 cpus=broker=2,pub=3", "fanout=10 cpus=broker=2,pub=3", "fanout=1 rate=2000 cpus=broker=2,pub=3"}
	scouts := []verdict.ScoutLoad{{Name: "scout=tail", Case: elsewhere[2]}}
	for failed, want := range map[string]string{plain: elsewhere[0], tail: elsewhere[2]} {
		w := spec.WaiversFor([]verdict.MetricResult{{Case: failed, Metric: runrecord.P50, Cell: compare.Cell{Change: contrast.By(1.4)}, Outcome: verdict.Fail}}, spec.Now)[0]
		for _, name := range elsewhere {
			if got := w.Selects(name, scouts); got != (name == want) {
				t.Errorf("the waiver at %q selects %q: %t", w.At, name, got)
			}
		}
	}
}

func TestThoroughProvesScouts(t *testing.T) {
	spec := thoroughSpec(t)
	cases := append(quiet(ratios{}).Cases, addScouts(&spec, 1).Cases...)
	if v, pairs := drive(t, spec, cases); v.Outcome != verdict.Pass || pairs[4] != 12 || len(v.Scouts) > 0 {
		t.Errorf("%v after %v pairs with the scouts %v, want a pass after 12 each", v.Outcome, pairs, v.Scouts)
	}
}

// A dozen scouts, whose pairs vary by 6 % in CPU time, and by 10 % in rate and memory.
func TestScoutsSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	type effect struct{ cpu, rate, rss float64 }
	none, atMargins := effect{1, 1, 1}, effect{1.05, 1.1, 1.2}
	ofLatency, ofRate := [4]float64{1.05, 1.2, 1.2, 1.2}, [4]float64{1.05, 1.05, 1.2, 1.2}
	for _, tt := range []struct {
		name          string
		proved        ratios
		first, others effect
		gates         float64
		holds         func(tally) bool // its pairs are those of the scouts
	}{
		{"harmless", ratios{}, none, none, 300, func(s tally) bool { return s.fail == 0 && s.pass >= 0.98 && s.pairs <= 14 }},
		{"every metric at its fail margin", ratios{ofLatency, ofLatency, ofRate, ofRate}, atMargins, atMargins, 100, func(s tally) bool { return s.fail <= 0.05 }},
		{"7 % more latency", ratios{{1.07}, {1.07}}, none, none, 100, func(s tally) bool { return s.fail >= 0.4 }},
		{"one scout 18 % dearer", ratios{}, effect{1.18, 1.18, 1}, none, 300, func(s tally) bool { return s.fail >= 0.7 }},
		{"one scout 50 % dearer", ratios{}, effect{1.5, 1, 1}, none, 300, func(s tally) bool { return s.fail >= 0.99 }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			spec, rng := builtInSpec(t), rand.New(rand.NewPCG(44, 5))
			proved, scouts := newBuiltIn(verdict.DefaultMaxPairs), addScouts(&spec, 12)
			noisy := func(ratio, sd float64) float64 { return math.Log(ratio) + sd*rng.NormFloat64() }
			var mean tally
			for range int(tt.gates) {
				fillBuiltIn(proved, &tt.proved, 1, rng)
				e := tt.first
				for _, c := range scouts.Cases {
					for _, p := range c.Pairs {
						pairtest.Set(p.Head, noisy(e.rate, 0.1), noisy(e.cpu, 0.06))
						setMemory(p.Head, noisy(e.rss, 0.1), 0)
					}
					e = tt.others
				}
				v := replayed(spec, slices.Concat(proved.Cases, scouts.Cases))
				switch v.Outcome {
				case verdict.Fail:
					mean.fail += 1 / tt.gates
				case verdict.Pass:
					mean.pass += 1 / tt.gates
				}
				for _, s := range v.Scouts {
					mean.pairs += float64(s.Pairs) / tt.gates
				}
			}
			if t.Logf("%v gates: %+.4v", tt.gates, mean); !tt.holds(mean) {
				t.Error("that is out of bounds")
			}
		})
	}
}

func TestProposedWaiversNameFewLevels(t *testing.T) {
	const (
		one   = "system=nats payload=256 batch=1 fanout=1 load=closed acks=per_message"
		ten   = "system=nats payload=256 batch=1 fanout=10 load=closed acks=per_message"
		large = "system=nats payload=4096 batch=64 fanout=1 load=saturate"
		crowd = "system=nats payload=256 batch=1 fanout=1 subjects=3000 idle_conns=1000 load=open rate=1000"
	)
	spec := builtInSpec(t)
	for want, cases := range map[string][]string{ // the first case has failed
		"fanout=1 load=closed":           {one, ten, large, crowd},
		"fanout=10":                      {ten, one, large, crowd},
		"subjects=3000":                  {crowd, one, ten, large},
		"payload=256 fanout=1 load=open": {crowd},
	} {
		var results []verdict.MetricResult
		for _, name := range cases {
			results = append(results, verdict.MetricResult{Case: name, Metric: runrecord.P50, Outcome: verdict.Pass})
		}
		results[0].Outcome = verdict.Fail
		if diff := cmp.Diff(want, spec.WaiversFor(results, spec.Now)[0].At); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
