package chart

import (
	"fmt"

	"felix/internal/workload"
)

// loads adds a Load picture for every group of fixed-rate (open loop) cells that differ only in their
// rate. The picture is a plateau if the benchmark overloads the system on purpose, and a load curve
// otherwise.
func (s *cellSet) loads(g *gallery) {
	isOpenLoop := func(c cell) bool { return c.Case.Load == workload.LoadOpen }
	formKey := func(c cell) string { return fmt.Sprint(c.Case.Overload, c.shape.Queueing) }
	for _, grp := range s.groups(isOpenLoop, formKey, rateFactor) {
		if distinctRateCount(grp.cells) < minLevels {
			continue // the overview picture is enough
		}
		f := newLoad(grp)
		if grp.cells[0].Case.Overload {
			f.Title = plateauTitle(grp.cells)
			g.add("overload", f)
		} else {
			f.Title = "Load curve: latency against offered and delivered rate"
			f.IsLoadCurve = true
			g.add("load", f)
		}
	}
}

func distinctRateCount(list []cell) int {
	rates := map[float64]bool{}
	for _, c := range list {
		rates[c.Case.Rate] = true
	}
	return len(rates)
}

// newLoad returns a picture of the group's cells, without a title.
func newLoad(grp *group) *Load {
	first := grp.cells[0]
	f := &Load{About: About{
		Caption: grp.caption,
		Source:  first.source,
		Shape:   Shape{Queueing: first.shape.Queueing, Load: severalRatesLoad},
		Notes:   promiseNotes(grp.cells),
	}}
	for _, c := range grp.cells {
		f.Cells = append(f.Cells, c.Cell)
	}
	return f
}

// plateauTitle returns a title that states the highest offered and the highest delivered rate.
func plateauTitle(list []cell) string {
	var maxOffered, maxDelivered float64
	for _, c := range list {
		maxOffered = max(maxOffered, c.Offered())
		if c.Rate.N > 0 { // some trial measured the delivered rate
			maxDelivered = max(maxDelivered, c.Rate.Median)
		}
	}
	return fmt.Sprintf("Offered up to %s, delivered at most %s",
		MsgsPerSec.text(maxOffered), MsgsPerSec.text(maxDelivered))
}
