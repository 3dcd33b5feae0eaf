package chart

import "testing"

func TestForestHasBetterOnTheLeftAndHoldsEveryFinding(t *testing.T) {
	f := &Forest{Rows: []ForestRow{
		{Metric: "delivered", HigherIsBetter: true, Ratio: 40, Low: 30, High: 50, Better: true},
		{Metric: "delivered", HigherIsBetter: true, Ratio: 0.5, Low: 0.4, High: 0.6, Worse: true},
		{Metric: "p99", Ratio: 0.5, Low: 0.4, High: 0.6, Better: true},
		{Metric: "p99", Ratio: 200, Low: 100, High: 300, Worse: true},
	}}
	x := f.scale()
	for _, r := range f.Rows {
		for _, v := range r.values() {
			if at := x.at(v); offAxis(at) || (at < x.at(1)) != r.Better {
				t.Errorf("%+v has a mark at %.2f of the axis, and no difference is at %.2f", r, at, x.at(1))
			}
		}
	}
}
