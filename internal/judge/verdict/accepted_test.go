package verdict_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// inHead changes head in the pairs of g up to the given one.
func inHead(g *pairtest.Simulated, upTo int, change func(*runrecord.Record)) []pairing.PairedCase {
	return g.Each(func(i int, p *pairing.Pair) {
		if i <= upTo {
			change(p.Head)
		}
	}).Cases
}

// In each session, a proved case is three times worse too, which would end the gate before it finds anything else.
func TestWhatIsAccepted(t *testing.T) {
	const always = verdict.DefaultMaxPairs
	type more func(*verdict.Spec) []pairing.PairedCase
	scout := func(upTo int, change func(*runrecord.Record)) more {
		return func(s *verdict.Spec) []pairing.PairedCase { return inHead(addScouts(s, 1), upTo, change) }
	}
	for _, tt := range []struct {
		name string
		more more
		want verdict.Outcome
	}{
		{"a sound scout", scout(always, dearer(1)), verdict.Pass},
		{"a scout that is a little dearer", scout(always, dearer(1.12)), verdict.Pass},
		{"a scout that is far dearer", scout(always, dearer(20)), verdict.Pass},
		{"a leak in the long case", func(s *verdict.Spec) []pairing.PairedCase { return inHead(addLong(s), always, leaks.set) }, verdict.Pass},
		{"a watched figure", func(s *verdict.Spec) []pairing.PairedCase {
			s.Scouts = scouting(t, churnCase).Scouts
			return pairtest.NewSimulated(always, churnCase).Each(func(i int, p *pairing.Pair) {
				addServerCosts(i, p)
				unlisted{3.8, 42}.set(p.Base)
				unlisted{35.8, 42}.set(p.Head)
			}).Cases
		}, verdict.Pass},
		{"crashes", scout(always, pairtest.Crash), verdict.Fail},
		{"one trial that loses messages", scout(1, pairtest.Lose), verdict.Inconclusive},
		{"no valid trial", scout(always, pairtest.Disturb), verdict.CannotJudge},
		{"drops that the guarantee allows", func(s *verdict.Spec) []pairing.PairedCase {
			s.Scouts = scouting(t, burstCase).Scouts
			return inTurn(burstCase, []burst{{0, 50}}, []burst{{0, 150}, {0.2, 150}})
		}, verdict.Fail},
		{"a broken limit", func(s *verdict.Spec) []pairing.PairedCase {
			s.Limits = []absolute.Limit{{Metric: runrecord.P99, Bound: 800e3}}
			return nil
		}, verdict.Fail},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := builtInSpec(t)
			cases := append(quiet(ratios{{3}}).Cases, tt.more(&spec)...)
			spec.Accepted = "it checks more"
			v, _ := drive(t, spec, cases)
			outcome(t, v, tt.want)
			mentions(t, v.Seen, "accepted: it checks more")
			if slices.ContainsFunc(v.Metrics, func(r verdict.MetricResult) bool { return r.Outcome == verdict.Fail }) {
				t.Errorf("a figure has failed: %q", v.Reasons)
			}
		})
	}
}

func TestSlowTrialsAreAccepted(t *testing.T) {
	cases := inHead(pairtest.Shifted(30, 0, pairtest.ThroughputCase), 8, dearer(2))
	outcome(t, verdict.Gate(verdict.Spec{Looks: []int{30}}, cases), verdict.Fail)
	outcome(t, verdict.Gate(verdict.Spec{Looks: []int{30}, Accepted: "yes"}, cases), verdict.Pass)
}

func TestWhenAnUndecidedGateLooksWorse(t *testing.T) {
	for _, tt := range []struct {
		name, file    string
		proved, scout float64
		pairs         int
		fault         bool
		want          bool
	}{
		{"equal", "{}", 1, 1, 3, false, false},
		{"better", "{}", 0.5, 0.5, 3, false, false},
		{"within the pass margin", "{}", 1.08, 1.08, 3, false, false},
		{"a proved case", "{}", 1.18, 1, 2, false, true},
		{"a scout", "{}", 1, 1.18, 2, false, true},
		{"a scout beyond the middle of its margins", "{}", 1, 1.12, 2, false, true},
		{"a single pair", "{}", 1.18, 1.18, 1, false, false},
		{"beside a fault", "{}", 1.18, 1, 3, true, false},
		{"with a file that says nothing of it", "alpha: 0.04", 1.18, 1, 3, false, true},
		{"with wider margins", "fail_margin: 50%", 1.18, 1.18, 3, false, false},
		{"with a file that says neutral", "on_inconclusive: neutral", 1.18, 1, 3, false, false},
		{"with a file that says pass", "on_inconclusive: pass", 1.18, 1, 3, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g, err := gate.ParseFile("gate.yml", []byte(tt.file), builtInSpec(t).Now)
			if err != nil {
				t.Fatal(err)
			}
			cases := append(quiet(ratios{{tt.proved}}).Cases, inHead(addScouts(&g.Spec, 1), tt.pairs, dearer(tt.scout))...)
			for i := range cases {
				cases[i].Pairs = cases[i].Pairs[:tt.pairs+1]
			}
			if tt.fault {
				pairtest.Lose(cases[1].Pairs[1].Head)
			}
			v := verdict.Gate(g.Spec, cases)
			outcome(t, v, verdict.Inconclusive)
			if diff := cmp.Diff(tt.want, strings.Contains(jsonOf(t, &v), `"looks_worse"`)); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}

func TestEachProvedLoadNeedsTwoPairs(t *testing.T) {
	for _, tt := range []struct {
		name, file         string
		first, rest, scout int // pairs
		want               bool
	}{
		{"one pair of each", "{}", 1, 1, 1, true},
		{"one load with one pair", "{}", 1, 3, 1, true},
		{"two pairs of each", "{}", 2, 2, 1, false},
		{"a scout without a pair", "{}", 2, 2, 0, false},
		{"with a file that says neutral", "on_inconclusive: neutral", 1, 1, 1, true},
		{"with a file that says pass", "on_inconclusive: pass", 1, 1, 1, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g, err := gate.ParseFile("gate.yml", []byte(tt.file), builtInSpec(t).Now)
			if err != nil {
				t.Fatal(err)
			}
			cases, scouts := quiet(ratios{{1}}).Cases, addScouts(&g.Spec, 1).Cases
			for i := range cases {
				cases[i].Pairs = cases[i].Pairs[:1+tt.rest] // the first warms up
			}
			cases[0].Pairs = cases[0].Pairs[:1+tt.first]
			if tt.scout > 0 {
				scouts[0].Pairs = scouts[0].Pairs[:1+tt.scout]
				cases = append(cases, scouts...)
			}
			v := verdict.Gate(g.Spec, cases)
			outcome(t, v, verdict.Inconclusive)
			if diff := cmp.Diff(tt.want, strings.Contains(jsonOf(t, &v), `"too_few_pairs"`)); diff != "" {
				t.Errorf("%s%q", diff, v.Reasons)
			}
		})
	}
}
