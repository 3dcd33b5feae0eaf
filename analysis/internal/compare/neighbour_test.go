package compare_test

import (
	"slices"
	"strings"
	"testing"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
)

// A session beside a busy neighbour was called worse than an equal one on a quiet machine.
func TestNeighbourMakesNoFinding(t *testing.T) {
	graded := func(grade string) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Host.Noise = &runrecord.Noise{Grade: grade} }
	}
	for _, tt := range []struct {
		ofFast, ofSlow string
		want, reversed contrast.Finding
	}{
		{"quiet", "contaminated", contrast.Unclear, contrast.Unclear},
		{"quiet", "noisy", contrast.Worse, contrast.Better},
		{"contaminated", "quiet", contrast.Worse, contrast.Better},
		{"contaminated", "contaminated", contrast.Worse, contrast.Better},
	} {
		a, b := side("a", floods(fast, graded(tt.ofFast))), side("b", floods(slowly, graded(tt.ofSlow)))
		if got, reversed := first(t, a, b).Finding, first(t, b, a).Finding; got != tt.want || reversed != tt.reversed {
			t.Errorf("%+v: got %s, and reversed %s", tt, got, reversed)
		}
	}
}

func TestBusierSideIsNamed(t *testing.T) {
	busy := func(r *runrecord.Record) { r.Host.Noise = &runrecord.Noise{Grade: "contaminated"} }
	quiet, loud := side("quiet", floods(fast, func(*runrecord.Record) {})), side("loud", floods(slowly, busy))
	for busier, sides := range [][2]compare.Side{{loud, quiet}, {quiet, loud}} {
		c, err := compare.Sessions(sides[0], sides[1])
		if err != nil {
			t.Fatal(err)
		}
		base, head := c.Names()
		want := "busier for " + []string{base, head}[busier] + ":"
		if !slices.ContainsFunc(c.Differences, func(d string) bool { return strings.Contains(d, want) }) {
			t.Errorf("no %q in %q", want, c.Differences)
		}
	}
}
