package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// AAResult is the result of an A/A run, which checks the regression gate itself. Base and head are
// the same build, so every failed gate is a false alarm.
type AAResult struct {
	Gates      []Verdict `json:"gates"`       // consecutive gates, each on separate pairs of trials
	Judged     int       `json:"judged"`      // number of gates whose outcome is not CannotJudge
	FalseFails int       `json:"false_fails"` // number of gates that failed
	Rate       Rate      `json:"rate"`        // FalseFails / Judged, with its exact 95 % confidence interval

	// Floors holds the measured noise, one entry per cell and metric.
	Floors []MetricNoise `json:"floors"`
	// NoiseFloor holds the same noise in the form that Spec.NoiseFloor takes: the SD of each entry, and
	// for each metric its largest SD.
	NoiseFloor NoiseFloor `json:"noise_floor"`

	Outcome Outcome  `json:"outcome"` // fail if any gate failed, pass if all passed
	Reasons []string `json:"reasons"`
	Faults  Faults   `json:"faults,omitempty"` // of all pairs, also those of no gate
}

// ExitCode returns the process exit code for r.Outcome. The policy p cannot pass a build with a fault, on whichever side.
func (r *AAResult) ExitCode(p OnInconclusive) int {
	if len(r.Faults) > 0 && p == PassInconclusive {
		p = Neutral
	}
	return p.ExitCode(r.Outcome, nil)
}

// addFaults keeps a build with a fault from passing. Base is that build too, so nothing is mended.
func (r *AAResult) addFaults(faults Faults) {
	var first []string
	for _, f := range faults {
		first = append(first, f.String())
	}
	r.Reasons = append(first, slices.DeleteFunc(r.Reasons, func(reason string) bool { return slices.Contains(first, reason) })...)
	if r.Faults = faults; len(faults) > 0 && r.Outcome == Pass {
		r.Outcome = Inconclusive
	}
}

// MetricNoise describes how much a metric differs within a pair: two back-to-back trials of one build.
type MetricNoise struct {
	Cell   string           `json:"cell"` // name of the benchmark case
	Metric runrecord.Metric `json:"metric"`
	N      int              `json:"n"`     // number of pairs
	SD     Number           `json:"sd"`    // standard deviation of log(head/base)
	Ratio  Number           `json:"ratio"` // head/base, which would be 1 without noise
	Low    Number           `json:"low"`   // Low and High bound the confidence interval of Ratio
	High   Number           `json:"high"`

	Slot *SlotEffect `json:"slot,omitempty"` // nil with fewer than two pairs whose order is known
}

// SlotEffect compares the trial that came second in its pair with the one that came first, whichever arms they were.
type SlotEffect struct {
	N     int    `json:"n"`     // number of pairs
	Ratio Number `json:"ratio"` // second/first, which is 1 if the order does not matter
	Low   Number `json:"low"`   // Low and High bound the confidence interval of Ratio
	High  Number `json:"high"`
}

// slotEffect estimates the effect of the order on a metric. Trials that take turns are recorded in the order of their turns.
func slotEffect(e *examinedCell, m runrecord.Metric) *SlotEffect {
	var values pairedValues
	for _, p := range e.validPairs {
		first, second := p.Base, p.Head
		if first.Order == nil || second.Order == nil {
			continue
		}
		if *second.Order < *first.Order {
			first, second = second, first
		}
		values.AddPositive(m.Judged(first), m.Judged(second))
	}
	values.setChanges(false)
	if len(values.changes) < 2 {
		return nil
	}
	effect := &SlotEffect{N: len(values.changes)}
	effect.Ratio, effect.Low, effect.High, _ = values.ratio()
	return effect
}

// AA measures the noise on this machine and how often the gate raises a false alarm. Base and head of
// every pair must be the same build.
//
// It splits the pairs into as many full-length gates as possible, and at least one. For example, if
// the last look needs 30 pairs, 70 pairs make two gates. The other 10 still count towards the noise.
func AA(spec Spec, cells []Cell) AAResult {
	spec.NoiseFloor = nil // AA measures a new floor
	spec.Waivers = nil    // nothing got worse
	spec.Limits = nil     // a broken limit is no false alarm
	spec.Overtime = false // each gate has its pairs
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return AAResult{Outcome: CannotJudge, Reasons: v.Reasons}
	}
	r := AAResult{NoiseFloor: NoiseFloor{}}
	pairsPerGate := resolved.Looks[len(resolved.Looks)-1]
	for _, gateCells := range splitIntoGates(cells, pairsPerGate) {
		r.Gates = append(r.Gates, Gate(spec, gateCells))
	}
	r.countOutcomes()
	r.addFaults(findFaults(&resolved, cells, r.Outcome))
	r.measureNoise(&resolved, cells)
	return r
}

