package effect_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/judge/effect"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/doc"
	"felix/internal/show/table"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/displaytest"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// session describes an invented session of a grid.
type session struct {
	cases  []workload.Case
	rounds int
	truth  func(c workload.Case) float64 // p50 in us, or MB/s
	noise  float64                       // standard deviation of the logarithm of a trial
	// rough adds what a shared machine does: a drift, a slow mode, and twice the noise with ten subscribers.
	rough bool
	name  func(c workload.Case) string // nil: payload, fanout and publishers
	edit  func(r *runrecord.Record, round int)
}

func (s session) run(rng *rand.Rand) ([]bycase.MeasuredCase, bycase.Names) {
	names := bycase.Names{}
	keys := make([]string, len(s.cases))
	var records []*runrecord.Record
	drift := 0.0
	for round := range s.rounds {
		for _, i := range rng.Perm(len(s.cases)) {
			c := s.cases[i]
			luck := s.noise * rng.NormFloat64()
			if s.rough {
				const memory = 0.7
				drift = memory*drift + s.noise*math.Sqrt(1-memory*memory)*rng.NormFloat64()
				if c.Fanout == 10 {
					luck *= 2
				}
				if rng.IntN(10) == 0 {
					luck += math.Ln2
				}
			}
			record := casetest.Latency
			if c.Batch > 1 {
				record = casetest.Record
			}
			r := record(c, s.truth(c)*math.Exp(luck+drift))
			r.Trial = &round
			if s.edit != nil {
				s.edit(r, round)
			}
			keys[i] = r.Case.Key
			names[r.Case.Key] = fmt.Sprintf("payload=%d fanout=%d publishers=%d", c.Payload, c.Fanout, c.Publishers)
			if s.name != nil {
				names[r.Case.Key] = s.name(c)
			}
			records = append(records, r)
		}
	}
	all := bycase.Group(records)
	bycase.SortByKeys(all, keys)
	return all, names
}

func (s session) effects() effect.Figures { return effect.Of(s.run(rand.New(rand.NewPCG(1, 2)))) }

func crossed(payloads, fanouts, publishers []int) (cases []workload.Case) {
	for _, payload := range payloads {
		for _, fanout := range fanouts {
			for _, n := range publishers {
				cases = append(cases, workload.Case{Payload: payload, Fanout: fanout, Publishers: n})
			}
		}
	}
	return cases
}

func eightCases() []workload.Case { return crossed([]int{256, 4096}, []int{1, 10}, []int{1, 8}) }

func times(applies bool, ratio float64) float64 {
	if applies {
		return ratio
	}
	return 1
}

func byFanout(c workload.Case) float64 { return 100 * times(c.Fanout == 10, 3) }

// byBoth makes ten subscribers cost 3 times as much with small messages, and 6 times with large ones.
func byBoth(c workload.Case) float64 {
	return byFanout(c) * times(c.Fanout == 10 && c.Payload == 4096, 2)
}

func text(figures effect.Figures, format display.Format) string {
	d := append(doc.Document{doc.List(table.EffectsHeadlines(figures))}, table.Effects(figures)...)
	if format == display.Markdown {
		return d.Markdown()
	}
	return d.Text(true)
}

