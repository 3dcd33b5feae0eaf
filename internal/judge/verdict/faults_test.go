package verdict_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// drive runs a session as matrix does: the cases that Next wants get one more of their pairs, until there is a verdict. It
// returns that, and how many pairs each case got.
func drive(t *testing.T, spec verdict.Spec, all []pairing.PairedCase) (v verdict.Verdict, pairs []int) {
	t.Helper()
	pairs = make([]int, len(all))
	seen := slices.Clone(all)
	for first := true; first || v.Outcome == verdict.Continue; first = false {
		for k := range seen {
			if first && !spec.OnlyScouts(&seen[k].Case) || slices.Contains(v.Wanted, seen[k].Name) {
				if pairs[k]++; pairs[k] >= len(all[k].Pairs) {
					t.Fatalf("%s is wanted after %d pairs", seen[k].Name, pairs[k]-1)
				}
			}
			seen[k].Pairs = all[k].Pairs[:pairs[k]+1]
		}
		v = verdict.Next(spec, seen)
	}
	if again := verdict.Gate(spec, seen); jsonOf(t, &again) != jsonOf(t, &v) {
		t.Errorf("the session ended with %v %q, but its records give %v %q", v.Outcome, v.Reasons, again.Outcome, again.Reasons)
	}
	return v, pairs
}

func TestBrokenHeads(t *testing.T) {
	type change = func(*runrecord.Record)
	type changes = map[int]change // by pair
	every := func(n int, c change) changes {
		m := changes{}
		for i := n - 1; i <= 50; i += n {
			m[i] = c
		}
		return m
	}
	slowBy := func(factor float64) change {
		return func(r *runrecord.Record) { pairtest.Set(r, math.Log(factor), math.Log(factor)) }
	}
	taking := func(d time.Duration) change { return func(r *runrecord.Record) { r.DurationNs = int64(d) } }
	for _, tt := range []struct {
		name        string
		base, head  changes
		exit, pairs int
		words       []string
	}{
		{"sound", nil, nil, 0, 12, nil},
		{"crashes in every fifth start", nil, every(5, pairtest.Crash), 1, 24, []string{"crash: 5 of 25 trials of head, 0 of base"}},
		{"the server's output", nil, every(1, pairtest.Crash), 1, 4, []string{"last output: listening | out of memory"}},
		{"loses in every fifth start", nil, every(5, pairtest.Lose), 1, 24, []string{"lost messages: 5 of 25"}},
		{"a disturbance in base is no excuse", changes{2: pairtest.Disturb}, every(5, pairtest.Lose), 1, 24, []string{"lost messages"}},
		{"nor is one in the same trial", nil, every(5, func(r *runrecord.Record) { pairtest.Disturb(r); pairtest.Lose(r) }), 1, 24, []string{"lost messages"}},
		{"two faults", nil, changes{3: pairtest.Crash, 39: pairtest.Lose}, 1, 40, []string{"crash, lost messages: 2 of 41"}},
		{"one fault", nil, changes{3: pairtest.Crash}, 3, 40, []string{"crash: 1 of 41 trials of head, 0 of base"}},
		{"one fault, in the warm-up", nil, changes{0: pairtest.Lose}, 3, 40, []string{"lost messages: 1 of 41"}},
		{"one fault, and long trials", every(1, taking(10*time.Second)), changes{3: pairtest.Crash}, 3, 15, []string{"crash: 1 of 16"}},
		{"base shows the same", changes{30: pairtest.Crash}, changes{3: pairtest.Crash, 9: pairtest.Crash}, 3, 40, []string{"2 of 41 trials of head, 1 of base"}},
		{"significantly more than base", changes{1: pairtest.Crash}, every(2, pairtest.Crash), 1, 40, []string{"20 of 41 trials of head, 1 of base"}},
		{"mended", changes{3: pairtest.Crash}, nil, 0, 12, []string{"mended in head", "crash: 0 of 13 trials of head, 1 of base"}},
		{"invalid for no known reason", nil, changes{3: func(r *runrecord.Record) { pairtest.Spoil(r, "strange") }}, 3, 40, []string{"unexplained"}},
		{"16 times slower", nil, every(1, slowBy(16)), 1, 12, []string{"slower"}},
		{"26 % slower", nil, every(1, slowBy(1.26)), 1, 12, []string{"significantly more than"}},
		{"10 times slower in one start of ten", nil, every(10, slowBy(10)), 1, 49, []string{"p50 is over 3 times worse", "5 of 50"}},
		{"10 times slower once", nil, changes{5: slowBy(10)}, 3, 40, []string{"p50 is over 3 times worse", "1 of 41"}},
		{"10 times slower once, as is base later", changes{15: slowBy(10)}, changes{5: slowBy(10)}, 0, 15, nil},
		{"ten times the memory once", nil, changes{5: func(r *runrecord.Record) { setMemory(r, math.Log(10), 0) }}, 3, 40, []string{"RSS is over"}},
		{"a long tail once", nil, changes{5: func(r *runrecord.Record) { pairtest.Set(r, 0, math.Log(10)) }}, 0, 12, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			spec, g := builtInSpec(t), pairtest.NewSimulated(50, pairtest.LatencyCase)
			spec.Early = 12                              // some rows begin after a pass
			spec.Inconclusive = verdict.PassInconclusive // which must not pass a fault
			fillBuiltIn(g, &ratios{}, 0.1, rand.New(rand.NewPCG(1, 2)))
			for i, p := range g.Cases[0].Pairs {
				for r, changes := range map[*runrecord.Record]changes{p.Base: tt.base, p.Head: tt.head} {
					if change := changes[i]; change != nil {
						change(r)
					}
				}
			}
			v, pairs := drive(t, spec, g.Cases)
			if v.ExitCode() != tt.exit || pairs[0] != tt.pairs {
				t.Errorf("exit code %d after %d pairs, want %d after %d; %q", v.ExitCode(), pairs[0], tt.exit, tt.pairs, v.Reasons)
			}
			if tt.words != nil {
				mentions(t, append(v.Reasons, v.Notes...), tt.words...)
			}
			if v.Faults.InHead() && v.Reasons[0].Code != verdict.CodeFault {
				t.Errorf("the faults do not come first: %q", v.Reasons)
			}
			if _, found := verdict.RegressionOf(&v); found != (tt.exit == 1) {
				t.Errorf("a bisection finds a regression: %v", found)
			}
		})
	}
}

