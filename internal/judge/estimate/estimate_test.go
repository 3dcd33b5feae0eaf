package estimate_test

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/estimate"
	"felix/internal/judge/speed"
	_ "felix/internal/testkit/hermetic"
)

func TestIntervalAtPEndsAtEquality(t *testing.T) {
	for name, e := range map[string]estimate.Log{
		"sessions":         estimate.OfSessions([]float64{98, 99, 100, 101, 105}, []float64{104, 108, 110, 111, 115}, estimate.LeastLuck),
		"slack":            {Centre: 0.5, Variance: 0.01, Freedom: 4, Slack: 0.2},
		"a faster machine": {Centre: -0.5, Variance: 0.01, Freedom: 8, Machine: speed.Share{Least: -0.3, Most: 0.1}},
	} {
		iv := e.Interval(e.P())
		if diff := cmp.Diff(0.0, min(math.Abs(iv.Low-1), math.Abs(iv.High-1)), cmpopts.EquateApprox(0, 1e-6)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
