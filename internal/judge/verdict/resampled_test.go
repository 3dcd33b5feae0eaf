package verdict_test

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// realCase holds the pairs that one case of the default gate has had in a gate of equal builds, outliers included.
type realCase struct {
	Case    workload.Case `json:"case"`
	Crowded bool          `json:"crowded"`
	Seconds float64       `json:"seconds"` // of a pair
	Pairs   []realPair    `json:"pairs"`
}

// realPair holds log(head/base) of each judged metric, and under busy that of slices.long_busy_share.
type realPair map[runrecord.Metric]float64

const busy runrecord.Metric = "busy"

func readRealCases(t *testing.T, system string) (cases []realCase) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", system+".json"))
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

// apply makes r the trial whose metrics are those of a usual one, times what ratio returns.
func (p realPair) apply(r *runrecord.Record, ratio func(runrecord.Metric) float64) {
	scaled := func(usual float64, m runrecord.Metric) *int64 {
		if _, measured := p[m]; !measured {
			return nil
		}
		return new(int64(usual * ratio(m)))
	}
	r.Counts.Published = 1 << 20
	r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns = scaled(200e3, runrecord.P50), scaled(900e3, runrecord.P99)
	if ack := scaled(200e3, runrecord.AckP50); ack != nil {
		r.Latency.AckRTT = &runrecord.Distribution{P50Ns: ack}
	}
	server := &r.Processes[0]
	server.Name, server.MaxRSSBytes, server.AllocBytes = "broker", scaled(25e6, runrecord.PeakRSSBytes), scaled(250e6, runrecord.AllocBytesPerDelivery)
	*server.UserNs = int64(2e9 * ratio(runrecord.CPUSecondsPerGB) * ratio(runrecord.ServerCPUPerMessage))
	rate := ratio(runrecord.DeliveredBytesPerSec)
	*r.Rates.DeliveredBytesPerSec = 400e6 * rate
	if _, sliced := p[busy]; sliced {
		sustained := ratio(runrecord.SustainedBytesPerSec) / rate
		r.Slices = &runrecord.Slices{LongRateShare: sustained, LongBusyShare: ratio(busy)}
	}
}

// change returns by how much head is worse in a metric, whose result without a change is m, in the case with the given index.
type change func(caseIndex int, m *verdict.MetricResult) (worse float64)

// resample fills the session with pairs drawn from the real ones. A coin says which side was head, as one did in the session.
func resample(g *pairtest.Simulated, cases []realCase, worse []map[runrecord.Metric]float64, rng *rand.Rand) {
	for k, c := range cases {
		for _, p := range g.Cases[k].Pairs {
			drawn, sign := c.Pairs[rng.IntN(len(c.Pairs))], float64(2*rng.IntN(2)-1)
			drawn.apply(p.Base, func(runrecord.Metric) float64 { return 1 })
			drawn.apply(p.Head, func(m runrecord.Metric) float64 {
				return math.Exp(sign*drawn[m]) * verdict.RatioOf(m, worse[k][m.Plain()])
			})
		}
	}
}

