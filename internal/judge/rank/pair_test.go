package rank_test

import (
	"fmt"
	"strings"
	"testing"

	"felix/internal/judge/rank"
	"felix/internal/show/ranks"
)

func TestRankGoesOnAsTheGateDoes(t *testing.T) {
	slowIn := func(rounds ...int) edit { return in(rounds, times(func(int) float64 { return 5 })) }
	a := at("a", 1000)
	for _, tt := range []struct {
		name         string
		servers      []server
		rounds       int
		ranks, words string
	}{
		{"equal", []server{a, at("b", 1010)}, 6, "1 a, 1 b", "a and b are within 10 % of each other"},
		{"between the margins", []server{a, at("b", 1080)}, 7, "1 a, 2 b", "a is first"},
		{"one slow trial", []server{a, at("b", 1010, slowIn(6))}, 20, "1 a, 1 b", "b in 1 of 20 trials, a in 0"},
		{"a slow mode", []server{a, at("b", 1010, slowIn(6, 11, 16))}, 20, "1 a, 1 b", "does not show that they are equal"},
		{"a slow mode of the first", []server{a, at("b", 990, slowIn(6, 11, 16))}, 20, "1 b, 1 a", "b in 3 of 20 trials, a in 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := &rank.Ranking{}
			for rounds := 1; !r.Settled; rounds++ {
				r = rank.Of(experiment(tt.servers...), play(rounds, tt.servers...))
			}
			if check(t, r, tt.ranks, 0, tt.words); r.Rounds != tt.rounds {
				t.Errorf("settled after %d rounds, want %d", r.Rounds, tt.rounds)
			}
			details := strings.Join(strings.Fields(ranks.Document(r).Text(true)), " ")
			if want := fmt.Sprintf("%d starts can miss a slow mode", tt.rounds); !strings.Contains(details, want) {
				t.Errorf("-v does not say %q: %s", want, details)
			}
		})
	}
}

func TestTooFewRoundsSayHowManyWouldDo(t *testing.T) {
	cycle := func(us ...float64) edit { return times(func(round int) float64 { return us[round%len(us)] }) }
	servers := []server{at("a", 1, cycle(163, 224, 170, 220, 180, 215)), at("b", 1, cycle(301, 254, 290, 260, 280, 265))}
	x := experiment(servers...)
	x.Spec.Looks = []int{6}
	check(t, rank.Of(x, play(6, servers...)), "1 a, 1 b", 0, "Too few rounds to name the best", "6 rounds are too few", "--trials 8")
	x.Spec.Looks = []int{8}
	check(t, rank.Of(x, play(8, servers...)), "1 a, 2 b", 0)
}
