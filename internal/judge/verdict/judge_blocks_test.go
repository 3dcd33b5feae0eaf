package verdict_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// keepServers gives each arm one server process for every block of pairs. Each process is faster or slower by chance, with
// the standard deviation processSD, and head is worse by effect. The records name their process only if named is set.
func keepServers(g *pairtest.Simulated, rng *rand.Rand, pairsPerBlock int, processSD, effect float64, named bool) {
	const trialSD = 0.02
	var ofProcess [2]float64
	for i := range g.Cases[0].Pairs[1:] {
		p := &g.Cases[0].Pairs[i+1]
		if i%pairsPerBlock == 0 {
			ofProcess = [2]float64{processSD * rng.NormFloat64(), processSD*rng.NormFloat64() + effect}
		}
		for arm, r := range []*runrecord.Record{p.Base, p.Head} {
			pairtest.Set(r, ofProcess[arm]+trialSD*rng.NormFloat64(), ofProcess[arm]+trialSD*rng.NormFloat64())
			if named && r.ServerID == "" {
				r.ServerID = fmt.Sprint(arm, "/", i/pairsPerBlock)
			}
		}
	}
}

// Trials of one server process share its luck. Taken as independent, they raise false alarms far above alpha.
func TestBlocksKeepTheErrorRates(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const pairs, pairsPerBlock, processSD = 100, 5, 0.08 // the 20 server processes that a case can get
	spec := verdict.Spec{Looks: []int{pairs}}
	for _, tt := range []struct {
		name                  string
		worse                 float64
		named                 bool
		failLeast, failMost   float64
		coverLeast, coverMost float64 // share of the intervals that hold the true ratio
	}{
		{"at the fail margin", 1.05, true, 0, 0.05, 0.94, 1},
		{"at the fail margin, blocks ignored", 1.05, false, 0.12, 1, 0, 0.75},
		{"equal arms", 1, true, 0, 0.01, 0.94, 1},
		{"30 % worse", 1.3, true, 0.95, 1, 0.94, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g, rng, n := pairtest.NewSimulated(pairs, pairtest.LatencyCase), rand.New(rand.NewPCG(42, 5)), float64(gates())
			var failed, covered float64
			for range int(n) {
				keepServers(g, rng, pairsPerBlock, processSD, math.Log(tt.worse), tt.named)
				v := verdict.Gate(spec, g.Cases)
				if v.Outcome == verdict.Fail {
					failed += 1 / n
				}
				if m := v.Metrics[0]; m.Low <= tt.worse && tt.worse <= m.High {
					covered += 1 / n
				}
			}
			t.Logf("%.1f %% of %v gates fail, %.1f %% of the intervals hold the ratio", 100*failed, n, 100*covered)
			slack := 1e-9
			if n < 500 {
				slack = 3 * math.Sqrt(0.05*0.95/n)
			}
			if failed < tt.failLeast-slack || failed > tt.failMost+slack {
				t.Errorf("%.3f of the gates fail, want %v to %v", failed, tt.failLeast, tt.failMost)
			}
			if covered < tt.coverLeast-slack || covered > tt.coverMost+slack {
				t.Errorf("%.3f of the intervals hold the ratio, want %v to %v", covered, tt.coverLeast, tt.coverMost)
			}
		})
	}
}

func TestBlocksCountOnce(t *testing.T) {
	const pairs, pairsPerBlock = 50, 5
	for _, tt := range []struct {
		name  string
		pairs int
		spoil func(*runrecord.Record) // is applied to the first two blocks of head
		want  verdict.Outcome
	}{
		{"two disturbed processes", pairs, pairtest.Disturb, verdict.Pass},
		{"two slow processes", pairs, func(r *runrecord.Record) { pairtest.Set(r, 1, 1) }, verdict.Inconclusive},
		{"too few blocks", 4 * pairsPerBlock, func(*runrecord.Record) {}, verdict.Inconclusive},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := pairtest.NewSimulated(tt.pairs, pairtest.LatencyCase)
			keepServers(g, rand.New(rand.NewPCG(1, 2)), pairsPerBlock, 0, 0, true)
			for _, p := range g.Cases[0].Pairs[1 : 1+2*pairsPerBlock] {
				tt.spoil(p.Head)
			}
			v := verdict.Gate(verdict.Spec{Looks: []int{tt.pairs}}, g.Cases)
			outcome(t, v, tt.want)
			mentions(t, v.Notes, "servers stayed up")
		})
	}
}

func TestReportedCPUIsJudgedOnlyAgainstItsLike(t *testing.T) {
	const cpuNs = 1e9
	kernel := runrecord.Process{Name: "broker", UserNs: new(int64(cpuNs)), SystemNs: new(int64)}
	reports := func(ns int64) runrecord.Process {
		return runrecord.Process{Name: "broker", Reported: &runrecord.ReportedUsage{CPUNs: &ns}}
	}
	for _, tt := range []struct {
		name       string
		base, head runrecord.Process
		want       verdict.Outcome
		mixed      bool
	}{
		{"equal", reports(cpuNs), reports(cpuNs), verdict.Pass, false},
		{"worse", reports(cpuNs), reports(9 * cpuNs), verdict.Fail, false},
		{"base from the kernel", kernel, reports(9 * cpuNs), verdict.Pass, true},
		{"head from the kernel", reports(cpuNs / 100), kernel, verdict.Pass, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := pairtest.Shifted(12, 0, pairtest.ThroughputCase)
			for _, p := range g.Cases[0].Pairs {
				p.Base.Processes, p.Head.Processes = append(p.Base.Processes, tt.base), append(p.Head.Processes, tt.head)
			}
			v := verdict.Gate(verdict.Spec{}, g.Cases)
			outcome(t, v, tt.want)
			if tt.mixed {
				mentions(t, v.Notes, "not judged", "cpu_s_per_gb", runrecord.OriginsDiffer)
			}
			for _, m := range v.Metrics {
				if ofServer := m.Metric.Info().NeedsServerCPU; m.Reported != ofServer || ofServer && tt.mixed {
					t.Errorf("%s was judged, reported: %t", m.Metric, m.Reported)
				}
			}
		})
	}
}

// A server in a container or on another machine once made the whole gate end with "no trial measured it".
func TestUnknownServerCPULeavesTheOtherMetrics(t *testing.T) {
	for worse, want := range map[float64]verdict.Outcome{0: verdict.Pass, 0.3: verdict.Fail} {
		g := pairtest.Shifted(12, worse, pairtest.ThroughputCase)
		for _, p := range g.Cases[0].Pairs {
			p.Head.Processes = append(p.Head.Processes, runrecord.Process{Name: "broker"})
		}
		v := verdict.Gate(verdict.Spec{}, g.Cases)
		outcome(t, v, want)
		mentions(t, v.Notes, "not judged", "cpu_s_per_gb", "the server's CPU time is unknown")

		onlyCPU := verdict.Spec{Metrics: []runrecord.Metric{runrecord.CPUSecondsPerGB}}
		outcome(t, verdict.Gate(onlyCPU, g.Cases), verdict.CannotJudge)
	}
}
