package verdict_test

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// until returns a function for each, which changes the trials of head up to the given pair.
func until(last int, change func(*runrecord.Record)) func(int, *pairing.Pair) {
	return func(i int, p *pairing.Pair) {
		if i <= last {
			change(p.Head)
		}
	}
}

func TestGateBrokenInput(t *testing.T) {
	plain := func() *pairtest.Simulated { return pairtest.Shifted(12, 0, pairtest.ThroughputCase) }
	for _, tt := range []struct {
		name  string
		spec  verdict.Spec
		cases []pairing.PairedCase
		words []string
	}{
		{name: "no cells", words: []string{"nothing was measured"}},
		{name: "a case without pairs", cases: []pairing.PairedCase{{Name: "empty", Case: pairtest.ThroughputCase}}, words: []string{"empty", "neither arm"}},
		{name: "base crashed", cases: plain().Each(func(_ int, p *pairing.Pair) { pairtest.Crash(p.Base) }).Cases,
			words: []string{"12 of 12 pairs dropped", "base: no result x12"}},
		{name: "one arm left nothing", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head = nil }).Cases[:1],
			words: []string{"dropped", "head: no record"}},
		{name: "renamed cell", cases: func() []pairing.PairedCase {
			a, b := plain().Cases[0], plain().Cases[0]
			b.Name = "renamed"
			for i := range a.Pairs {
				a.Pairs[i].Head, b.Pairs[i].Base = nil, nil
			}
			return []pairing.PairedCase{a, b, pairtest.Shifted(30, 0, pairtest.LatencyCase).Cases[0]}
		}(), words: []string{"only in base", `"renamed" only in head`, "name it in allow_missing"}},
		{name: "cell twice", cases: append(plain().Cases, plain().Cases...), words: []string{"twice"}},
		{name: "unknown metric", spec: verdict.Spec{Metrics: []runrecord.Metric{"cwnd_bytes"}}, cases: plain().Cases,
			words: []string{"cwnd_bytes", "unknown metric", "p99_ns"}},
		{name: "metric never gated", spec: verdict.Spec{Metrics: []runrecord.Metric{runrecord.P999}}, cases: plain().Cases, words: []string{"cannot be judged"}},
		{name: "metric of another kind", spec: verdict.Spec{Metrics: []runrecord.Metric{runrecord.P99}}, cases: plain().Cases, words: []string{"none of its metrics can be judged"}},
		{name: "metric only in base", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head.Processes = nil }).Cases,
			words: []string{"cpu_s_per_gb", "only base measured it"}},
		{name: "metric only in head", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Processes = nil }).Cases,
			words: []string{"cpu_s_per_gb", "only head measured it"}},
		{name: "no common metric", cases: plain().Each(func(_ int, p *pairing.Pair) {
			p.Base.Processes, p.Head.Rates.DeliveredBytesPerSec = nil, nil
		}).Cases, words: []string{"delivered_bytes_per_sec", "only base measured it"}},
		{name: "metric in neither", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Processes, p.Head.Processes = nil, nil }).Cases,
			words: []string{"cpu_s_per_gb", "no trial measured it"}},
		{name: "all allow-listed", spec: verdict.Spec{AllowMissing: []string{"cpu_s_per_gb", "delivered_bytes_per_sec"}},
			cases: plain().Each(func(_ int, p *pairing.Pair) {
				p.Base.Processes, p.Head.Rates.DeliveredBytesPerSec = nil, nil
			}).Cases, words: []string{"no judged metric in common"}},
		{name: "metric often missing", cases: plain().Each(func(i int, p *pairing.Pair) {
			if i%4 != 0 {
				p.Base.Processes = nil
			}
		}).Cases, words: []string{"missing in 9 of 12 pairs"}},
		{name: "differing hosts", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head.Host.Fingerprint = "other" }).Cases,
			words: []string{"different hosts", "host (12 trials)", "other (12 trials)"}},
		{name: "race build", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head.Build.Race = true }).Cases, words: []string{"head", "race (12 trials)"}},
		{name: "coverage build", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Build.Coverage = true }).Cases, words: []string{"base", "coverage"}},
		{name: "-N build", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Build.Optimized = false }).Cases, words: []string{"base", "unoptimized (12 trials)"}},
		{name: "two toolchains", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Build.Go = "go1.25" }).Cases, words: []string{"go1.25", "toolchain"}},
		{name: "an arm of two builds", cases: plain().Each(func(i int, p *pairing.Pair) { p.Head.Build.BinarySHA256 = new(fmt.Sprint(i % 2)) }).Cases,
			words: []string{"head has trials of 2 different builds"}},
		{name: "perturbed", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head.Perturbed = []string{"qlog"} }).Cases, words: []string{"qlog (12 trials)"}},
		{name: "unreachable alpha", spec: verdict.Spec{Alpha: 1e-18}, cases: plain().Cases, words: []string{"too few pairs to find a regression: the last look needs 61"}},
		{name: "too few looks", spec: verdict.Spec{Looks: []int{5}}, cases: plain().Cases, words: []string{"too few pairs to find a regression: the last look needs 6"}},
		{name: "only the discarded pair", cases: pairtest.Shifted(0, 0, pairtest.ThroughputCase).Cases, words: []string{"before the first valid pair"}},
		{name: "single messages flooding at payload 0", cases: pairtest.Shifted(30, 0, pairtest.Resolved(workload.Case{Load: workload.LoadFlood})).Cases,
			words: []string{"none of its metrics can be judged"}},
		{name: "open loop of batches", cases: pairtest.Shifted(30, 0, pairtest.Resolved(workload.Case{Payload: 256, Batch: 64, Rate: 1000})).Cases, words: []string{"none of its metrics can be judged"}},
		{name: "arms of other kinds", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Head.Case = pairtest.LatencyCase }).Cases, words: []string{"a case with other metrics"}},
		{name: "invalid in both", cases: plain().Each(func(i int, p *pairing.Pair) { p.Base.Valid, p.Head.Valid = i%2 == 0, i%2 == 1 }).Cases,
			words: []string{"12 of 12 pairs dropped", "base: no reason given x6", "head: no reason given x6"}},
		{name: "invalid only in base", cases: plain().Each(func(_ int, p *pairing.Pair) { p.Base.Valid = false }).Cases, words: []string{"12 of 12 pairs dropped"}},
		{name: "negative margin", spec: verdict.Spec{FailMargin: -0.1}, cases: plain().Cases, words: []string{"fail_margin -0.1"}},
		{name: "NaN alpha", spec: verdict.Spec{Alpha: math.NaN()}, cases: plain().Cases, words: []string{"alpha NaN"}},
		{name: "margins crossed", spec: verdict.Spec{FailMargin: 0.2}, cases: plain().Cases, words: []string{"pass_margin 0.1: want at least"}},
		{name: "looks not ascending", spec: verdict.Spec{Looks: []int{20, 12}}, cases: plain().Cases, words: []string{"looks [20 12]"}},
		{name: "metric twice", spec: verdict.Spec{Metrics: []runrecord.Metric{runrecord.P50, runrecord.P50}}, cases: plain().Cases, words: []string{"twice"}},
		{name: "noise floor NaN", spec: verdict.Spec{NoiseFloor: verdict.NoiseFloor{"p50_ns": math.NaN()}}, cases: plain().Cases, words: []string{"noise floor"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := verdict.Gate(tt.spec, tt.cases)
			outcome(t, v, verdict.CannotJudge)
			if got := v.ExitCode(); got != 2 {
				t.Errorf("exit code %d, want 2", got)
			}
			mentions(t, v.Reasons, tt.words...)
			for _, on := range []verdict.OnInconclusive{verdict.FailInconclusive, verdict.PassInconclusive} {
				tt.spec.Inconclusive = on
				if v := verdict.Gate(tt.spec, tt.cases); v.ExitCode() != 2 {
					t.Errorf("on_inconclusive %v: exit code %d, want 2", on, v.ExitCode())
				}
			}
		})
	}
	v := verdict.Broken(verdict.Spec{}, errors.New("base does not build"))
	outcome(t, v, verdict.CannotJudge)
	mentions(t, v.Reasons, "base does not build")
	if v.ExitCode() != 2 || (&verdict.Verdict{}).ExitCode() != 2 {
		t.Errorf("broken: exit code %d, zero verdict %d, want 2", v.ExitCode(), (&verdict.Verdict{}).ExitCode())
	}
}

