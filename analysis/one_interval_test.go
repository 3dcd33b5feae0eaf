package main

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/claim"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// drawnPairs writes an A/B session of one case. The change lies around the least that can be shown, and some trials are slow.
func drawnPairs(t *testing.T, rng *rand.Rand, within bool) (dir string, pairs int) {
	t.Helper()
	pairs, scatter := 6+rng.IntN(3), 0.01+0.03*rng.Float64()
	change, slowShare := 6*scatter*rng.NormFloat64(), 0.15*float64(rng.IntN(2))
	dir = writePairs(t, t.TempDir(), 0, func(r *runrecord.Record) bool {
		log := scatter * rng.NormFloat64()
		if *r.Arm == "head" {
			log += change
		}
		if rng.Float64() < slowShare {
			log += 0.35 + 0.15*rng.Float64() // around the limit of a slow trial, where two ways to count would disagree
		}
		r.Latency.EndToEnd.P50Ns = ptr(int64(200e3 * math.Exp(log)))
		return *r.Pair <= pairs
	}).Dir
	if within {
		changeExperiment(t, dir, func(x *gate.Experiment) { x.Within = 0.02 })
	}
	return dir, pairs
}

func changeExperiment(t *testing.T, dir string, change func(*gate.Experiment)) {
	t.Helper()
	x, err := gate.ReadExperiment(dir)
	if err != nil {
		t.Fatal(err)
	}
	change(x)
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
}

// wantClaimed checks that the claims of head/base and base/head have the figures of want, and that no narrower interval verifies.
func wantClaimed(t *testing.T, dir string, want exportedRatio) {
	t.Helper()
	for arms, figures := range map[string][]float64{
		"head/base": {want.Ratio, want.Low, want.High},
		"base/head": {1 / want.Ratio, 1 / want.High, 1 / want.Low},
	} {
		c, err := claim.Parse([]byte(flatOutput(t, "claim", dir, "--arms", arms)))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(figures, append([]float64{*c.Ratio}, c.Interval...), cmpopts.EquateApprox(1e-8, 0)); diff != "" {
			t.Errorf("the claim of %s differs: %s", arms, diff)
		}
		c.Interval = []float64{*c.Ratio, *c.Ratio}
		text, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := claim.Parse(text); err == nil {
			t.Errorf("the claim of %s verifies with the interval %v", arms, c.Interval)
		}
	}
}

func TestRoundsOfARankingHaveOneInterval(t *testing.T) {
	racetest.Heavy(t)
	const draws = 24
	rng, seen := rand.New(rand.NewPCG(5, 6)), map[verdict.Outcome]bool{}
	for range draws {
		dir, pairs := drawnPairs(t, rng, false)
		changeExperiment(t, dir, func(x *gate.Experiment) { x.Kind = gate.KindRank })
		var ranking struct {
			Pairs []struct {
				First            string
				Finding          contrast.Finding
				Outcome          verdict.Outcome
				Ratio, Low, High float64
			}
		}
		if err := json.Unmarshal([]byte(flatOutput(t, "gate", dir, "--format", "json")), &ranking); err != nil {
			t.Fatal(err)
		}
		p := ranking.Pairs[0]
		seen[p.Outcome] = true
		apart, alike := p.Outcome == verdict.Fail, p.Outcome == verdict.Pass
		if apart && p.Low < 1.05-1e-3 || !apart && p.Low > 1.05+1e-3 || alike && max(p.High, 1/p.Low) > 1.1+1e-3 {
			t.Errorf("the interval contradicts the outcome: %+v", p)
		}
		for _, command := range []string{"gate", "report"} {
			wantInFlat(t, command, plainOutput(t, command, dir), fmt.Sprintf("%.2f [%.2f, %.2f]", p.Ratio, p.Low, p.High))
		}
		want := exportedRatio{Metric: runrecord.P50, Finding: p.Finding, Ratio: p.Ratio, Low: p.Low, High: p.High}
		rows, _ := agreedP50(t, strconv.Itoa(pairs), dir, "--by", "arm", "--against", p.First)
		got := rows[0]
		got.Key, got.Coverage, got.P = "", 0, 0
		if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-8, 0)); diff != "" {
			t.Errorf("the ranking and the comparison differ: %s", diff)
		}
		if p.First == "head" {
			want.Ratio, want.Low, want.High = 1/p.Ratio, 1/p.High, 1/p.Low
		}
		wantClaimed(t, dir, want)
	}
	if diff := cmp.Diff(map[verdict.Outcome]bool{verdict.Fail: true, verdict.Pass: true, verdict.Inconclusive: true}, seen); diff != "" {
		t.Errorf("the draws lack an outcome: %s", diff)
	}
}

