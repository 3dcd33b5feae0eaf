package compare_test

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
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

func TestFailOnAmongManyCases(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const comparisons = 20
	usual := simulated{cases: 119, trials: 5, scatter: 0.05, luck: 0.02}
	calm, noisy := simulated{cases: 1, trials: 5, scatter: 0.05}, simulated{cases: 1, trials: 5, scatter: 0.4}
	for _, tt := range []struct {
		name           string
		odd            simulated // the last case
		usualBy, oddBy float64   // by which head is slower
		least, most    int       // comparisons with exit code 0
	}{
		{"equal", calm, 1, 1, 17, comparisons},
		{"equal, with a noisy case", noisy, 1, 1, 17, comparisons},
		{"one case is 50 % slower", calm, 1, 1.5, 0, 1},
		{"the noisy case is 5 times slower", noisy, 1, 5, 0, 1},
		{"all cases are 20 % slower", noisy, 1.2, 1.2, 0, 0},
	} {
		rng, passed := rand.New(rand.NewPCG(3, 4)), 0
		for range comparisons {
			base := side("base", usual.session(rng, 100, 1), tt.odd.session(rng, 100, 2))
			head := side("head", usual.session(rng, 100*tt.usualBy, 1), tt.odd.session(rng, 100*tt.oddBy, 2))
			if report := (compare.Report{Comparisons: []*compare.Comparison{compared(t, base, head)}, FailOn: 0.1}); report.ExitCode() == 0 {
				passed++
			}
		}
		t.Logf("%s: %d of %d exit with 0", tt.name, passed, comparisons)
		if passed < tt.least || passed > tt.most {
			t.Errorf("%s: want %d to %d", tt.name, tt.least, tt.most)
		}
	}
}

func TestFailOnAndTheTail(t *testing.T) {
	tails := func(ms ...int64) compare.Side {
		var records []*runrecord.Record
		for _, tail := range ms {
			r := casetest.Latency(workload.Case{}, 100)
			r.Latency.EndToEnd.P99Ns = to(1e6 * tail)
			records = append(records, r)
		}
		return side("", records)
	}
	for _, tt := range []struct {
		name string
		head compare.Side
		want int
	}{
		{"unclear beyond the limit", tails(400, 700, 1500, 3000, 6000), 0},
		{"unclear, but several times worse", tails(900, 2000, 4000, 9000, 20000), 3},
	} {
		report := compare.Report{Comparisons: []*compare.Comparison{compared(t, tails(300, 500, 1000, 2000, 4000), tt.head)}, FailOn: 0.1}
		if diff := cmp.Diff(tt.want, report.ExitCode()); diff != "" {
			t.Errorf("%s: exit code: %s", tt.name, diff)
		}
	}
}

// The machine has two states. In the slow one a wake-up takes 12.3 us in place of 9.1, and each way through the network 5 us more.
func TestStagesSettleTheLimit(t *testing.T) {
	fast := func(r *route) { r.wakeNs = 9100 }
	slow := func(r *route) { r.wakeNs, r.in, r.out = 12_300, r.in+5, r.out+5 }
	inBroker := func(r *route) { r.ingress += 15 }
	inClient := func(r *route) { r.queue += 15 }
	fromNetwork := func(r *route) { r.out -= 15 }
	restless := func(r *route) { r.scatter = 0.12 }
	crowded := func(r *route) { r.load.Publishers = 8 }
	manyCases := func(r *route) { r.cases = 4 }
	type edits []func(*route)
	for _, tt := range []struct {
		name       string
		base, head edits
		want       int
	}{
		{"work in the broker, on a faster machine", edits{slow}, edits{fast, inBroker}, 1},
		{"work in the client, on a faster machine", edits{slow}, edits{fast, inClient}, 1},
		{"work on a slower machine", edits{fast}, edits{slow, inBroker}, 1},
		{"work in two stages", edits{slow}, edits{fast, func(r *route) { r.ingress, r.write = 8, 8 }}, 1},
		{"work below the limit", edits{fast}, edits{slow, func(r *route) { r.ingress += 5 }}, 0},
		{"only a slower machine", edits{fast}, edits{slow}, 0},
		{"only a slower machine, in many cases", edits{fast, manyCases}, edits{slow, manyCases}, 0},
		{"slow wake-ups that no stage shows", edits{fast}, edits{func(r *route) { r.wakeNs, r.queue, r.ingress, r.write = 12_300, 6.5, 4.5, 4.5 }}, 3},
		{"time that has moved, on a faster machine", edits{slow}, edits{fast, inBroker, fromNetwork}, 0},
		{"time that has moved, on a slower machine", edits{fast}, edits{slow, inBroker, fromNetwork}, 3},
		{"time that has moved, on a restless machine", edits{fast, restless}, edits{fast, restless, inBroker, fromNetwork}, 3},
		{"a wait for other publishers", edits{slow, crowded}, edits{fast, crowded, inClient}, 3},
	} {
		rng := rand.New(rand.NewPCG(1, 2))
		session := func(all edits) compare.Side {
			return routeWith(func(r *route) {
				for _, edit := range all {
					edit(r)
				}
			}).session(rng, "")
		}
		report := compare.Report{Comparisons: []*compare.Comparison{compared(t, session(tt.base), session(tt.head))}, FailOn: 0.1}
		if diff := cmp.Diff(tt.want, report.ExitCode()); diff != "" {
			t.Errorf("%s: exit code: %s", tt.name, diff)
		}
	}
}