func TestGateVerdicts(t *testing.T) {
	for _, tt := range []struct {
		name  string
		spec  verdict.Spec
		cases []pairing.PairedCase
		want  verdict.Outcome
		exit  int
		words []string
	}{
		{name: "nothing changed", cases: pairtest.Shifted(30, 0, pairtest.ThroughputCase, pairtest.LatencyCase).Cases, want: verdict.Pass, exit: 0, words: []string{"all 4 metrics"}},
		{name: "throughput halves", cases: pairtest.Shifted(30, math.Log(2), pairtest.ThroughputCase).Cases, want: verdict.Fail, exit: 1,
			words: []string{"delivered is ", " % lower [", "n=30", "significantly more than 4.8 % lower"}},
		{name: "throughput doubles", cases: pairtest.Shifted(30, -math.Log(2), pairtest.ThroughputCase).Cases, want: verdict.Pass, exit: 0},
		{name: "latency doubles", cases: pairtest.Shifted(30, math.Log(2), pairtest.LatencyCase).Cases, want: verdict.Fail, exit: 1, words: []string{"p99 is 10"}},
		{name: "latency halves", cases: pairtest.Shifted(30, -math.Log(2), pairtest.LatencyCase).Cases, want: verdict.Pass, exit: 0},
		{name: "four of twelve may not be dropped", spec: verdict.Spec{Looks: []int{12}}, cases: pairtest.Shifted(12, 0, pairtest.ThroughputCase).Each(until(4, pairtest.Disturb)).Cases,
			want: verdict.CannotJudge, exit: 2, words: []string{"4 of 12 pairs dropped", "head: suspended x4"}},
		{name: "two of twelve may be dropped", cases: pairtest.Shifted(12, 0, pairtest.ThroughputCase).Each(until(2, pairtest.Disturb)).Cases, want: verdict.Pass, exit: 0},
		{name: "interrupted trials are nobody's", cases: pairtest.Shifted(12, 0, pairtest.ThroughputCase).Each(func(i int, p *pairing.Pair) { p.Head.Interrupted = i <= 2 }).Cases,
			want: verdict.Pass, exit: 0},
		{name: "bench differs", cases: pairtest.Shifted(30, 1, pairtest.ThroughputCase).Each(func(_ int, p *pairing.Pair) { p.Head.Build.BenchDigest = new("other") }).Cases,
			want: verdict.Inconclusive, exit: 3, words: []string{"bench_digest"}},
		{name: "between the margins at the cap", spec: verdict.Spec{Looks: []int{12}}, cases: pairtest.Shifted(12, math.Log(1.09), pairtest.ThroughputCase).Cases,
			want: verdict.Fail, exit: 1},
		{name: "noise floor raises the margin", spec: verdict.Spec{NoiseFloor: verdict.NoiseFloor{"delivered_bytes_per_sec": 0.8, verdict.CaseMetric(pairtest.ThroughputCase.Key, runrecord.CPUSecondsPerGB): 0.8}},
			cases: pairtest.Shifted(8, math.Log(1.2), pairtest.ThroughputCase).Cases, want: verdict.Inconclusive, exit: 3, words: []string{"% lower [", "a pass has to rule out 9.1 % lower"}},
		{name: "inconclusive passes if asked to", spec: verdict.Spec{Inconclusive: verdict.PassInconclusive, NoiseFloor: verdict.NoiseFloor{"delivered_bytes_per_sec": 0.8, "cpu_s_per_gb": 0.8}},
			cases: pairtest.Shifted(8, math.Log(1.2), pairtest.ThroughputCase).Cases, want: verdict.Inconclusive, exit: 0},
		{name: "inconclusive fails if asked to", spec: verdict.Spec{Inconclusive: verdict.FailInconclusive, NoiseFloor: verdict.NoiseFloor{"delivered_bytes_per_sec": 0.8, "cpu_s_per_gb": 0.8}},
			cases: pairtest.Shifted(8, math.Log(1.2), pairtest.ThroughputCase).Cases, want: verdict.Inconclusive, exit: 1},
		{name: "missing metric allow-listed", spec: verdict.Spec{AllowMissing: []string{"cpu_s_per_gb"}},
			cases: pairtest.Shifted(30, 0, pairtest.ThroughputCase).Each(func(_ int, p *pairing.Pair) { p.Base.Processes = nil }).Cases, want: verdict.Pass, exit: 0, words: []string{"all 1 metrics"}},
		{name: "missing case allow-listed", spec: verdict.Spec{AllowMissing: []string{pairtest.LatencyCase.Key}}, cases: func() []pairing.PairedCase {
			g := pairtest.Shifted(30, 0, pairtest.ThroughputCase, pairtest.LatencyCase)
			for i := range g.Cases[1].Pairs {
				g.Cases[1].Pairs[i].Base = nil
			}
			return g.Cases
		}(), want: verdict.Pass, exit: 0, words: []string{"all 2 metrics"}},
		{name: "a single message has its CPU gated", cases: pairtest.Shifted(30, 0, pairtest.Resolved(workload.Case{Payload: 256, Batch: 1, Load: workload.LoadFlood})).Cases,
			want: verdict.Pass, exit: 0, words: []string{"all 1 metrics"}},
		{name: "the pair under way does not count", cases: pairtest.Shifted(13, 0, pairtest.ThroughputCase).Each(func(i int, p *pairing.Pair) {
			if i == 13 {
				p.Head = nil
			}
		}).Cases, want: verdict.Pass, exit: 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := verdict.Gate(tt.spec, tt.cases)
			outcome(t, v, tt.want)
			if got := v.ExitCode(); got != tt.exit {
				t.Errorf("exit code %d, want %d", got, tt.exit)
			}
			if len(tt.words) > 0 {
				mentions(t, v.Reasons, tt.words...)
			}
		})
	}
}