// TestResampledGates prints the figures of docs/how-it-works/testing-the-gate.md.
func TestResampledGates(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	in := func(caseIndex int, metric runrecord.Metric, worse func(*verdict.MetricResult) float64) change {
		return func(k int, m *verdict.MetricResult) float64 {
			if k != caseIndex || m.Metric != metric {
				return 0
			}
			return worse(m)
		}
	}
	by := func(worse float64) func(*verdict.MetricResult) float64 {
		return func(*verdict.MetricResult) float64 { return worse }
	}
	passMargin := func(m *verdict.MetricResult) float64 { return m.PassMargin }
	const latency1, latency10, saturated1, saturated10 = 0, 1, 2, 3
	const lessRate15 = 1/0.85 - 1
	for _, system := range []string{"felix", "nats"} {
		// A p-value remembers the highest wealth, so all pairs of all cases fail whenever a gate would have on its way.
		t.Run(system+"/every metric at its fail margin", func(t *testing.T) {
			t.Parallel()
			atMargin := func(_ int, m *verdict.MetricResult) float64 { return m.FailMargin }
			if fail, _ := resampledGates(t, readRealCases(t, system), atMargin, 1000, verdict.Gate); fail > 0.05 {
				t.Error("want at most 5 % to fail")
			}
		})
		// Likewise, no gate passes unless this noisy metric is shown to be within its margin at some moment.
		t.Run(system+"/RSS at its pass margin", func(t *testing.T) {
			t.Parallel()
			everShown := func(spec verdict.Spec, cases []pairing.PairedCase) verdict.Verdict {
				v := verdict.Gate(spec, cases)
				if slices.ContainsFunc(v.Metrics, func(m verdict.MetricResult) bool {
					return m.Metric == runrecord.PeakRSSBytes && float64(m.PLess) <= v.Alpha
				}) {
					v.Outcome = verdict.Pass
				}
				return v
			}
			alone := readRealCases(t, system)[saturated1 : saturated1+1]
			if _, pass := resampledGates(t, alone, in(0, runrecord.PeakRSSBytes, passMargin), 3000, everShown); pass > 0.05 {
				t.Error("want at most 5 % to pass")
			}
		})
		for _, tt := range []struct {
			name                string
			change              change
			failLeast, failMost float64
			passLeast, passMost float64
		}{
			{"unchanged", func(int, *verdict.MetricResult) float64 { return 0 }, 0, 0.01, 0.95, 1},
			{"the rate at its pass margin", in(saturated10, runrecord.DeliveredBytesPerSec, passMargin), 0, 1, 0, 0.05},
			{"15 % less rate to one", in(saturated1, runrecord.DeliveredBytesPerSec, by(lessRate15)), 0.95, 1, 0, 0.01},
			{"15 % less rate to ten", in(saturated10, runrecord.DeliveredBytesPerSec, by(lessRate15)), 0.95, 1, 0, 0.01},
			{"15 % more p50 with one", in(latency1, runrecord.P50, by(0.15)), 0.95, 1, 0, 0.01},
			{"15 % more p50 with ten", in(latency10, runrecord.P50, by(0.15)), 0.95, 1, 0, 0.01},
			{"40 % more CPU time", in(saturated1, runrecord.CPUSecondsPerGB, by(0.4)), 0.99, 1, 0, 0},
		} {
			t.Run(system+"/"+tt.name, func(t *testing.T) {
				t.Parallel()
				fail, pass := resampledGates(t, readRealCases(t, system), tt.change, 200, replayed)
				if fail < tt.failLeast || fail > tt.failMost || pass < tt.passLeast || pass > tt.passMost {
					t.Errorf("want %v to %v to fail, and %v to %v to pass", tt.failLeast, tt.failMost, tt.passLeast, tt.passMost)
				}
			})
		}
	}
}

// resampledGates runs the default gate, and returns the shares that fail and that pass.
func resampledGates(t *testing.T, cases []realCase, worseOf change, gates float64, judge func(verdict.Spec, []pairing.PairedCase) verdict.Verdict) (fail, pass float64) {
	spec, rng := builtInSpec(t), rand.New(rand.NewPCG(42, 5))
	var resolvedCases []runrecord.Case
	for _, c := range cases {
		resolvedCases = append(resolvedCases, pairtest.Resolved(c.Case))
		if c.Crowded {
			spec.Cost = append(spec.Cost, pairtest.Resolved(c.Case).Key)
		}
	}
	g, worse := pairtest.NewSimulated(verdict.DefaultMaxPairs, resolvedCases...), make([]map[runrecord.Metric]float64, len(cases))
	resample(g, cases, worse, rng)
	for _, m := range verdict.Gate(spec, g.Cases).Metrics {
		k := slices.IndexFunc(g.Cases, func(c pairing.PairedCase) bool { return c.Name == m.Case })
		if worse[k] == nil {
			worse[k] = map[runrecord.Metric]float64{}
		}
		worse[k][m.Metric] = worseOf(k, &m)
	}
	var pairs, seconds []float64
	for range int(gates) {
		resample(g, cases, worse, rng)
		v := judge(spec, g.Cases)
		switch v.Outcome {
		case verdict.Fail:
			fail++
		case verdict.Pass:
			pass++
		}
		n, took := 0.0, 0.0
		for k, d := range v.Dropped {
			n, took = n+float64(d.Pairs), took+float64(d.Pairs)*cases[k].Seconds
		}
		pairs, seconds = append(pairs, n), append(seconds, took)
	}
	t.Logf("%s: of %v gates, %.1f %% fail and %.1f %% pass; median %.0f pairs in %.0f s", t.Name(), gates, 100*fail/gates, 100*pass/gates,
		stat.Median(pairs), stat.Median(seconds))
	return fail / gates, pass / gates
}
