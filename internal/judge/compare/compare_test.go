package compare_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/compare"
	"felix/internal/judge/speed"
	_ "felix/internal/testkit/hermetic"
)

func TestIntervalAtPEndsAtEquality(t *testing.T) {
	low, high := []float64{98, 99, 100, 101, 105}, []float64{154, 158, 160, 161, 175}
	allowing := func(base, head []float64, a compare.Allowance) compare.Sample {
		c := compare.OfSessions(base, head, 0)
		c.Allowance = a
		return c
	}
	for name, s := range map[string]compare.Sample{
		"sessions":         compare.OfSessions(low, []float64{104, 108, 110, 111, 115}, compare.SessionSDOfTime),
		"slack":            allowing(low, high, compare.Allowance{SessionSD: 0.1, Slack: 0.2}),
		"slower wake-ups":  allowing(low, high, compare.Allowance{SessionSD: 0.1, Bias: 0.1, Machine: speed.Share{Most: 0.2}}),
		"a faster machine": allowing(high, low, compare.Allowance{SessionSD: 0.1, Machine: speed.Share{Least: -0.3, Most: 0.1}}),
	} {
		c := s.At(compare.Level{Risk: s.ByItself().PValue})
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
		design, n, shift, risk := compare.Design(i%3), 6+rng.IntN(8), 0.2*rng.NormFloat64(), 0.04/float64(1+rng.IntN(20))
		var base, head, logs, negated []float64
		for range n {
			b, h := 0.1*rng.NormFloat64(), shift+0.1*rng.NormFloat64()
			if rng.IntN(10) == 0 {
				h -= 1.5
			}
			base, head, logs, negated = append(base, math.Exp(b)), append(head, math.Exp(h)), append(logs, h-b), append(negated, b-h)
		}
		there, reversed := compare.OfPairs(design, logs), compare.OfPairs(design, negated)
		if design == compare.Sessions {
			there, reversed = compare.OfSessions(base, head, compare.SessionSDOfTime), compare.OfSessions(head, base, compare.SessionSDOfTime)
		}
		c, back := there.At(compare.Level{Risk: risk}), reversed.At(compare.Level{Risk: risk}).Swapped()
		if holdsOne := c.Low <= 1 && 1 <= c.High; c.Significant == holdsOne || c.Significant != (c.PValue < risk) {
			t.Errorf("design %d at risk %v: %v is significant: %v, with p=%v", design, risk, c, c.Significant, c.PValue)
		}
		figures := func(c compare.Cell) []float64 { return []float64{c.Ratio, c.Low, c.High, c.PValue} }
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