// TestGateDiscardedPair checks that the content of the first pair affects no figure.
func TestGateDiscardedPair(t *testing.T) {
	g := pairtest.Shifted(12, 0, pairtest.ThroughputCase)
	want := verdict.Gate(verdict.Spec{}, g.Cases)
	p := &g.Cases[0].Pairs[0]
	pairtest.Set(p.Head, 0.9, 0.9)
	pairtest.Disturb(p.Base)
	p.Base.Host.Fingerprint = "elsewhere"
	if got := verdict.Gate(verdict.Spec{}, g.Cases); jsonOf(t, &got) != jsonOf(t, &want) {
		t.Errorf("got %s, want %s", jsonOf(t, &got), jsonOf(t, &want))
	}
}

func TestEarly(t *testing.T) {
	for _, tt := range []struct {
		name    string
		pairs   int
		change  func(i int, p *pairing.Pair)
		want    verdict.Outcome
		decided bool
	}{
		{"nothing yet", 0, func(int, *pairing.Pair) {}, 0, false},
		{"all is well", 5, func(int, *pairing.Pair) {}, 0, false},
		{"four faults in head", 4, until(4, pairtest.Lose), 0, false},
		{"five faults in head", 5, until(5, pairtest.Lose), verdict.Fail, true},
		{"three crashed in head", 3, until(3, pairtest.Crash), 0, false},
		{"three disturbed in head", 3, until(3, pairtest.Disturb), 0, false},
		{"nine disturbed in head", 9, until(9, pairtest.Disturb), verdict.CannotJudge, true},
		{"twelve crashed in both", 12, func(_ int, p *pairing.Pair) { pairtest.Crash(p.Base); pairtest.Crash(p.Head) }, verdict.CannotJudge, true},
		{"nine invalid in base", 9, func(_ int, p *pairing.Pair) { p.Base.Valid = false }, verdict.CannotJudge, true},
		{"two invalid in base", 2, func(_ int, p *pairing.Pair) { p.Base.Valid = false }, 0, false},
		{"hosts differ", 1, func(_ int, p *pairing.Pair) { p.Base.Host.Fingerprint = "x" }, verdict.CannotJudge, true},
		{"head is under way", 1, func(_ int, p *pairing.Pair) { p.Head = nil }, 0, false},
	} {
		v := verdict.Next(verdict.Spec{}, pairtest.Shifted(tt.pairs, 0, pairtest.ThroughputCase).Each(tt.change).Cases)
		if decided := v.Outcome != verdict.Continue; decided != tt.decided || decided && v.Outcome != tt.want {
			t.Errorf("%s: %v %v %q, want %v %v", tt.name, v.Outcome, decided, v.Reasons, tt.want, tt.decided)
		}
	}
}

