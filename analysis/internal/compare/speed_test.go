package compare_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

func TestIntervalAllowsForTheMachine(t *testing.T) {
	const warning = "a difference can come from the machine"
	for _, tt := range []struct {
		name         string
		power, speed float64 // the speed is that of head
		us           float64 // of head; base has 100
		edit         func(*runrecord.Record)
		want         contrast.Finding
		says         string
	}{
		{name: "a slower machine", power: 2, speed: 0.9, us: 100, want: contrast.Unclear, says: "% slower for b"},
		{name: "a regression that a faster machine hides", power: 2, speed: 1.1, us: 121, want: contrast.Unclear, says: "% faster for b"},
		{name: "speeds far apart", power: 2, speed: 0.7, us: 100, want: contrast.Unclear, says: "% slower for b"},
		{name: "a timer, and a regression as large as a slope of 2", power: 0, speed: 0.9, us: 123, want: contrast.Worse, says: "% slower for b"},
		{name: "another sentinel", power: 2, speed: 0.9, us: 100, edit: func(r *runrecord.Record) { r.Speed.Version++ }, want: contrast.Worse, says: warning},
		{name: "no speed", power: 2, speed: 0.9, us: 100, edit: func(r *runrecord.Record) { r.Speed = nil }, want: contrast.Worse, says: warning},
	} {
		m := casetest.Machine{Rand: rand.New(rand.NewPCG(1, 2)), Speed: 1, Varies: 0.05, Power: tt.power, Rest: 0.03}
		base := m.Trials(12, 100, 256)
		m.Speed = tt.speed
		head := m.Trials(12, tt.us, 256)
		for _, r := range head {
			if tt.edit != nil {
				tt.edit(r)
			}
		}
		r := first(t, side("a", base), side("b", head))
		if r.Finding != tt.want {
			t.Errorf("%s: %s, want %s: %v", tt.name, r.Finding, tt.want, r.Change())
		}
		if truth := tt.us / 100; tt.says != warning && (truth < r.Low || truth > r.High) {
			t.Errorf("%s: %v leaves out the ratio at equal speed, %v", tt.name, r.Change(), truth)
		}
		c, err := compare.Sessions(side("a", base), side("b", head))
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := (&compare.Report{Comparisons: []*compare.Comparison{c}}).WriteText(&out); err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(text, tt.says) || strings.Contains(text, warning) != (tt.says == warning) {
			t.Errorf("%s: want %q, and the warning only without a speed:\n%s", tt.name, tt.says, &out)
		}
	}
}

// Two sessions of five trials for each case, on a machine whose speed differs by 8 % between sessions.
func TestErrorRatesAtEqualSpeed(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const comparisons = 200
	for _, tt := range []struct {
		name          string
		payloads      []int
		varies, power float64
		us            float64
		least, most   float64 // share of the comparisons that begin with a difference
	}{
		{"identical", []int{64, 256, 1024}, 0.07, 2, 100, 0, 0.05},
		{"identical, one case", []int{64}, 0.07, 2, 100, 0, 0.05},
		{"identical, steady within sessions", []int{64}, 0.01, 2, 100, 0, 0.05},
		{"identical, bound by a timer", []int{64, 256, 1024}, 0.07, 0, 100, 0, 0.05},
		// The measured figures must show the change too, and the machine moves their ratio by a quarter.
		{"20 % slower", []int{64, 256, 1024}, 0.07, 2, 120, 0.2, 1},
		{"20 % slower, bound by a timer", []int{64, 256, 1024}, 0.07, 0, 120, 0.8, 1},
	} {
		rng := rand.New(rand.NewPCG(3, 4))
		session := func(us float64) compare.Side {
			m := casetest.Machine{Rand: rng, Speed: math.Exp(0.08 * rng.NormFloat64()), Varies: tt.varies, Power: tt.power, Rest: 0.05}
			return side("", m.Trials(5, us, tt.payloads...))
		}
		var different float64
		for range comparisons {
			if beginsWithDifference(compared(t, session(100), session(tt.us))) {
				different += 1.0 / comparisons
			}
		}
		t.Logf("%s: %.1f %% of %d comparisons differ", tt.name, 100*different, comparisons)
		if different < tt.least || different > tt.most {
			t.Errorf("%s: %.3f of the comparisons differ, want %v to %v", tt.name, different, tt.least, tt.most)
		}
	}
}
