package explain

import (
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
)

// Finding says whether a quantity differs between the two sides of a benchmark comparison, base and head.
type Finding string

const (
	Moved   Finding = "moved"   // the difference is statistically significant
	Same    Finding = "same"    // the difference is significantly below 5 %, or too small to matter
	Unclear Finding = "unclear" // there are too few trials to say
)

// Number is a float64 that may be unknown. Unknown values are NaN, and null in JSON.
type Number = verdict.Number

// Change compares one measured quantity, such as the CPU time of the broker, between base and head.
type Change struct {
	Name string `json:"name"`
	At   string `json:"at"` // the process, stage or connection measured; "" for an overall result
	Unit string `json:"unit"`
	N    int    `json:"n"`    // number of pairs of trials, or the size of the smaller side if unpaired
	Base Number `json:"base"` // median of base
	Head Number `json:"head"` // median of head

	Delta     Number `json:"delta"` // Hodges-Lehmann estimate of head - base, with its 95 % confidence interval
	DeltaLow  Number `json:"delta_low"`
	DeltaHigh Number `json:"delta_high"`
	Ratio     Number `json:"ratio"` // estimate of head / base, with its interval; NaN unless all values are positive
	RatioLow  Number `json:"ratio_low"`
	RatioHigh Number `json:"ratio_high"`

	P       Number  `json:"p"` // two-sided p-value of any difference, corrected for all quantities that were tested together
	Finding Finding `json:"finding"`

	quantity quantity
	same     bool // whether the sides passed the equivalence test; setFindings then reports Same
	// signalToNoise is the difference divided by its uncertainty. It ranks the changes: a quantity that the cause affects
	// directly varies less between trials than the side effects do.
	signalToNoise float64
}

// compare estimates and tests the change of q. The caller must then pass the changes of all quantities to setFindings.
func compare(q quantity, s *sample) Change {
	unknown := Number(math.NaN())
	c := Change{
		Name: q.name, At: q.at, Unit: q.unit, N: s.n(), Base: Number(stat.Median(s.base)), Head: Number(stat.Median(s.head)),
		Ratio: unknown, RatioLow: unknown, RatioHigh: unknown, Finding: Unclear, quantity: q,
	}
	delta, iv := s.shift()
	c.Delta, c.DeltaLow, c.DeltaHigh = Number(delta), Number(iv.Low), Number(iv.High)
	if !s.positive() {
		// There is no ratio, so measure the difference in units of the smallest difference that matters.
		minDelta := max(q.minDelta, sameWithin*math.Abs(float64(c.Base)))
		c.P = Number(s.test(0).TwoSided)
		c.same = s.equivalent(minDelta)
		c.signalToNoise = signalToNoise(delta/minDelta, stat.Interval{Low: iv.Low / minDelta, High: iv.High / minDelta})
		return c
	}
	logs := s.logs()
	logRatio, logInterval := logs.shift()
	c.Ratio = Number(math.Exp(logRatio))
	c.RatioLow, c.RatioHigh = Number(math.Exp(logInterval.Low)), Number(math.Exp(logInterval.High))
	c.P = Number(logs.test(0).TwoSided)
	c.same = logs.equivalent(math.Log1p(sameWithin))
	if !c.same && q.minDelta > 0 { // a large relative change can still be negligible in absolute terms
		c.same = s.equivalent(q.minDelta)
	}
	c.signalToNoise = signalToNoise(logRatio, logInterval)
	return c
}

// signalToNoise returns |estimate| divided by the half-width of its confidence interval, or 0 if either is unknown.
func signalToNoise(estimate float64, iv stat.Interval) float64 {
	const minHalfWidth = 1e-4 // a count that is equal in every trial has an interval of width 0
	halfWidth := max((iv.High-iv.Low)/2, minHalfWidth)
	if x := math.Abs(estimate) / halfWidth; optional.Finite(x) {
		return x
	}
	return 0
}

// setFindings corrects the p-values of the changes for multiple comparisons and sets each Finding. alpha limits the
// probability that any change is wrongly reported as Moved.
func setFindings(all []Change, alpha float64) {
	raw := make([]float64, len(all))
	for i := range all {
		raw[i] = float64(all[i].P)
	}
	for i, p := range stat.Holm(raw) {
		c := &all[i]
		c.P = Number(p)
		switch {
		case c.same: // even if the small difference is statistically significant
			c.Finding = Same
		case p <= alpha:
			c.Finding = Moved
		}
	}
}

// worse reports whether the change goes in the direction that slows the system down.
func (c *Change) worse() bool { return float64(c.quantity.slower)*float64(c.Delta) > 0 }

// quantities compares every counter in the records, such as CPU times and packet counts, in order of first appearance.
func (t *Trials) quantities() []Change {
	values := map[quantity]map[*runrecord.Record]float64{}
	var order []quantity
	for _, r := range slices.Concat(t.Base, t.Head) {
		for _, x := range readings(r) {
			if values[x.quantity] == nil {
				values[x.quantity] = map[*runrecord.Record]float64{}
				order = append(order, x.quantity)
			}
			values[x.quantity][r] = x.value
		}
	}
	var out []Change
	for _, q := range order {
		s := t.values(func(r *runrecord.Record) float64 {
			if v, has := values[q][r]; has {
				return v
			}
			return math.NaN()
		})
		if s.n() > 0 {
			out = append(out, compare(q, s))
		}
	}
	return out
}
