package verdict

import (
	"fmt"

	"felix/internal/runrecord"
)

// examinedCell is one benchmark case, or cell, with its usable measurements separated from the rest.
// A pair is one trial of base, the old version, and one of head, the new version. A pair is dropped
// unless both trials are valid.
//
// Dropped pairs can decide the gate before any metric is tested: see headInvalid and tooManyDropped.
type examinedCell struct {
	cell       *Cell
	gated      []runrecord.Metric // the metrics that the gate judges
	pairs      []*Pair            // all examined pairs
	validPairs []*Pair            // the pairs that were not dropped
	drops      CellDrops          // why the other pairs were dropped
}

// mainMetric returns the primary metric of the cell's case, such as p50 for a latency case.
func (e *examinedCell) mainMetric() runrecord.Metric { return e.cell.Case.ComparedMetrics()[0] }

// allPairs tells examine to take every pair.
const allPairs = -1

// examine checks the first n pairs of a cell, not counting the warm-up pair.
func (s *Spec) examine(c *Cell, n int) examinedCell {
	e := examinedCell{cell: c, pairs: c.complete(), gated: GatedMetrics(s.Metrics, &c.Case)}
	if n != allPairs && n < len(e.pairs) {
		e.pairs = e.pairs[:n]
	}
	e.drops = CellDrops{Cell: c.Name, Pairs: len(e.pairs)}
	for _, p := range e.pairs {
		e.drops.Base.countIfInvalid(p.Base)
		e.drops.Head.countIfInvalid(p.Head)
		if isValid(p.Base) && isValid(p.Head) {
			e.validPairs = append(e.validPairs, p)
		} else {
			e.drops.Dropped++
		}
	}
	return e
}

// isValid reports whether r is a valid measurement. A nil r stands for a missing trial.
func isValid(r *runrecord.Record) bool {
	return r != nil && r.Valid && r.Error == nil && !r.Interrupted
}

// headInvalid reports whether trials are invalid only in head, in one cell or summed over all cells.
// That is a regression: for example, a trial is invalid if it loses messages. Trials without a result
// do not count, because a crash need not be head's fault.
func headInvalid(cells []examinedCell) (reason string, found bool) {
	for i := range cells {
		d := &cells[i].drops
		if d.OnlyInHead() {
			return fmt.Sprintf("invalid only in head: %s: %d of %d trials of head, none of base: %s",
				d.Cell, d.Head.Invalid, d.Pairs, d.Head.String()), true
		}
	}
	total := sumInvalid(cells)
	if total.OnlyInHead() {
		return fmt.Sprintf("invalid only in head: %d trials of head over %d cells, none of base: %s",
			total.Head.Invalid, len(cells), total.Head.String()), true
	}
	return "", false
}

// sumInvalid adds up the invalid trials of both versions, and the reasons of head, over all cells.
func sumInvalid(cells []examinedCell) CellDrops {
	total := CellDrops{Head: ArmDrops{Reasons: map[string]int{}}}
	for i := range cells {
		d := &cells[i].drops
		total.Base.Invalid += d.Base.Invalid
		total.Head.Invalid += d.Head.Invalid
		for reason, n := range d.Head.Reasons {
			total.Head.Reasons[reason] += n
		}
	}
	return total
}

// tooManyDropped returns a reason for each cell in which too many of the planned pairs were dropped.
func (s *Spec) tooManyDropped(cells []examinedCell, planned int) []string {
	var out []string
	for i := range cells {
		d := &cells[i].drops
		if !s.exceedsMaxDropped(d.Dropped, planned) {
			continue
		}
		text := fmt.Sprintf("%s: %d of %d pairs dropped, more than %s",
			d.Cell, d.Dropped, d.Pairs, percent(s.MaxDropped))
		if why := d.Base.String(); why != "" {
			text += "; base: " + why
		}
		if why := d.Head.String(); why != "" {
			text += "; head: " + why
		}
		out = append(out, text)
	}
	return out
}

// exceedsMaxDropped reports whether dropped/total is above s.MaxDropped.
func (s *Spec) exceedsMaxDropped(dropped, total int) bool {
	const tolerance = 1e-9 // absorbs rounding errors
	return float64(dropped) > s.MaxDropped*float64(total)+tolerance
}
