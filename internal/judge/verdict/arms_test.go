package verdict_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

var threeArms = []string{"before", "fix", "reverted"}

// rounds returns a session in which each arm is worse than usual by its d, with a noise of sd per pair.
func rounds(t *testing.T, n int, sd float64, rng *rand.Rand, d map[string]float64, arms ...string) []pairing.ArmCase {
	t.Helper()
	records := pairtest.Session(n, arms, pairtest.ThroughputCase, pairtest.LatencyCase)
	for _, r := range records {
		r.Build.BinarySHA256 = new("one binary")
		pairtest.Set(r, d[*r.Arm]+rng.NormFloat64()*sd/math.Sqrt2, d[*r.Arm]+rng.NormFloat64()*sd/math.Sqrt2)
	}
	cases, err := pairing.Rounds(records, arms)
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

// TestArmsFixReverted proves a fix with three arms: the fix must be better than before, and the reverted fix must be as
// before.
func TestArmsFixReverted(t *testing.T) {
	cases := rounds(t, 20, 0.03, rand.New(rand.NewPCG(1, 1)), map[string]float64{"fix": -0.3}, threeArms...)
	v := verdict.GateArms(verdict.Spec{}, threeArms, cases)
	if v.Outcome != verdict.Pass || v.ExitCode() != 0 || v.Tests != 3*4*2 {
		t.Fatalf("%v of %d tests, %q, want pass of 24", v.Outcome, v.Tests, v.Reasons)
	}
	want := map[string]contrast.Finding{"before fix": contrast.Better, "before reverted": contrast.Same, "fix reverted": contrast.Worse}
	for _, c := range v.Comparisons {
		if len(c.Verdict.Metrics) != 4 {
			t.Fatalf("%s against %s: %d metrics, want 4; %q", c.B, c.A, len(c.Verdict.Metrics), c.Verdict.Reasons)
		}
		for _, m := range c.Verdict.Metrics {
			if m.Finding() != want[c.A+" "+c.B] {
				t.Errorf("%s against %s: %s is %v, want %v", c.B, c.A, m.String(), m.Finding(), want[c.A+" "+c.B])
			}
		}
	}
	mentions(t, v.Reasons, "fix against before", "better")
	mentions(t, v.Reasons, "reverted against fix", "slower")

	// The first arm is the reference. With the fix as the reference, the other arms are worse.
	v = verdict.GateArms(verdict.Spec{}, []string{"fix", "reverted", "before"}, cases)
	if v.Outcome != verdict.Fail || v.ExitCode() != 1 {
		t.Errorf("against fix: %v, want fail", v.Outcome)
	}
}

func TestArmsOutcomes(t *testing.T) {
	none := map[string]float64{}
	quiet := func(n int) []pairing.ArmCase {
		return rounds(t, n, 0.02, rand.New(rand.NewPCG(2, 2)), none, threeArms...)
	}
	change := func(cases []pairing.ArmCase, f func(r *runrecord.Record)) []pairing.ArmCase {
		for _, c := range cases {
			for _, round := range c.Rounds[1:] {
				for _, r := range round.Trials {
					f(r)
				}
			}
		}
		return cases
	}
	for _, tt := range []struct {
		name  string
		spec  verdict.Spec
		arms  []string
		cases []pairing.ArmCase
		want  verdict.Outcome
		words []string
	}{
		{"alike", verdict.Spec{}, threeArms, quiet(30), verdict.Pass, nil},
		{"no cells", verdict.Spec{}, threeArms, nil, verdict.CannotJudge, []string{"nothing was measured"}},
		{"one arm", verdict.Spec{}, threeArms[:1], quiet(30), verdict.CannotJudge, []string{"want two or more"}},
		{"an arm twice", verdict.Spec{}, []string{"fix", "fix"}, quiet(30), verdict.CannotJudge, []string{"two have the same name"}},
		{"an arm without a name", verdict.Spec{}, []string{"fix", ""}, quiet(30), verdict.CannotJudge, []string{"arm 2 has no name"}},
		{"an arm that never ran", verdict.Spec{}, []string{"before", "fix", "gone"}, quiet(30), verdict.CannotJudge, []string{"gone against before", "only in base"}},
		{"too few rounds", verdict.Spec{}, threeArms, quiet(5), verdict.Inconclusive, []string{"n=5"}},
		{"a family too large", verdict.Spec{Looks: []int{8}}, threeArms, quiet(30), verdict.CannotJudge, []string{"too few pairs to find a regression: the last look needs 9"}},
		{"noise", verdict.Spec{}, threeArms, rounds(t, 30, 0.4, rand.New(rand.NewPCG(3, 3)), none, threeArms...), verdict.Inconclusive, []string{"a pass has to rule out"}},
		{"ends early", verdict.Spec{}, threeArms, rounds(t, 14, 0.3, rand.New(rand.NewPCG(3, 3)), none, threeArms...), verdict.Inconclusive, []string{"measuring ended with 2 of 2 cases still open"}},
		{"hosts", verdict.Spec{}, threeArms, change(quiet(30), func(r *runrecord.Record) { r.Host.Fingerprint = *r.Arm }), verdict.CannotJudge, []string{"different hosts"}},
		{"losing messages in one arm", verdict.Spec{}, threeArms, change(quiet(30), func(r *runrecord.Record) { r.Valid = *r.Arm != "fix" }),
			verdict.Fail, []string{"fix against before: ", "unexplained: 30 of 31 trials of head, 0 of base"}},
		{"losing messages in the last arm", verdict.Spec{}, threeArms, change(quiet(30), func(r *runrecord.Record) { r.Valid = *r.Arm != "reverted" }),
			verdict.Fail, []string{"reverted against before: ", "unexplained: 30 of 31 trials of head"}},
		{"one crash in an arm", verdict.Spec{}, threeArms, change(quiet(30), func(r *runrecord.Record) {
			if *r.Arm == "fix" && *r.Pair == 30 && r.Case.Key == pairtest.LatencyCase.Key {
				pairtest.Crash(r)
			}
		}), verdict.Inconclusive, []string{"fix against before: ", "crash: 1 of 31"}},
		{"an arm is grossly slower", verdict.Spec{}, threeArms, rounds(t, 5, 0.02, rand.New(rand.NewPCG(3, 3)), map[string]float64{"reverted": 1}, threeArms...),
			verdict.Fail, []string{"reverted against before: slower", "n=5"}},
		{"waivers", verdict.Spec{Waivers: []verdict.Waiver{{}}}, threeArms, quiet(30), verdict.CannotJudge, []string{"waiver"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := verdict.GateArms(tt.spec, tt.arms, tt.cases)
			if v.Outcome != tt.want {
				t.Errorf("%v %q, want %v", v.Outcome, v.Reasons, tt.want)
			}
			if tt.words != nil {
				mentions(t, v.Reasons, tt.words...)
			}
			for _, c := range v.Comparisons {
				if c.Verdict.Outcome == verdict.Continue {
					t.Errorf("%s against %s: continue, want a final outcome", c.B, c.A)
				}
			}
			jsonOf(t, &v)
		})
	}
}

// TestArmsSimulated simulates equal arms. At most a share of alpha of the comparisons may find a difference.
func TestArmsSimulated(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	n := gates() / 5
	rng := rand.New(rand.NewPCG(4, 4))
	wrong := 0
	for range n {
		v := verdict.GateArms(verdict.Spec{}, threeArms, rounds(t, 30, 0.05, rng, map[string]float64{}, threeArms...))
		found := false
		for _, c := range v.Comparisons {
			for _, m := range c.Verdict.Metrics {
				found = found || m.ExceedsMargin()
			}
		}
		if found {
			wrong++
		}
	}
	if float64(wrong) > 0.01*float64(n) {
		t.Errorf("%d of %d comparisons of equal arms found a difference", wrong, n)
	}
}
