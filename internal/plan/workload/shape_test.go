package workload_test

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/plan/workload"
)

func TestEveryShapeAnswersTheSameQuestions(t *testing.T) {
	const s = time.Second
	type answers struct{ Lowest, Peak, CycleSeconds, RateAt2s, From1sTo3s, DueOf100 float64 }
	for name, tt := range map[string]struct {
		c    workload.Case
		want answers
	}{
		"even":            {withRate(t, "100"), answers{100, 100, 0, 100, 200, 1}},
		"ramp":            {withRate(t, "100", "--ramp", "1s"), answers{100, 100, 0, 400, 600 / math.Ln2, math.Log2(1 + math.Ln2)}},
		"steps":           {withRate(t, "0:2s,400:1s"), answers{0, 400, 3, 400, 400, 2.25}},
		"halved steps":    {withRate(t, "0:2s,400:1s").Scaled(0.5), answers{0, 200, 3, 200, 200, 2.5}},
		"steps made even": {withRate(t, "0:2s,400:1s").AtEvenRate(50), answers{50, 50, 0, 50, 100, 2}},
	} {
		c := tt.c
		got := answers{c.LowestRate(), c.PeakRate(), c.Shape().Cycle().Seconds(), c.RateAt(2 * s), c.OfferedBetween(s, 3*s), c.Due(100).Seconds()}
		if d := cmp.Diff(tt.want, got, cmpopts.EquateApprox(1e-6, 0)); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}
