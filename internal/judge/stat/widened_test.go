package stat_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/stat"
)

func TestMedianOfTrials(t *testing.T) {
	for _, tt := range []struct {
		name   string
		values []float64
		want   stat.Interval
	}{
		{"four have their range", []float64{100, 120, 150, 200}, stat.Interval{Low: 100, High: 200, Coverage: 0.875}},
		{"five", []float64{100, 120, 130, 150, 200}, stat.Interval{Low: 94.263, High: 205.737, Coverage: 0.95}},
		{"six need no more than ranks", []float64{100, 110, 120, 130, 150, 200}, stat.Interval{Low: 100, High: 200, Coverage: 0.969}},
		{"all equal", []float64{7, 7, 7, 7, 7}, stat.Interval{Low: 7, High: 7, Coverage: 0.95}},
		{"a wild one", []float64{1, 1, 1, 1, 101}, stat.Interval{Low: 0.5, High: 106.737, Coverage: 0.95}},
		{"zeros", []float64{0, 0, 0, 0, 100}, stat.Interval{Low: 0, High: 105.737, Coverage: 0.95}},
		{"both signs", []float64{-50, 0, 0, 0, 50}, stat.Interval{Low: -55.737, High: 55.737, Coverage: 0.95}},
	} {
		_, got := stat.MedianOfTrials(tt.values)
		if diff := cmp.Diff(tt.want, got, cmpopts.EquateApprox(0, 0.001)); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}

func TestErrorRatesOfFiveTrials(t *testing.T) {
	const sessions, byChance = 20_000, 0.003
	rng := rand.New(rand.NewPCG(1, 2))
	twoModes := func(slowShare float64) func() float64 {
		return func() float64 { return 100 + rng.Float64() + 50*math.Floor(rng.Float64()+slowShare) }
	}
	for _, tt := range []struct {
		name             string
		trial            func() float64
		median, mostMiss float64
	}{
		{"normal", func() float64 { return 100 + 5*rng.NormFloat64() }, 100, 0.05},
		{"uniform", func() float64 { return 90 + 20*rng.Float64() }, 100, 0.05},
		{"skewed", func() float64 { return 100 * math.Exp(0.5*rng.NormFloat64()) }, 100, 0.05},
		{"a slow mode", twoModes(0.2), 100.625, 0.05},
		{"two equal modes, the worst there is", twoModes(0.5), 125, 0.0625},
	} {
		var missed, different float64
		for range sessions {
			var values, changes [stat.FewestTrials]float64
			for i := range values {
				values[i], changes[i] = tt.trial(), math.Log(tt.trial()/tt.trial())
			}
			if _, iv := stat.MedianOfTrials(values[:]); tt.median < iv.Low || tt.median > iv.High {
				missed += 1.0 / sessions
			}
			iv, significant := stat.WidenedRange(changes[:], stat.Confidence), stat.CentreP(changes[:]) <= 0.05
			if significant != (iv.Low > 0 || iv.High < 0) {
				t.Fatalf("%v: the test contradicts the interval %v", changes, iv)
			}
			if significant {
				different += 1.0 / sessions
			}
		}
		t.Logf("%s: %.1f %% of the intervals miss, and %.1f %% of equal levels differ", tt.name, 100*missed, 100*different)
		if missed > tt.mostMiss+byChance || different > 0.05 {
			t.Errorf("%s: want at most %v %% and 5 %%", tt.name, 100*tt.mostMiss)
		}
	}
}
