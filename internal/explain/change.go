package explain

import (
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
)

// Finding says whether a quantity differs between base and head.
type Finding string

const (
	Moved   Finding = "moved"   // it certainly differs between the two sides
	Same    Finding = "same"    // it certainly differs by less than 5 %, or by too little to matter
	Unclear Finding = "unclear" // there are too few trials to say
)

// Number is a figure that may be unknown. In JSON, unknown figures are null.
type Number = verdict.Number

// Change compares one quantity of the two sides, base and head. Unknown figures are NaN.
type Change struct {
	Name string `json:"name"`
	At   string `json:"at"` // what it describes: a process, a stage, a connection; "" for the whole
	Unit string `json:"unit"`
	N    int    `json:"n"`    // number of pairs; if the trials are unpaired, those of the side that has fewer
	Base Number `json:"base"` // median
	Head Number `json:"head"`

	Delta     Number `json:"delta"` // head - base, estimated by Hodges and Lehmann, with its 95 % interval
	DeltaLow  Number `json:"delta_low"`
	DeltaHigh Number `json:"delta_high"`
	Ratio     Number `json:"ratio"` // head / base, likewise; unknown if a value is 0
	RatioLow  Number `json:"ratio_low"`
	RatioHigh Number `json:"ratio_high"`

	P       Number  `json:"p"` // two-sided p-value of any difference, corrected for all quantities that were tested together
	Finding Finding `json:"finding"`

	quantity quantity
	same     bool // the finding will be Same
	// clear is the difference in units of its own uncertainty. It ranks the changes: a quantity that the cause
	// changes directly varies less between trials than its side effects do.
	clear float64
}

// compare compares the values of a quantity. The caller must then call setFindings for all quantities together.
func compare(q quantity, s *sample) Change {
	unknown := Number(math.NaN())
	c := Change{
		Name: q.name, At: q.at, Unit: q.unit, N: s.n(), Base: Number(stat.Median(s.base)), Head: Number(stat.Median(s.head)),
		Ratio: unknown, RatioLow: unknown, RatioHigh: unknown, Finding: Unclear, quantity: q,
	}
	delta, iv := s.shift()
	c.Delta, c.DeltaLow, c.DeltaHigh = Number(delta), Number(iv.Low), Number(iv.High)
	if !s.positive() {
		// Without a ratio, the difference counts in units of the smallest one that matters.
		least := max(q.least, sameWithin*math.Abs(float64(c.Base)))
		c.P = Number(s.test(0).TwoSided)
		c.same = s.same(least)
		c.clear = clearness(delta/least, stat.Interval{Low: iv.Low / least, High: iv.High / least})
		return c
	}
	logs := s.logs()
	logRatio, logInterval := logs.shift()
	c.Ratio, c.RatioLow, c.RatioHigh = Number(math.Exp(logRatio)), Number(math.Exp(logInterval.Low)), Number(math.Exp(logInterval.High))
	c.P = Number(logs.test(0).TwoSided)
	c.same = logs.same(math.Log1p(sameWithin)) || q.least > 0 && s.same(q.least)
	c.clear = clearness(logRatio, logInterval)
	return c
}

// clearness returns an estimate divided by half the width of its interval. A count can be the same in every trial, and its
// interval has no width. To avoid a division by zero, the divisor is at least 0.0001.
func clearness(estimate float64, iv stat.Interval) float64 {
	if x := math.Abs(estimate) / max((iv.High-iv.Low)/2, 1e-4); optional.Finite(x) {
		return x
	}
	return 0
}

// setFindings corrects the p-values for all changes together, and sets the findings. alpha is the chance that any finding
// Moved is false.
func setFindings(all []Change, alpha float64) {
	raw := make([]float64, len(all))
	for i := range all {
		raw[i] = float64(all[i].P)
	}
	for i, p := range stat.Holm(raw) {
		c := &all[i]
		c.P = Number(p)
		switch {
		case c.same: // even if a small difference is certain
			c.Finding = Same
		case p <= alpha:
			c.Finding = Moved
		}
	}
}

// worse reports whether the change goes in the direction that costs time.
func (c *Change) worse() bool { return float64(c.quantity.costs)*float64(c.Delta) > 0 }

// quantities compares the counters of the records, such as CPU times and packets, in the order in which they first appear.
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
