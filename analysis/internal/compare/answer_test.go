package compare_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

func TestAnswerQuestions(t *testing.T) {
	around := func(rate float64) []float64 {
		out := []float64{0.99, 1, 1.01, 0.995, 1.005, 1.002, 0.998}
		for i := range out {
			out[i] *= rate
		}
		return out
	}
	answers := map[grid.Trend]string{
		grid.Flat: "it is flat", grid.Rises: "it rises", grid.Falls: "it falls", grid.Peaks: "it peaks", grid.Dips: "it dips",
	}
	for _, tt := range []struct {
		name  string
		rates map[int][]float64
		want  grid.Trend
		says  string
	}{
		{"flat", map[int][]float64{1: around(100), 2: around(103), 4: around(101)}, grid.Flat,
			"delivered stays within 3 % from publishers=1 (100.0 MB/s) to publishers=4 (101.0 MB/s) (n=7), so it is flat"},
		{"rises", map[int][]float64{1: around(100), 2: around(150), 4: around(152)}, grid.Rises,
			"rises by 52 % from publishers=1 (100.0 MB/s) to publishers=4 (152.0 MB/s) (n=7), so it rises"},
		{"falls", map[int][]float64{1: around(100), 2: around(99), 4: around(50)}, grid.Falls, "falls by 50 %"},
		{"peaks", map[int][]float64{1: around(100), 2: around(150), 4: around(120)}, grid.Peaks,
			"highest at publishers=2 (150.0 MB/s): 50 % more than at publishers=1 (100.0 MB/s), and 25 % more than at publishers=4"},
		{"dips", map[int][]float64{1: around(100), 2: around(50), 4: around(80)}, grid.Dips, "lowest at publishers=2"},
		{"noisy", map[int][]float64{1: {100, 50, 120, 80, 100, 90, 70}, 2: {90, 120, 50, 70, 110, 100, 80}, 4: {60, 110, 90, 120, 70, 100, 95}}, grid.Unclear,
			"shows no significant change"},
		{"one trial", map[int][]float64{1: {100}, 2: {200}, 4: {300}}, grid.Unclear,
			"too few trials to tell how delivered changes from publishers=1 (100.0 MB/s) to publishers=4 (300.0 MB/s) (n=1): measure it again with --trials 5"},
		{"nothing valid", map[int][]float64{1: around(100)}, grid.Unclear, "Too few cases"},
	} {
		s := levels(tt.rates)
		q := grid.Question{Text: "Does it?", Factor: "publishers", Levels: []string{"1", "2", "4"}, Answers: answers}
		for _, publishers := range []int{1, 2, 4} {
			c := flood(1).Case.Case
			c.Publishers = publishers
			q.Keys = append(q.Keys, c.Key())
		}
		got := compare.AnswerQuestions([]grid.Question{q}, s)
		if len(got) != 1 || got[0].Trend != tt.want || !strings.Contains(got[0].Sentence(), tt.says) {
			t.Errorf("%s: %+v, want %s and %q", tt.name, got, tt.want, tt.says)
		}
		if n := len(got[0].Levels); n != len(tt.rates) {
			t.Errorf("%s: %d levels, want %d", tt.name, n, len(tt.rates))
		}
		s.Cells[0].Case.System, s.Cells[0].Promise = workload.SystemJetStream, &runrecord.Promise{Ack: runrecord.AckStored}
		text := compare.AnswerQuestions([]grid.Question{q}, s)[0].Sentence()
		if compared := len(tt.rates) > 1; strings.Contains(text, "UNEQUAL") != compared {
			t.Errorf("%s, with unequal guarantees: %s", tt.name, text)
		}
	}
}

// From 1 to 4 publishers, a flat trend rules out a change of 21 %. However the trials scatter, a larger one is seldom called flat.
func TestFlatIsEarned(t *testing.T) {
	const sessions, trials = 100, 6
	q := grid.Question{Factor: "publishers", Levels: []string{"1", "4"}}
	for _, publishers := range []int{1, 4} {
		c := flood(1).Case.Case
		c.Publishers = publishers
		q.Keys = append(q.Keys, c.Key())
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		ratio, scatter float64
		least, most    int // flat sessions
	}{
		{1, 0.05, 90, sessions},
		{1.22, 0.05, 0, 5},
		{1.22, 0.1, 0, 5},
		{1.22, 0.3, 0, 5},
	} {
		flat := 0
		for range sessions {
			rates := map[int][]float64{}
			for range trials {
				rates[1] = append(rates[1], 100*math.Exp(tt.scatter*rng.NormFloat64()))
				rates[4] = append(rates[4], 100*tt.ratio*math.Exp(tt.scatter*rng.NormFloat64()))
			}
			if compare.AnswerQuestions([]grid.Question{q}, levels(rates))[0].Trend == grid.Flat {
				flat++
			}
		}
		if flat < tt.least || flat > tt.most {
			t.Errorf("ratio %v, scatter %v: %d of %d sessions are flat, want %d to %d", tt.ratio, tt.scatter, flat, sessions, tt.least, tt.most)
		}
	}
}

func TestNoConclusionFromLevelsWithOtherThreads(t *testing.T) {
	q := grid.Question{Factor: "publishers", Levels: []string{"1", "2"}, Answers: map[grid.Trend]string{grid.Falls: "they contend"}}
	var records []*runrecord.Record
	for level, rate := range []float64{300, 200} {
		c := casetest.Flood
		c.Publishers = level + 1
		for trial := range 6 {
			numbered := func(r *runrecord.Record) { r.Trial = &trial }
			records = append(records, casetest.Record(c, rate, numbered, casetest.ChosenThreads(2, float64(level))))
		}
		q.Keys = append(q.Keys, records[len(records)-1].Case.Key)
	}
	a := compare.AnswerQuestions([]grid.Question{q}, compare.Side{Cells: bycase.Group(records)})[0]
	want := []string{
		"unequal server threads: 1 for publishers=1; 2 for publishers=2. With that, delivered falls by 33 % from publishers=1 (300.0 MB/s) to " +
			"publishers=2 (200.0 MB/s) (n=6). No conclusion about publishers follows: measure again with one value of --procs for all trials",
		"the levels of publishers ran with unequal server threads, so no conclusion can be drawn",
	}
	if diff := cmp.Diff(want, []string{a.Sentence(), a.Finding()}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
