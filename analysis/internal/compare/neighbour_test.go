package compare_test

import (
	"testing"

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
		want, reversed contrast.Direction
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