func wantWords(t *testing.T, figures effect.Figures, wants ...string) {
	t.Helper()
	got := text(figures, display.Text)
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func find(t *testing.T, f effect.Figure, factor string) effect.Effect {
	t.Helper()
	i := slices.IndexFunc(f.Effects, func(e effect.Effect) bool { return e.Factor == factor })
	if i < 0 {
		t.Fatalf("no effect of %s in %+v", factor, f)
	}
	return f.Effects[i]
}

func TestOneFactorMovesTheFigure(t *testing.T) {
	wantWords(t, session{cases: eightCases(), rounds: 5, truth: byFanout}.effects(),
		"the p50 is 3.00 times as high with fanout 10 as with 1 what each factor does to p50",
		"finding fanout 1 -> 10 x3.00 [3.00, 3.00] 4 20 higher payload 256 -> 4096 x1.00 [1.00, 1.00] 4 20 within 1 %")
}

func TestDependence(t *testing.T) {
	wantWords(t, session{cases: eightCases(), rounds: 5, truth: byBoth}.effects(),
		"the p50 is typically", "higher, depends on payload", "publishers 1 -> 8 x1.00 [1.00, 1.00] 4 20 within 1 % fanout",
		"fanout 1 -> 10: x3.00 [3.00, 3.00] at payload=256, but x6.00 [6.00, 6.00] at payload=4096, n=10 each n: pairs")
}

// Effects that cancel in the pool are no reason to call the factor idle.
func TestOppositeEffects(t *testing.T) {
	truth := func(c workload.Case) float64 { return 100 * times((c.Fanout == 10) == (c.Payload == 256), 2) }
	figures := session{cases: eightCases(), rounds: 5, truth: truth, noise: 0.02}.effects()
	wantWords(t, figures, "unclear, depends on payload", "unclear, depends on fanout")
	if got := table.EffectsHeadlines(figures); got != nil {
		t.Errorf("headlines %q, want none", got)
	}
}

func TestSmallDependenceIsNotNamed(t *testing.T) {
	truth := func(c workload.Case) float64 { return byFanout(c) * times(c.Fanout == 10 && c.Payload == 4096, 1.05) }
	figures := session{cases: eightCases(), rounds: 10, truth: truth, noise: 0.001}.effects()
	if e := find(t, figures[0], "fanout"); e.DependsOn != nil {
		t.Errorf("depends on %+v", e.DependsOn)
	}
}

// With eight publishers, nearly only large messages have figures. A comparison of means would blame the publishers for
// the payload, and for its dependence.
func TestUnbalancedGrid(t *testing.T) {
	rare := func(c workload.Case) bool { return (c.Publishers == 8) == (c.Payload == 256) }
	for name, s := range map[string]session{
		"missing cases": {cases: slices.DeleteFunc(eightCases(), func(c workload.Case) bool { return rare(c) && c.Publishers == 8 })},
		"invalid trials": {cases: eightCases(), edit: func(r *runrecord.Record, round int) {
			if rare(r.Case.Case) && round > 2 {
				casetest.Invalid("unaccounted")(r)
			}
		}},
	} {
		s.rounds, s.truth, s.noise = 30, byBoth, 0.02
		figure := s.effects()[0]
		if e := find(t, figure, "publishers"); e.Significant || e.DependsOn != nil {
			t.Errorf("%s: the publishers have the effect %+v", name, e)
		}
		if on := find(t, figure, "fanout").DependsOn; len(on) != 1 || on[0].Factor != "payload" {
			t.Errorf("%s: fanout depends on %+v, want only payload", name, on)
		}
	}
}

func TestConfoundedFactors(t *testing.T) {
	cases := slices.DeleteFunc(eightCases(), func(c workload.Case) bool { return (c.Publishers == 8) != (c.Payload == 4096) })
	figures := session{cases: cases, rounds: 5, truth: byBoth}.effects()
	wantWords(t, figures, "differ in nothing else: payload=4096, publishers=8")
	if got := figures[0].Effects; len(got) != 1 || got[0].DependsOn != nil {
		t.Errorf("effects %+v, want that of fanout, which depends on neither alone", got)
	}
}

func TestFirstLevelThatStandsAloneIsNoReference(t *testing.T) {
	cases := slices.Concat(crossed([]int{64}, []int{2}, []int{1}), crossed([]int{256, 4096}, []int{1, 10}, []int{1}))
	wantWords(t, session{cases: cases, rounds: 5, truth: byFanout}.effects(), "fanout 1 -> 10 x3.00", "else: payload=64, fanout=2")
}

// An effect of 55 times once had the finding "n too small" after the default five rounds.
func TestFivePairsSuffice(t *testing.T) {
	figures := session{cases: crossed([]int{256}, []int{1, 10}, []int{1}), rounds: 5, truth: byFanout}.effects()
	wantWords(t, figures, "x3.00 [3.00, 3.00] 1 5 higher")
}

func TestFewPairs(t *testing.T) {
	figures := session{cases: crossed([]int{256}, []int{1, 10}, []int{1}), rounds: 4, truth: byFanout}.effects()
	wantWords(t, figures, "x3.00 [3.00, 3.00]* 1 4 n too small", "*: their range")
	if got := table.EffectsHeadlines(figures); got != nil {
		t.Errorf("headlines %q, want none", got)
	}
}

func TestTrialsOfOneServerCountOnce(t *testing.T) {
	stints := func(r *runrecord.Record, round int) { r.ServerID = fmt.Sprint(r.Case.Key, round/3) }
	if e := find(t, session{cases: eightCases(), rounds: 6, truth: byFanout, edit: stints}.effects()[0], "fanout"); e.Pairs != 8 {
		t.Errorf("n=%d, want 2 stints of 4 cases", e.Pairs)
	}
}

// Latencies and rates are never pooled, and a rate is in bytes, without the cases that have no payload.
func TestKindsOfCases(t *testing.T) {
	const want = "delivered MB/s"
	for payload, pairs := range map[int]int{256: 10, 0: 5} {
		floods := crossed([]int{payload, 4096}, []int{1, 10}, []int{1})
		for i := range floods {
			floods[i].Batch = 64
		}
		name := func(c workload.Case) string {
			return fmt.Sprintf("batch=%d payload=%d fanout=%d publishers=%d", c.Batch, c.Payload, c.Fanout, c.Publishers)
		}
		figures := session{cases: append(floods, eightCases()...), rounds: 5, truth: byFanout, name: name}.effects()
		if len(figures) != 2 || figures[0].Label != want || figures[1].Label != "p50" || find(t, figures[0], "fanout").Pairs != pairs {
			t.Errorf("want %d pairs of %s, and p50:\n%s", pairs, want, text(figures, display.Text))
		}
	}
}

func TestChangeOfTheGuarantee(t *testing.T) {
	cases := eightCases()
	for i := range cases {
		cases[i].System = workload.SystemNATS
	}
	all, names := session{cases: cases, rounds: 5, truth: byFanout}.run(rand.New(rand.NewPCG(1, 2)))
	for i := range all {
		all[i].Promise = map[int]*runrecord.Promise{1: {Ack: runrecord.AckNone}, 10: {Ack: runrecord.AckSynced}}[all[i].Case.Fanout]
	}
	wantWords(t, effect.Of(all, names), "as with 1, between UNEQUAL guarantees", "higher, between UNEQUAL guarantees", "within 1 % publishers")
}

func TestNothingToSay(t *testing.T) {
	two, arm := crossed([]int{256}, []int{1, 10}, []int{1}), "base"
	for name, s := range map[string]session{
		"no case":      {rounds: 5},
		"one case":     {cases: two[:1], rounds: 5},
		"one pair":     {cases: two, rounds: 1},
		"no names":     {cases: two, rounds: 6, name: func(workload.Case) string { return "" }},
		"bare names":   {cases: two, rounds: 6, name: func(c workload.Case) string { return fmt.Sprint("case", c.Fanout) }},
		"none valid":   {cases: two, rounds: 6, edit: func(r *runrecord.Record, _ int) { casetest.Invalid("unaccounted")(r) }},
		"an A/B":       {cases: two, rounds: 6, edit: func(r *runrecord.Record, _ int) { r.Arm = &arm }},
		"with -race":   {cases: two, rounds: 6, edit: func(r *runrecord.Record, _ int) { r.Build.Race = true }},
		"two sessions": {cases: two, rounds: 6, edit: func(r *runrecord.Record, _ int) { r.SessionID = &r.Case.Key }},
	} {
		s.truth = byFanout
		if got := text(s.effects(), display.Text); got != "" {
			t.Errorf("%s: want nothing, got:\n%s", name, got)
		}
	}
}

func TestOddLevelsStayText(t *testing.T) {
	name := func(c workload.Case) string {
		return fmt.Sprintf("payload=%d publishers=%d motd=<b>|\x1b[2J%%s%s%d", c.Payload, c.Publishers, strings.Repeat("long", 30), c.Fanout)
	}
	figures := session{cases: eightCases(), rounds: 5, truth: byBoth, name: name}.effects()
	displaytest.WantFit(t, 80, func() string { return text(figures, display.Text) })
	if got := text(figures, display.Text); strings.Contains(got, "\x1b") || !strings.Contains(got, "<b>|") || !strings.Contains(got, "%slong") {
		t.Errorf("text:\n%q", got)
	}
	if got := text(figures, display.Markdown); strings.Contains(got, "<b>|") || !strings.Contains(got, "%slong") {
		t.Errorf("Markdown:\n%s", got)
	}
}

// TestErrorRates simulates sessions of five trials that vary by 19 %, as those of a virtual machine do, or by more.
func TestErrorRates(t *testing.T) {
	racetest.Heavy(t)
	const sessions = 200
	// An error rate of 5 % gives more errors than this in one of 40 such simulations.
	const mostErrors = 16
	large := crossed([]int{0, 256, 1024, 4096}, []int{1, 10}, []int{1, 2, 4, 8})
	idle := func(workload.Case) float64 { return 100 }
	for _, tt := range []struct {
		name          string
		session       session
		ratio         float64 // of fanout; 0 if it depends on the payload
		leastFindings int     // of what is there
	}{
		{"no effect, 8 cases", session{cases: eightCases(), truth: idle, noise: 0.19}, 1, 0},
		{"no effect, 32 cases, rough", session{cases: large, truth: idle, noise: 0.14, rough: true}, 1, 0},
		{"x3, 8 cases, rough", session{cases: eightCases(), truth: byFanout, noise: 0.14, rough: true}, 3, sessions * 95 / 100},
		{"x3 or x6, 32 cases", session{cases: large, truth: byBoth, noise: 0.19}, 0, sessions * 90 / 100},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(63, 3))
			tt.session.rounds = 5
			var falseEffects, falseDependences, covered, found int
			for range sessions {
				figure := effect.Of(tt.session.run(rng))[0]
				matters := func(factor, level string) bool {
					return factor == "fanout" && tt.ratio != 1 || factor == "payload" && level == "4096" && tt.ratio == 0
				}
				falseEffects += count(slices.ContainsFunc(figure.Effects, func(e effect.Effect) bool { return e.Significant && !matters(e.Factor, e.To) }))
				falseDependences += count(slices.ContainsFunc(figure.Effects, func(e effect.Effect) bool {
					return slices.ContainsFunc(e.DependsOn, func(d effect.Dependence) bool {
						return !matters(e.Factor, e.To) || !matters(d.Factor, d.Levels[1])
					})
				}))
				fanout := find(t, figure, "fanout")
				covered += count(tt.ratio == 0 || fanout.Low <= tt.ratio && tt.ratio <= fanout.High)
				found += count(fanout.Significant && (tt.ratio != 0 || fanout.DependsOn != nil))
			}
			report := t.Logf
			if max(falseEffects, falseDependences, sessions-covered) > mostErrors || found < tt.leastFindings {
				report = t.Errorf
			}
			report("of %d sessions: %d with a false effect, %d with a false dependence, %d intervals hold the ratio, %d find fanout",
				sessions, falseEffects, falseDependences, covered, found)
		})
	}
}

func count(happened bool) int {
	if happened {
		return 1
	}
	return 0
}

func TestFindingAgreesWithItsInterval(t *testing.T) {
	for rounds, want := range map[int][]string{
		3: {"x3.00 [3.00, 3.00] 2 6 higher"},
		5: {"x3.00 [3.00, 3.00] 2 10 higher"},
	} {
		wantWords(t, session{cases: crossed([]int{256, 4096}, []int{1, 10}, []int{1}), rounds: rounds, truth: byFanout}.effects(), want...)
	}
}
