package verdict

import (
	"fmt"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// AAResult is the result of an A/A run, which checks the regression gate itself. Base and head, normally the old and the
// new version, are the same build, so every failed gate is a false alarm.
type AAResult struct {
	Gates      []Verdict `json:"gates"`       // consecutive gates, each on separate pairs of trials
	Judged     int       `json:"judged"`      // number of gates whose outcome is not CannotJudge
	FalseFails int       `json:"false_fails"` // number of gates that failed
	Rate       Rate      `json:"rate"`        // FalseFails / Judged, with its exact 95 % confidence interval

	Floors     []MetricNoise `json:"floors"`      // one per cell and metric
	NoiseFloor NoiseFloor    `json:"noise_floor"` // for Spec.NoiseFloor: each SD of Floors, and the maximum per metric

	Outcome Outcome  `json:"outcome"` // fail if any gate failed, pass if all passed
	Reasons []string `json:"reasons"`
}

// MetricNoise describes how much a metric differs between two back-to-back trials (a pair) of the same build.
type MetricNoise struct {
	Cell   string           `json:"cell"` // name of the benchmark case
	Metric runrecord.Metric `json:"metric"`
	N      int              `json:"n"`     // number of pairs
	SD     Number           `json:"sd"`    // standard deviation of log(head/base)
	Ratio  Number           `json:"ratio"` // head/base, which would be 1 without noise; Low and High are its interval
	Low    Number           `json:"low"`
	High   Number           `json:"high"`
}

// AA measures the noise on this machine and how often the gate raises a false alarm. Base and head of every pair must be
// the same build.
//
// It splits the pairs into as many full-length gates as possible, and at least one. Leftover pairs still count towards the
// noise floor. AA ignores spec.NoiseFloor, because it measures a new floor, and spec.Waivers, because nothing got worse.
func AA(spec Spec, cells []Cell) AAResult {
	spec.NoiseFloor, spec.Waivers = nil, nil
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return AAResult{Outcome: CannotJudge, Reasons: v.Reasons}
	}
	r := AAResult{NoiseFloor: NoiseFloor{}}
	pairsPerGate := resolved.Looks[len(resolved.Looks)-1]
	pairs := completePairs(cells)
	for i := range max(1, pairs/pairsPerGate) {
		gateCells := cells
		if pairs > pairsPerGate {
			gateCells = slicePairs(cells, i*pairsPerGate, (i+1)*pairsPerGate)
		}
		r.Gates = append(r.Gates, Gate(spec, gateCells))
	}
	r.countOutcomes()
	r.measureNoise(&resolved, cells)
	return r
}

// slicePairs returns copies of the cells that hold only the complete pairs in the index range [from, to).
func slicePairs(cells []Cell, from, to int) []Cell {
	var out []Cell
	for i := range cells {
		c := cells[i]
		all := c.complete()
		c.Pairs = nil
		for k := from; k < min(to, len(all)); k++ {
			c.Pairs = append(c.Pairs, *all[k])
		}
		out = append(out, c)
	}
	return out
}

// countOutcomes tallies the outcomes of the gates and derives the overall outcome.
func (r *AAResult) countOutcomes() {
	passed := 0
	for i := range r.Gates {
		g := &r.Gates[i]
		if g.Outcome != CannotJudge {
			r.Judged++
		}
		switch g.Outcome {
		case Fail:
			r.FalseFails++
		case Pass:
			passed++
		default:
			r.Reasons = append(r.Reasons, g.Reasons...)
		}
	}
	r.Rate = rateOf(r.FalseFails, r.Judged)
	switch {
	case r.Judged == 0:
		r.Outcome = CannotJudge
	case r.FalseFails > 0:
		r.Outcome = Fail
		r.Reasons = append(r.Reasons, fmt.Sprintf("%d of %d gates failed although base and head are the same build",
			r.FalseFails, r.Judged))
	case passed == len(r.Gates):
		r.Outcome = Pass
	case r.Judged < len(r.Gates): // no gate failed, but one that could not be judged might have
		r.Outcome = CannotJudge
	default:
		r.Outcome = Inconclusive
	}
}

// measureNoise fills r.Floors and r.NoiseFloor from all pairs.
func (r *AAResult) measureNoise(s *Spec, cells []Cell) {
	for i := range cells {
		e := s.examine(&cells[i], allPairs)
		for _, m := range e.gated {
			values := valuesOf(&e, m)
			sd := stat.StandardDeviation(values.changes)
			noise := MetricNoise{Cell: values.cell, Metric: m, N: len(values.changes), SD: Number(sd)}
			noise.Ratio, noise.Low, noise.High, _ = values.ratio()
			r.Floors = append(r.Floors, noise)
			if sd >= 0 { // sd is NaN with fewer than two pairs
				r.NoiseFloor[CellMetric(values.cell, m)] = sd
				r.NoiseFloor[string(m)] = max(sd, r.NoiseFloor[string(m)])
			}
		}
	}
}
