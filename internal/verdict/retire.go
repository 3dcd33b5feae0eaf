package verdict

import "slices"

// Retired names a cell that needs no more pairs, because all its metrics and limits have passed. Later looks judge the
// pairs that it had then.
type Retired struct {
	Cell  string `json:"cell"`
	Look  int    `json:"look"` // at which it passed, from 1; 0 for the early look
	Pairs int    `json:"pairs"`
}

// HasRetired reports whether the named cell is in v.Retired.
func (v *Verdict) HasRetired(cell string) bool { return v.pairsOf(cell, 0) > 0 }

// pairsOf returns the number of pairs by which a cell is judged at a look of plannedPairs.
func (v *Verdict) pairsOf(cell string, plannedPairs int) int {
	for _, r := range v.Retired {
		if r.Cell == cell {
			return r.Pairs
		}
	}
	return plannedPairs
}

// active returns the cells that have not retired.
func (v *Verdict) active(cells []Cell) []Cell {
	return slices.DeleteFunc(slices.Clone(cells), func(c Cell) bool { return v.HasRetired(c.Name) })
}

// retire adds the cells that are decided to v.Retired, if the gate goes on. It goes on, although all metrics pass, while
// the dropped pairs of a cell leave doubt.
func (v *Verdict) retire(s *Spec) {
	if v.isLastLook() || v.Outcome == Fail {
		return
	}
	var decided []Retired
	for i := range v.Dropped {
		d := &v.Dropped[i]
		switch {
		case v.HasRetired(d.Cell) || v.hasObscured(d.Cell):
		case s.exceedsMaxDropped(d.Dropped, d.Pairs):
			v.Outcome = Continue
		case v.passes(d.Cell):
			decided = append(decided, Retired{Cell: d.Cell, Look: v.Look, Pairs: v.Pairs})
		}
	}
	if v.Outcome == Continue {
		v.Retired = append(v.Retired, decided...)
	}
}

// passes reports whether all metrics and limits of the cell pass.
func (v *Verdict) passes(cell string) bool {
	return !slices.ContainsFunc(v.Metrics, func(r MetricResult) bool { return r.Cell == cell && r.Outcome != Pass }) &&
		!slices.ContainsFunc(v.Limits, func(r LimitResult) bool { return r.Cell == cell && r.Outcome != Pass })
}
