package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
)

// pairedValues is the input to the regression test: the values of one metric in one benchmark case,
// or cell. A pair is one trial of base, the old version, and one trial of head, the new version. Only
// pairs in which both trials have the metric are included.
//
// The test works on changes, logarithms of ratios in which positive always means worse. A latency
// that doubles and a rate that halves are both a change of log(2).
type pairedValues struct {
	cell   string
	metric runrecord.Metric
	sign   float64 // signLowerIsBetter or signHigherIsBetter

	// One element per pair.
	base, head []float64
	changes    []float64 // sign * log(head/base)

	// The numbers of pairs in which base or head lacks the metric.
	missingInBase int
	missingInHead int
}

// The factors that turn log(head/base) into a change.
const (
	signLowerIsBetter  = 1
	signHigherIsBetter = -1
)

// valuesOf reads a metric from the valid pairs of a cell.
func valuesOf(e *examinedCell, m runrecord.Metric) pairedValues {
	values := pairedValues{cell: e.cell.Name, metric: m, sign: signLowerIsBetter}
	if m.HigherIsBetter() {
		values.sign = signHigherIsBetter
	}
	for _, p := range e.validPairs {
		base, head := m.Value(p.Base), m.Value(p.Head)
		if !positive(base) {
			values.missingInBase++
		}
		if !positive(head) {
			values.missingInHead++
		}
		if positive(base) && positive(head) {
			values.add(base, head)
		}
	}
	return values
}

// positive reports whether v is positive and finite, and so usable in a ratio. It is false for NaN, which marks a missing
// value.
func positive(v float64) bool { return v > 0 && !math.IsInf(v, 0) }

func (pv *pairedValues) add(base, head float64) {
	pv.base = append(pv.base, base)
	pv.head = append(pv.head, head)
	// Subtracting logarithms avoids the quotient, which can overflow.
	pv.changes = append(pv.changes, pv.sign*(math.Log(head)-math.Log(base)))
}

// gatedValues collects the values of every judged metric in every cell. A metric that cannot be
// judged is reported in errs, or only in notes if s.AllowMissing names it.
func (s *Spec) gatedValues(cells []examinedCell) (all []pairedValues, notes, errs []string) {
	for i := range cells {
		e := &cells[i]
		for _, m := range e.gated {
			values := valuesOf(e, m)
			name := CellMetric(values.cell, m)
			problem := s.whyNotJudgeable(&values, len(e.validPairs))
			switch {
			case problem == "":
				all = append(all, values)
			case s.mayBeMissing(values.cell, m):
				note := fmt.Sprintf("not judged: %s: %s (allowed by allow_missing)", name, problem)
				notes = append(notes, note)
			default:
				errs = append(errs, fmt.Sprintf("%s: %s", name, problem))
			}
		}
	}
	if len(all) == 0 && len(errs) == 0 {
		errs = append(errs, "nothing to judge: base and head have no judged metric in common")
	}
	return all, notes, errs
}

// whyNotJudgeable says why too few of a cell's valid pairs have the metric, or returns "" if enough do.
func (s *Spec) whyNotJudgeable(pv *pairedValues, validPairs int) string {
	noneInBase := pv.missingInBase == validPairs
	noneInHead := pv.missingInHead == validPairs
	missing := validPairs - len(pv.changes)
	switch {
	case validPairs == 0:
		return "no pair is left"
	case noneInBase && noneInHead:
		return "no trial measured it"
	case noneInHead:
		return "only base measured it"
	case noneInBase:
		return "only head measured it"
	case s.exceedsMaxDropped(missing, validPairs):
		return fmt.Sprintf("missing in %d of %d pairs (base %d, head %d)",
			missing, validPairs, pv.missingInBase, pv.missingInHead)
	}
	return ""
}

// mayBeMissing reports whether s.AllowMissing names the metric, for all cells or for this one.
func (s *Spec) mayBeMissing(cell string, m runrecord.Metric) bool {
	return slices.Contains(s.AllowMissing, string(m)) ||
		slices.Contains(s.AllowMissing, CellMetric(cell, m))
}
