package drift_test

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

func TestRestartHidesNoLeak(t *testing.T) {
	type result struct {
		Course      runrecord.Course
		MBPerMinute float64
		Drifts      int
	}
	const seconds = 1200
	for name, tt := range map[string]struct {
		life   float64
		memory shape
		want   result
	}{
		"a leak in each life":     {300, sawtooth(50*mb, 300, 0), result{runrecord.CourseGrows, 10, 1}},
		"only in the first":       {600, sum(line(5*mb, 0, 600), during(-50*mb, 600, seconds)), result{runrecord.CourseGrows, 5, 1}},
		"no leak":                 {300, flat(0), result{Course: runrecord.CourseLevel}},
		"larger after each start": {300, steps(10*mb, 300, 0), result{Course: runrecord.CourseLevel}},
		"lives too short":         {20, sawtooth(50*mb, 20, 0), result{Course: runrecord.CourseNotJudged}},
	} {
		w := world{seconds: seconds, memory: sum(flat(40*mb), tt.memory)}
		for s := tt.life; s < seconds; s += tt.life {
			w.restarts = append(w.restarts, s)
		}
		g, drifts := w.judge()
		got := result{g.Memory.Course, math.Round(optional.OrZero(g.Memory.Slope).PerMinute / mb), len(drifts)}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