// wantExplained checks that the explanation of a gate has that gate's p50, and no other.
func wantExplained(t *testing.T, dir string, gated contrast.Change, pairs int, finding contrast.Finding) {
	t.Helper()
	type effect struct {
		Metric runrecord.Metric
		N      int
		contrast.JSON
	}
	var x struct{ Cells []struct{ Effects []effect } }
	if err := json.Unmarshal([]byte(plainOutput(t, "explain", dir, "--format", "json")), &x); err != nil {
		t.Fatal(err)
	}
	want := effect{runrecord.P50, pairs, gated.JSON()}
	want.Finding = finding
	if diff := cmp.Diff(want, x.Cells[0].Effects[0]); diff != "" {
		t.Errorf("the gate and its explanation differ: %s", diff)
	}
	for _, format := range []string{"text", "md"} {
		text := strings.Join(strings.Fields(plainOutput(t, "explain", dir, "--format", format)), " ")
		stated := figures(`p50 (?:is )?(# % \w+(?: \[[^\]]*\])?)`).FindAllStringSubmatch(strings.ReplaceAll(text, `\`, ""), -1)
		if len(stated) != 1 || stated[0][1] != gated.String() {
			t.Errorf("want p50 once, as %s, in:\n%s", gated, text)
		}
	}
}

func TestPairsHaveOneInterval(t *testing.T) {
	racetest.Heavy(t)
	const draws = 24
	rng, seen := rand.New(rand.NewPCG(3, 4)), map[string]bool{}
	for draw := range draws {
		within := draw%4 == 3
		dir, pairs := drawnPairs(t, rng, within)
		var stdout, stderr strings.Builder
		run([]string{"gate", dir, "--format", "json"}, &stdout, &stderr)
		var v struct {
			Metrics []verdict.MetricResult
			Modes   []verdict.SlowModeResult
		}
		if err := json.Unmarshal([]byte(stdout.String()), &v); err != nil {
			t.Fatal(err, &stderr)
		}
		m, slow := v.Metrics[slices.IndexFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.Metric == runrecord.P50 })], v.Modes[0]
		want := exportedRatio{Metric: m.Metric, Finding: m.Finding(), Ratio: m.Ratio, Low: m.Low, High: m.High}
		change := want.asChange()
		seen[string(m.Finding())] = true

		if m.Outcome == verdict.Fail && want.Low < 1+m.FailMargin-1e-3 || m.Outcome == verdict.Pass && want.High > 1+m.PassMargin+1e-3 {
			t.Errorf("the interval contradicts the outcome %s: %s", m.Outcome, &m)
		}
		row := fmt.Sprintf("%s %s %d", change.Percent(), change.Interval(), pairs)
		for _, flags := range [][]string{{"-v"}, {"--format", "md"}} {
			text := plainOutput(t, append([]string{"gate", dir}, flags...)...)
			wantInFlat(t, "the verdict", text, row, fmt.Sprintf("base %d, head %d of %d trials", slow.Base, slow.Head, pairs))
			if within {
				wantInFlat(t, "the verdict", text, " is "+change.String())
			} else if m.Finding().Differs() {
				wantInFlat(t, "the verdict", text, " is "+change.Words())
			}
			for _, sentence := range figures(`p50 (?:of head )?is (# % \w+ \[[^\]]*\])`).FindAllStringSubmatch(text, -1) {
				if sentence[1] != change.String() {
					t.Errorf("the verdict has %q beside %s", sentence[0], change)
				}
			}
		}
		wantExplained(t, dir, change, pairs, want.Finding)
		wantInFlat(t, "the page", plainOutput(t, "report", dir), row)
		wantClaimed(t, dir, want)

		rows, _ := agreedP50(t, strconv.Itoa(pairs), dir, "--by", "arm")
		got := rows[0]
		got.Key, got.Coverage, got.P = "", 0, 0
		if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-8, 0)); diff != "" {
			t.Errorf("the gate and the comparison differ: %s", diff)
		}
		if slow.Base+slow.Head > 0 {
			seen["slow"] = true
			inTable, ofGate := csvColumn(t, "aggregate --cells - --session "+dir, "slow_trials"), []float64{float64(slow.Base), float64(slow.Head)}
			if diff := cmp.Diff(ofGate, inTable, cmpopts.SortSlices(func(a, b float64) bool { return a < b })); diff != "" {
				t.Errorf("the gate and the table count other slow trials: %s", diff)
			}
			wantInFlat(t, "the comparison", plainOutput(t, "compare", "-v", "--by", "arm", dir),
				fmt.Sprintf("%d of %d trials of base and %d of %d of head", slow.Base, pairs, slow.Head, pairs))
		}
	}
	if diff := cmp.Diff(map[string]bool{"better": true, "worse": true, "same": true, "unclear": true, "slow": true}, seen); diff != "" {
		t.Errorf("the draws lack a finding: %s", diff)
	}
}

func TestPairsBesideAProbeHaveOneInterval(t *testing.T) {
	const dir = "../results/reference/relay-4k"
	c, err := claim.Parse([]byte(flatOutput(t, "claim", dir)))
	if err != nil {
		t.Fatal(err)
	}
	wantInFlat(t, "the comparison", plainOutput(t, "compare", dir, "--by", "probe", "--against", "relay"), c.Change().Interval())
}
