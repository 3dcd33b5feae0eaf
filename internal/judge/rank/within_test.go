package rank_test

import (
	"testing"

	"felix/internal/judge/rank"
)

func TestWithin(t *testing.T) {
	for _, tt := range []struct {
		rounds int
		noise  float64
		code   int
		says   string
	}{
		{8, 0, 1, "not known within 2 % for b"},
		{10, 0, 0, "for b (n=10), known within 2 %"},
		{rank.MaxRounds + 5, 0.08, 1, "not known within 2 % for b"},
	} {
		servers := []server{at("a", 100), at("b", 200, times(func(round int) float64 { return 1 + tt.noise*float64(round%5) }))}
		x := experiment(servers...)
		x.Within = 0.02
		r := rank.Of(x, play(tt.rounds, servers...))
		check(t, r, "1 a, 2 b", tt.code, tt.says)
		if r.Settled != (tt.code == 0) {
			t.Errorf("%+v: settled is %v", tt, r.Settled)
		}
	}
}
