package compare_test

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/record/runrecord"
)

func TestFailOn(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	latency := func(edit func(*route)) compare.Side { return routeWith(edit).session(rng, "") }
	rate := func(mbs ...float64) compare.Side { return side("", floods(mbs)) }
	usual, twoCases := rate(99, 100, 100, 100, 101), latency(func(r *route) { r.cases = 2 })
	for _, tt := range []struct {
		name       string
		base, head compare.Side
		want       int
	}{
		{"equal", usual, rate(98, 99, 100, 101, 101), 0},
		{"better", usual, rate(198, 199, 200, 201, 202), 0},
		{"worse within the limit", usual, rate(87, 88, 88, 88, 89), 0},
		{"96 % less", usual, rate(4, 4, 4, 4.1, 3.9), 1},
		{"96 % less in one trial", usual, rate(4), 3},
		{"equal in one trial", usual, rate(100), 3},
		{"beyond the limit, but unclear", usual, rate(40, 50, 70, 100, 110), 3},
		{"another host", usual, side("", floods(fast, func(r *runrecord.Record) { r.Host.Fingerprint = "other" })), 3},
		{"more latency", latency(unchanged), latency(func(r *route) { r.ingress = 41 }), 1},
		{"time has moved between stages", latency(unchanged), latency(func(r *route) { r.ingress, r.out = 31, 12 }), 0},
		{"a stage has grown in the noise", latency(func(r *route) { r.out, r.scatter = 84, 0.4 }), latency(func(r *route) { r.ingress = 41 }), 3},
		{"a case is gone", twoCases, latency(unchanged), 3},
		{"a case is new", latency(unchanged), twoCases, 0},
	} {
		report := compare.Report{Comparisons: []*compare.Comparison{compared(t, tt.base, tt.head)}}
		without := report.ExitCode()
		report.FailOn = 0.2
		if diff := cmp.Diff([]int{0, tt.want}, []int{without, report.ExitCode()}); diff != "" {
			t.Errorf("%s: exit codes without and with a limit: %s", tt.name, diff)
		}
	}
}