// splitIntoGates returns the cells for each gate. If there are no more pairs than one gate needs, that
// gate gets the cells unchanged.
func splitIntoGates(cells []Cell, pairsPerGate int) [][]Cell {
	pairs := completePairs(cells)
	if pairs <= pairsPerGate {
		return [][]Cell{cells}
	}
	var gates [][]Cell
	for from := 0; from+pairsPerGate <= pairs; from += pairsPerGate {
		gates = append(gates, slicePairs(cells, from, from+pairsPerGate))
	}
	return gates
}

// slicePairs returns copies of the cells that hold only the complete pairs in the index range [from, to).
func slicePairs(cells []Cell, from, to int) []Cell {
	var sliced []Cell
	for _, cell := range cells {
		complete := cell.complete()
		cell.Pairs = nil
		for i := from; i < min(to, len(complete)); i++ {
			cell.Pairs = append(cell.Pairs, *complete[i])
		}
		sliced = append(sliced, cell)
	}
	return sliced
}

// countOutcomes tallies the outcomes of the gates and derives the overall outcome.
func (r *AAResult) countOutcomes() {
	var passed, unjudged int
	for i := range r.Gates {
		gate := &r.Gates[i]
		switch gate.Outcome {
		case Pass:
			passed++
		case Fail:
			r.FalseFails++
		case CannotJudge:
			unjudged++
			r.Reasons = append(r.Reasons, gate.Reasons...)
		default: // inconclusive
			r.Reasons = append(r.Reasons, gate.Reasons...)
		}
	}
	r.Judged = len(r.Gates) - unjudged
	r.Rate = rateOf(r.FalseFails, r.Judged)

	switch {
	case r.FalseFails > 0:
		r.Outcome = Fail
		r.Reasons = append(r.Reasons, fmt.Sprintf(
			"%d of %d gates failed although base and head are the same build", r.FalseFails, r.Judged))
	case unjudged > 0: // no gate failed, but one that could not be judged might have
		r.Outcome = CannotJudge
	case passed == len(r.Gates):
		r.Outcome = Pass
	default:
		r.Outcome = Inconclusive
	}
}

// measureNoise fills r.Floors and r.NoiseFloor from all pairs.
func (r *AAResult) measureNoise(s *Spec, cells []Cell) {
	for i := range cells {
		examined := s.examine(&cells[i], allPairs)
		for _, metric := range examined.gated {
			values := valuesOf(&examined, metric)
			sd := stat.StandardDeviation(values.changes)
			ratio, low, high, _ := values.ratio()
			r.Floors = append(r.Floors, MetricNoise{
				Cell:   values.cell,
				Metric: metric,
				N:      len(values.changes),
				SD:     Number(sd),
				Ratio:  ratio,
				Low:    low,
				High:   high,
				Slot:   slotEffect(&examined, metric),
			})
			if math.IsNaN(sd) { // fewer than two pairs
				continue
			}
			r.NoiseFloor[CellMetric(values.cell, metric)] = sd
			r.NoiseFloor[string(metric)] = max(sd, r.NoiseFloor[string(metric)])
		}
	}
}

// NoiseFloor records how much each metric varies on this machine without any code change. Values are
// standard deviations of log(head/base) in an A/A run, where base and head are the same code.
//
// A key is either a CellMetric name, for one cell, or a bare metric name, which applies to all
// other cells.
type NoiseFloor map[string]float64

// CellMetric returns the name of a metric in a cell, for messages and as a key.
func CellMetric(cell string, m runrecord.Metric) string { return cell + ": " + string(m) }

// At returns the noise floor of a metric in a cell, or 0 if it is unknown.
func (f NoiseFloor) At(cell string, m runrecord.Metric) float64 {
	if sd, ok := f[CellMetric(cell, m)]; ok {
		return sd
	}
	return f[string(m)]
}

func (f NoiseFloor) check() error {
	for key, sd := range f {
		if sd < 0 || math.IsNaN(sd) || math.IsInf(sd, 0) {
			return fmt.Errorf("noise floor of %s: %v: want a standard deviation, 0 or more", key, sd)
		}
	}
	return nil
}
