package verdict_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

func TestGainGetsMorePairs(t *testing.T) {
	const rate, otherRate = 2, 3 // of builtInCases
	type outcome struct {
		Followed []int // the cases that get more pairs than they do without a gain
		Proved   bool
		Unproved bool
	}
	for _, tt := range []struct {
		name  string
		gains map[int]float64
		noise []float64 // of the pairs of those cases in turn, as logarithms
		each  time.Duration
		want  outcome
	}{
		{"none", nil, nil, 2 * time.Second, outcome{}},
		{"below 5 %", map[int]float64{rate: 0.03}, []float64{0.04, -0.04}, 2 * time.Second, outcome{}},
		{"that six pairs leave open", map[int]float64{rate: 0.08}, []float64{0.05, -0.05, 0}, 2 * time.Second, outcome{[]int{rate}, true, false}},
		{"in two loads", map[int]float64{rate: 0.06, otherRate: 0.09}, []float64{0.05, -0.05, 0}, 2 * time.Second, outcome{[]int{otherRate}, true, false}},
		{"too noisy for the time", map[int]float64{rate: 0.07}, []float64{0.1, -0.1}, 5 * time.Second, outcome{[]int{rate}, false, true}},
		{"whose pair takes too long", map[int]float64{rate: 0.07}, []float64{0.1, -0.1}, time.Minute, outcome{nil, false, true}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := quiet(ratios{})
			for k, gain := range tt.gains {
				for i, p := range g.Cases[k].Pairs {
					pairtest.Set(p.Head, -math.Log1p(gain)+tt.noise[i%len(tt.noise)], 0)
					p.Base.DurationNs, p.Head.DurationNs = int64(tt.each/2), int64(tt.each/2)
				}
			}
			v := replayed(builtInSpec(t), g.Cases)
			got := outcome{Proved: claimsGain(&v), Unproved: v.UnprovedGain != nil}
			var extra time.Duration
			for k, d := range v.Dropped {
				if more := d.Pairs - firstPass(t, g.Cases, k); more > 0 {
					got.Followed, extra = append(got.Followed, k), extra+time.Duration(more)*tt.each
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" || v.Outcome != verdict.Pass || extra > verdict.GainTime {
				t.Errorf("%v after %v more (-want +got):\n%s", v.Outcome, extra, diff)
			}
		})
	}
}

// firstPass returns the fewest pairs of case k with which a gate passes that has all pairs of the other cases.
func firstPass(t *testing.T, cases []pairing.PairedCase, k int) (pairs int) {
	some := slices.Clone(cases)
	for pairs = stat.FewestPairs; pairs < verdict.DefaultMaxPairs; pairs++ {
		if some[k].Pairs = cases[k].Pairs[:1+pairs]; verdict.Gate(builtInSpec(t), some).Outcome == verdict.Pass {
			break
		}
	}
	return pairs
}

func claimsGain(v *verdict.Verdict) bool {
	return slices.ContainsFunc(v.Figures(), func(m verdict.MetricResult) bool { return m.IsJudged() && m.Finding() == contrast.Better })
}

// TestResampledGains prints the figures of docs/how-it-works/testing-the-gate.md.
func TestResampledGains(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const gates, saturated = 200, 2
	for _, system := range []string{"felix", "nats"} {
		for _, tt := range []struct {
			name        string
			gain        float64
			least, most int // gates whose first line tells of a gain
		}{
			{"unchanged", 0, 0, gates / 20},
			{"12 % more rate", 0.12, gates * 19 / 20, gates},
		} {
			t.Run(system+"/"+tt.name, func(t *testing.T) {
				t.Parallel()
				var proved, unproved, followed int
				counting := func(spec verdict.Spec, cases []pairing.PairedCase) verdict.Verdict {
					v := replayed(spec, cases)
					switch {
					case claimsGain(&v):
						proved++
					case v.UnprovedGain != nil:
						unproved++
					}
					if passesSooner(spec, cases, &v) {
						followed++
					}
					return v
				}
				resampledGates(t, readRealCases(t, system), func(k int, m *verdict.MetricResult) float64 {
					if k == saturated && m.Metric == runrecord.DeliveredBytesPerSec {
						return 1/(1+tt.gain) - 1
					}
					return 0
				}, gates, counting)
				t.Logf("%s: %d prove a gain, %d say that it looks better, %d have pairs beyond a pass", t.Name(), proved, unproved, followed)
				if n := proved + unproved; n < tt.least || n > tt.most || tt.gain == 0 && 2*followed >= gates {
					t.Errorf("want %d to %d to tell of a gain, and most equal gates to end with their pass", tt.least, tt.most)
				}
			})
		}
	}
}

// passesSooner reports whether the gate would also have passed without the last pair of some case.
func passesSooner(spec verdict.Spec, cases []pairing.PairedCase, v *verdict.Verdict) bool {
	taken := slices.Clone(cases)
	for k, d := range v.Dropped {
		taken[k].Pairs = cases[k].Pairs[:1+d.Pairs]
	}
	for k := range taken {
		fewer := slices.Clone(taken)
		fewer[k].Pairs = taken[k].Pairs[:len(taken[k].Pairs)-1]
		if verdict.Gate(spec, fewer).Outcome == verdict.Pass {
			return true
		}
	}
	return false
}
