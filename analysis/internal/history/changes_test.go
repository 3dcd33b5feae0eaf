package history

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// noise returns n logarithms with the standard deviation sd and the autocorrelation rho.
func noise(rng *rand.Rand, n int, sd, rho float64) []float64 {
	xs := []float64{sd * rng.NormFloat64()}
	for i := 1; i < n; i++ {
		xs = append(xs, rho*xs[i-1]+sd*math.Sqrt(1-rho*rho)*rng.NormFloat64())
	}
	return xs
}

// times multiplies the values by factor, from each of the places on.
func times(logs []float64, factor float64, places ...int) []float64 {
	for _, at := range places {
		for i := at; i < len(logs); i++ {
			logs[i] += math.Log(factor)
		}
	}
	return logs
}

// judged returns the report of --fail-on 10% on latencies with these logarithms.
func judged(series ...[]float64) *Report {
	r := &Report{Options: Options{Level: DefaultLevel, FailOn: 0.1}}
	for _, logs := range series {
		s := Series{Metric: runrecord.P50}
		for _, x := range logs {
			s.Points = append(s.Points, Point{Figure: bycase.Figure{Median: math.Exp(x)}})
		}
		r.Series = append(r.Series, s)
	}
	r.findChanges()
	return r
}

// alarms reports whether there is any change, for better or worse.
func alarms(series ...[]float64) bool {
	r := judged(series...)
	return r.Verdict() == evidence.Fail || r.count(func(s *Series) bool { return len(s.Changes) > 0 }) > 0
}

func fails(series ...[]float64) bool { return judged(series...).Verdict() == evidence.Fail }

// failsAfter reports whether one of the five sessions from the place on fails, in a history that ends with it.
func failsAfter(at int, series ...[]float64) bool {
	for n := at + 5; n > at; n-- {
		var soFar [][]float64
		for _, logs := range series {
			soFar = append(soFar, logs[:n])
		}
		if fails(soFar...) {
			return true
		}
	}
	return false
}

// wantShare checks in which percentage of seeded tries something happens.
func wantShare(t *testing.T, what string, tries int, least, most float64, happens func(*rand.Rand) bool) {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, 2))
	hits := 0
	for range tries {
		if happens(rng) {
			hits++
		}
	}
	percent := 100 * float64(hits) / float64(tries)
	t.Logf("%s: %.1f %% of %d", what, percent, tries)
	if percent < least || percent > most {
		t.Errorf("%s: %.1f %% of %d, want %v to %v %%", what, percent, tries, least, most)
	}
}

func TestSimulatedAlarms(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	for _, rho := range []float64{0, 0.7} {
		for _, n := range []int{10, 15, 20, 50, 100} {
			tries, found := min(1000, 30000/n), 90.0
			if n == 10 { // five sessions before the step say little about the noise
				found = 80
			}
			wantShare(t, fmt.Sprintf("rho %v, %d flat", rho, n), tries, 0, 5, func(rng *rand.Rand) bool {
				return alarms(noise(rng, n, 0.05, rho))
			})
			wantShare(t, fmt.Sprintf("rho %v, step of 30 %% in the last 5 of %d", rho, n), tries/2, found, 100, func(rng *rand.Rand) bool {
				return failsAfter(n-5, times(noise(rng, n, 0.05, rho), 1.3, n-5))
			})
		}
	}
}

