package estimate_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/estimate"
	"felix/internal/judge/speed"
	_ "felix/internal/testkit/hermetic"
)

func TestIntervalAtPEndsAtEquality(t *testing.T) {
	low, high := []float64{98, 99, 100, 101, 105}, []float64{154, 158, 160, 161, 175}
	allowing := func(base, head []float64, a estimate.Allowance) estimate.Comparison {
		c := estimate.OfSessions(base, head, 0)
		c.Allowance = a
		return c
	}
	for name, c := range map[string]estimate.Comparison{
		"sessions":         estimate.OfSessions(low, []float64{104, 108, 110, 111, 115}, estimate.SessionSDOfTime),
		"slack":            allowing(low, high, estimate.Allowance{SessionSD: 0.1, Slack: 0.2}),
		"slower wake-ups":  allowing(low, high, estimate.Allowance{SessionSD: 0.1, Bias: 0.1, Machine: speed.Share{Most: 0.2}}),
		"a faster machine": allowing(high, low, estimate.Allowance{SessionSD: 0.1, Machine: speed.Share{Least: -0.3, Most: 0.1}}),
	} {
		c = c.AtRisk(c.P())
		if diff := cmp.Diff(0.0, min(math.Abs(c.Low-1), math.Abs(c.High-1)), cmpopts.EquateApprox(0, 1e-6)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// In every design, the p-value, the interval and the finding agree, and swapping the sides mirrors them.
func TestOneTestGivesTheFinding(t *testing.T) {
	rng, significant := rand.New(rand.NewPCG(1, 2)), 0
	const draws = 1500
	for i := range draws {
		design, n, shift, risk := estimate.Design(i%3), 6+rng.IntN(8), 0.2*rng.NormFloat64(), 0.04/float64(1+rng.IntN(20))
		var base, head, logs, negated []float64
		for range n {
			b, h := 0.1*rng.NormFloat64(), shift+0.1*rng.NormFloat64()
			if rng.IntN(10) == 0 {
				h -= 1.5
			}
			base, head, logs, negated = append(base, math.Exp(b)), append(head, math.Exp(h)), append(logs, h-b), append(negated, b-h)
		}
		c, back := estimate.OfPairs(design, logs), estimate.OfPairs(design, negated)
		if design == estimate.Sessions {
			c, back = estimate.OfSessions(base, head, estimate.SessionSDOfTime), estimate.OfSessions(head, base, estimate.SessionSDOfTime)
		}
		c, back = c.AtRisk(risk), back.Swapped().AtRisk(risk)
		if holdsOne := c.Low <= 1 && 1 <= c.High; c.Significant == holdsOne || c.Significant != (c.P() < risk) {
			t.Errorf("design %d at risk %v: %v is significant: %v, with p=%v", design, risk, c, c.Significant, c.P())
		}
		figures := func(c estimate.Comparison) []float64 { return []float64{c.Ratio, c.Low, c.High, c.P()} }
		if diff := cmp.Diff(figures(c), figures(back), cmpopts.EquateApprox(1e-9, 0)); diff != "" {
			t.Errorf("design %d, swapped: %s", design, diff)
		}
		if c.Significant {
			significant++
		}
	}
	if significant < draws/10 || significant > draws*9/10 {
		t.Errorf("%d of %d draws are significant, want both findings to be common", significant, draws)
	}
}