func TestTexts(t *testing.T) {
	for _, o := range []verdict.Outcome{verdict.CannotJudge, verdict.Pass, verdict.Fail, verdict.Inconclusive, verdict.Continue} {
		var back verdict.Outcome
		if err := back.UnmarshalText([]byte(o.String())); back != o || err != nil {
			t.Errorf("%v read back %v, %v", o, back, err)
		}
	}
	for _, p := range []verdict.OnInconclusive{verdict.Neutral, verdict.FailInconclusive, verdict.PassInconclusive} {
		var back verdict.OnInconclusive
		if err := back.UnmarshalText([]byte(p.String())); back != p || err != nil {
			t.Errorf("%v read back %v, %v", p, back, err)
		}
	}
	err := new(verdict.OnInconclusive).UnmarshalText([]byte("maybe"))
	if want := `on_inconclusive "maybe": want neutral, fail or pass`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestJudgeByHand has 12 pairs that are all worse, by 20 % and by 7 %, and a little more each.
func TestJudgeByHand(t *testing.T) {
	g := pairtest.NewSimulated(12, pairtest.LatencyCase)
	for i := range g.Cases[0].Pairs {
		pairtest.Set(g.Cases[0].Pairs[i].Head, math.Log(1.2)+1e-4*float64(i), math.Log(1.07)+1e-4*float64(i))
	}
	v := verdict.Gate(verdict.Spec{}, g.Cases)
	outcome(t, v, verdict.Fail)
	if v.Pairs != 12 || v.Tests != 2 || math.Abs(v.Level-0.04) > 1e-15 {
		t.Errorf("%d pairs, m = %d, level %v; want 12, 2, 0.04", v.Pairs, v.Tests, v.Level)
	}
	near := func(what string, got verdict.Number, want, slack float64) {
		t.Helper()
		if !(math.Abs(float64(got)-want) <= slack) {
			t.Errorf("%s = %v, want %v", what, got, want)
		}
	}
	allWon := 1 / (0.4*math.Pow(1.98, 12) + 0.35*math.Pow(1.85, 12) + 0.25*math.Pow(1.6, 12))
	p50, p99 := v.Metrics[0], v.Metrics[1]
	if p50.Metric != runrecord.P50 || p99.Metric != runrecord.P99 || p50.Pairs != 12 {
		t.Fatalf("metrics %s", jsonOf(t, &v.Metrics))
	}
	// The indices run from 1 to 12, so their centre is 6.5, and their standard deviation is the root of 13.
	near("p50 ratio", verdict.Number(p50.Ratio), 1.2*math.Exp(6.5e-4), 1e-5)
	near("p50 sd", p50.SD, math.Sqrt(13)*1e-4, 5e-6)
	near("p50 p by Holm", p50.PWorse, 2*float64(p50.PWorseRaw), 0)
	near("p50 p of less", p50.PLess, 1, 0)
	// 7 % is more than the fail margin of 5 % and less than the pass margin of 10 %. Failing takes precedence. As the second of
	// Holm's steps, it needs no correction.
	near("p99 p by Holm", p99.PWorse, allWon/0.8, 1e-9)
	near("p99 p of less", p99.PLess, allWon, 1e-9)
	if p99.Outcome != verdict.Fail {
		t.Errorf("p99 is %v, want fail", p99.Outcome)
	}

	// Metrics that are only shown have estimates, but are never judged.
	shown := map[runrecord.Metric]bool{}
	for _, m := range v.Shown {
		shown[m.Metric] = true
		if !math.IsNaN(float64(m.PWorse)) || m.Outcome != verdict.CannotJudge || !(m.Ratio > 1) {
			t.Errorf("shown %s", jsonOf(t, &m))
		}
	}
	if len(shown) != 4 || !shown[runrecord.CPUSecondsPerGB] || !shown[runrecord.P90] || !shown[runrecord.P999] || !shown[runrecord.MaxLatency] {
		t.Errorf("shown %v, want the CPU, p90, p999 and max", shown)
	}
}
