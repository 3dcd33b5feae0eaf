package measure_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/measure"
)

// Floods were called unsteady and not warmed up, because they deliver less while buffers fill, and more while they drain.
func TestSteadinessOfFloods(t *testing.T) {
	type stretch struct{ steps, published, delivered int }
	type verdict struct{ Unsteady, Climbs bool }
	for _, tt := range []struct {
		name      string
		stretches []stretch
		want      verdict
	}{
		{"the drain is twice as fast", []stretch{{40, 30, 10}, {100, 20, 20}, {20, 0, 40}}, verdict{}},
		{"the buffers fill ever more slowly", []stretch{{30, 34, 6}, {30, 30, 10}, {30, 26, 14}, {30, 22, 18}, {80, 20, 20}}, verdict{}},
		{"the buffers fill late", []stretch{{100, 20, 20}, {100, 26, 14}}, verdict{}},
		{"the buffers empty in mid-run", []stretch{{50, 32, 8}, {100, 20, 20}, {100, 14, 26}}, verdict{}},
		{"a link sets the rate while they fill", []stretch{{20, 80, 20}, {180, 20, 20}}, verdict{}},
		{"the rate halves behind full buffers", []stretch{{20, 30, 10}, {80, 20, 20}, {100, 10, 10}}, verdict{Unsteady: true}},
		{"the rate halves, which fills them", []stretch{{100, 20, 20}, {30, 20, 10}, {70, 10, 10}}, verdict{Unsteady: true}},
		{"the rate halves early", []stretch{{50, 20, 20}, {20, 20, 10}, {130, 10, 10}}, verdict{Unsteady: true}},
		{"the rate halves, and nothing holds the publisher", []stretch{{100, 20, 20}, {100, 20, 10}}, verdict{Unsteady: true}},
		{"the last half is 12 % off", []stretch{{100, 25, 25}, {100, 20, 20}}, verdict{Unsteady: true}},
		{"a cold server", []stretch{{10, 40, 10}, {50, 10, 10}, {50, 13, 13}, {50, 16, 16}, {50, 20, 20}}, verdict{true, true}},
	} {
		var steps []stretch
		for _, s := range append(tt.stretches, stretch{100, 0, 40}) {
			steps = append(steps, slices.Repeat([]stretch{s}, s.steps)...)
		}
		m, err := measure.Merge(flow{
			steps: len(steps), payload: 100,
			publish: func(i int) int { return steps[i].published },
			deliver: []func(int) int{func(i int) int { return steps[i].delivered }},
		}.play(t))
		if err != nil {
			t.Fatal(err)
		}
		var got verdict
		_, got.Unsteady = m.Flow().Unsteady(measure.SteadyTolerance)
		_, got.Climbs = m.Flow().Climb(measure.SteadyTolerance)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