func TestWorstCaseGoesBeforeAFaultyOne(t *testing.T) {
	type result struct {
		Outcome     verdict.Outcome
		FaultyPairs int
	}
	for _, tt := range []struct {
		name              string
		slowUpTo, crashTo int // the last pairs in which head is slow in one case, and crashes in the other
		want              result
	}{
		{"the worst fails", 50, 50, result{verdict.Fail, 1}},
		{"the worst recovers, and the faults fail", 1, 50, result{verdict.Fail, 5}},
		{"the worst recovers, and one fault stays", 1, 1, result{verdict.Inconclusive, 40}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			slow := func(r *runrecord.Record) { pairtest.Set(r, math.Log(2.5), math.Log(2.5)) }
			worst := pairtest.NewSimulated(50, pairtest.LatencyCase).Each(until(tt.slowUpTo, slow))
			faulty := pairtest.NewSimulated(50, pairtest.ThroughputCase).Each(until(tt.crashTo, pairtest.Crash))
			v, pairs := drive(t, verdict.Spec{Retire: true}, slices.Concat(worst.Cases, faulty.Cases))
			if diff := cmp.Diff(tt.want, result{v.Outcome, pairs[1]}); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

// The trials of one server process are one piece of evidence.
func TestFaultsOfOneProcessCountOnce(t *testing.T) {
	g := pairtest.NewSimulated(50, pairtest.LatencyCase)
	keepServers(g, rand.New(rand.NewPCG(1, 2)), 5, 0, 0, true)
	v := verdict.Gate(verdict.Spec{Looks: []int{50}}, g.Each(until(5, pairtest.Lose)).Cases)
	outcome(t, v, verdict.Inconclusive)
	mentions(t, v.Reasons, "1 of 11 trials of head")
}

// Neither Ctrl-C nor the repeat of an interrupted trial takes back what has arrived wrongly.
func TestInterruptionHidesNoFault(t *testing.T) {
	records := pairtest.Session(12, []string{pairing.Base, pairing.Head}, pairtest.LatencyCase)
	i := slices.IndexFunc(records, func(r *runrecord.Record) bool { return *r.Arm == pairing.Head && *r.Pair == 3 && r.Kind == "case" })
	for reason, want := range map[string]verdict.Outcome{
		"subscriber 0.0: 2 corrupt messages":                       verdict.Inconclusive,
		"subscriber 0.0: 50 of 1000 expected messages unaccounted": verdict.Pass,
	} {
		first := *records[i]
		first.RunID, first.Interrupted = "first", true
		pairtest.Spoil(&first, reason)
		cases, err := pairing.Pairs(slices.Insert(slices.Clone(records), i, &first))
		if err != nil {
			t.Fatal(err)
		}
		outcome(t, verdict.Gate(verdict.Spec{}, cases), want)
	}
}

// Faults and disturbances fall on either arm, in any order. No session passes in which a trial of head has a fault, wherever
// it ends; and none with a sound head is blamed for one.
func TestNoSessionPassesWithAFault(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	faults := []func(*runrecord.Record){pairtest.Crash, pairtest.Lose,
		func(r *runrecord.Record) { pairtest.Spoil(r, "stalled: nothing could be published for 5s") },
		func(r *runrecord.Record) { pairtest.Spoil(r, "subscriber 0.0: 1 duplicate messages") },
		func(r *runrecord.Record) { pairtest.Spoil(r, "a reason of a later release") },
	}
	seen := map[string]int{}
	for seed := range uint64(gates()) {
		rng := rand.New(rand.NewPCG(seed, 39))
		g, spec := pairtest.NewSimulated(40, pairtest.LatencyCase, pairtest.ThroughputCase), verdict.Spec{Looks: []int{12, 16, 20}}
		spec.Retire, spec.Inconclusive = rng.IntN(2) == 0, verdict.OnInconclusive(rng.IntN(3))
		g.Fill(&pairtest.World{SD: 0.04, Invalid: [2]float64{0.1 * rng.Float64(), 0.1 * rng.Float64()}}, rng, seed)
		rate := func() float64 { return []float64{0, 0, 0.01, 0.05, 0.5}[rng.IntN(5)] }
		baseRate, headRate := rate(), rate()
		firstFault := []int{math.MaxInt, math.MaxInt} // of head, by case
		for k := range g.Cases {
			for i, p := range g.Cases[k].Pairs {
				if rng.Float64() < baseRate {
					faults[rng.IntN(len(faults))](p.Base)
				}
				if rng.Float64() < headRate {
					faults[rng.IntN(len(faults))](p.Head)
					firstFault[k] = min(firstFault[k], i)
				}
			}
		}
		check := func(how string, v verdict.Verdict, pairs ...int) {
			faulty := firstFault[0] <= pairs[0] || firstFault[1] <= pairs[1]
			seen[fmt.Sprint(faulty, v.Outcome)]++
			if faulty && (v.ExitCode() == 0 || !v.Faults.InHead()) || !faulty && (v.Outcome == verdict.Fail || v.Faults.InHead()) {
				t.Errorf("seed %d, %s, head faulty: %v; got %v, exit code %d: %q", seed, how, faulty, v.Outcome, v.ExitCode(), v.Reasons)
			}
		}
		v, pairs := drive(t, spec, g.Cases)
		check("to its end", v, pairs...)
		n := rng.IntN(41)
		g.Cases[0].Pairs, g.Cases[1].Pairs = g.Cases[0].Pairs[:n+1], g.Cases[1].Pairs[:n+1]
		check("cut short", verdict.Gate(spec, g.Cases), n, n)
	}
	for _, want := range []string{"true fail", "true inconclusive", "true cannot_judge", "false pass", "false cannot_judge"} {
		if seen[want] == 0 {
			t.Errorf("no session with %q among %v", want, seen)
		}
	}
}