func TestSimulatedTraps(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	grid := func(rng *rand.Rand, n int, rho float64) (series [][]float64) {
		for range 20 {
			series = append(series, noise(rng, n, 0.05, rho))
		}
		return series
	}
	creep := func(logs []float64) []float64 {
		for i := range 10 {
			times(logs, 1.02, len(logs)-1-i)
		}
		return logs
	}
	for _, rho := range []float64{0, 0.7} {
		try := func(what string, least, most float64, happens func(*rand.Rand) bool) {
			t.Helper()
			wantShare(t, fmt.Sprintf("rho %v, %s", rho, what), 200, least, most, happens)
		}
		outlier := func(rng *rand.Rand, logs []float64) []float64 {
			logs[rng.IntN(len(logs))] += math.Log(3)
			return logs
		}
		wantShare(t, fmt.Sprintf("rho %v, an outlier", rho), 2000, 0, 5, func(rng *rand.Rand) bool {
			return alarms(outlier(rng, noise(rng, 20, 0.05, rho)))
		})
		try("a step beside an outlier", 80, 100, func(rng *rand.Rand) bool {
			return failsAfter(20, times(outlier(rng, noise(rng, 25, 0.05, rho)), 1.3, 20))
		})
		try("heavy tails", 0, 5, func(rng *rand.Rand) bool {
			logs := noise(rng, 30, 0.05, rho)
			for i := range logs { // Student's t with 2 degrees of freedom
				logs[i] /= math.Sqrt(rng.ExpFloat64())
			}
			return alarms(logs)
		})
		try("a slow mode in every fifth session", 0, 5, func(rng *rand.Rand) bool {
			logs := noise(rng, 30, 0.02, rho)
			for i := range logs {
				if rng.IntN(5) == 0 {
					logs[i] += math.Log(1.3)
				}
			}
			return fails(logs)
		})
		reverted := func(rng *rand.Rand, at int) []float64 {
			return times(times(noise(rng, 25, 0.03, rho), 1.3, 10), 1/1.3, at)
		}
		try("a reverted step is seen", 90, 100, func(rng *rand.Rand) bool { return len(judged(reverted(rng, 17)).Series[0].Changes) >= 2 })
		try("a reverted step fails", 0, 5, func(rng *rand.Rand) bool { return fails(reverted(rng, 17)) })
		try("a step that was reverted two sessions ago fails", 0, 20, func(rng *rand.Rand) bool { return fails(reverted(rng, 23)) })
		try("20 flat series", 0, 5, func(rng *rand.Rand) bool { return alarms(grid(rng, 20, rho)...) })
		try("a step in one of 20 series", 75, 100, func(rng *rand.Rand) bool {
			series := grid(rng, 25, rho)
			times(series[0], 1.3, 20)
			return failsAfter(20, series...)
		})
		for _, n := range []int{11, 30} {
			try(fmt.Sprintf("10 times 2 %% at the end of %d, noise 1 %%", n), 90, 100, func(rng *rand.Rand) bool {
				return fails(creep(noise(rng, n, 0.01, rho)))
			})
		}
	}
}

func TestVerdicts(t *testing.T) {
	flat := func(n int) []float64 { return noise(rand.New(rand.NewPCG(3, 3)), n, 0.003, 0) }
	for _, tt := range []struct {
		why      string
		logs     []float64
		want     evidence.Outcome
		changes  int
		from, at int // of the regression
	}{
		{"too few sessions", times(flat(9), 2, 5), evidence.Inconclusive, 0, 0, 0},
		{"no result in the last session", append(flat(12), math.NaN()), evidence.Inconclusive, 0, 0, 0},
		{"the last two are five times worse", times(flat(30), 5, 28), evidence.Inconclusive, 0, 0, 0},
		{"the last two are five times better", times(flat(30), 0.2, 28), evidence.Pass, 0, 0, 0},
		{"below the least size", times(flat(30), 1.03, 15), evidence.Pass, 0, 0, 0},
		{"below the limit", times(flat(30), 1.08, 15), evidence.Pass, 1, 0, 0},
		{"better", times(flat(30), 0.5, 15), evidence.Pass, 1, 0, 0},
		{"worse", times(flat(30), 1.12, 15), evidence.Fail, 1, 14, 15},
		{"worse, and then no result", append(times(flat(30), 1.12, 15), math.NaN()), evidence.Fail, 1, 14, 15},
		{"small steps add up", times(flat(40), 1.03, 15, 30), evidence.Pass, 1, 0, 0},
		{"steps below the limit add up", times(flat(40), 1.07, 15, 30), evidence.Fail, 2, 14, 30},
		{"mended in part", times(times(flat(30), 1.4, 10), 0.85, 20), evidence.Fail, 2, 9, 10},
		{"mended, and broken again", times(times(flat(40), 1.3, 10, 30), 1/1.27, 20), evidence.Fail, 3, 29, 30},
		{"a gain is lost", times(times(flat(30), 0.7, 10), 1/0.7, 20), evidence.Fail, 2, 19, 20},
	} {
		r := judged(tt.logs)
		s := r.Series[0]
		if r.Verdict() != tt.want || len(s.Changes) != tt.changes || s.Regression != nil && (s.Regression.From != tt.from || s.Regression.At != tt.at) {
			t.Errorf("%s: %s, regression %+v, changes %+v; want %+v", tt.why, r.Verdict(), s.Regression, s.Changes, tt)
		}
	}
}
