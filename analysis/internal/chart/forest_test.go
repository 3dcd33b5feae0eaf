package chart

import (
	"testing"

	"felix/internal/judge/contrast"
)

func TestForestHasBetterOnTheLeftAndHoldsEveryFinding(t *testing.T) {
	f := &Forest{Rows: []ForestRow{
		{Metric: "delivered", Change: contrast.Change{HigherIsBetter: true, Ratio: 40, Low: 30, High: 50, Significant: true}},
		{Metric: "delivered", Change: contrast.Change{HigherIsBetter: true, Ratio: 0.5, Low: 0.4, High: 0.6, Significant: true}},
		{Metric: "p99", Change: contrast.Change{Ratio: 0.5, Low: 0.4, High: 0.6, Significant: true}},
		{Metric: "p99", Change: contrast.Change{Ratio: 200, Low: 100, High: 300, Significant: true}},
	}}
	x := f.scale()
	for _, r := range f.Rows {
		for _, v := range r.marks() {
			if at := x.at(v); offAxis(at) || (at < x.at(1)) != (r.Finding() == contrast.Better) {
				t.Errorf("%+v has a mark at %.2f of the axis, and no difference is at %.2f", r, at, x.at(1))
			}
		}
	}
}
