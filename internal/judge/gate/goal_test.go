package gate_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/testkit/racetest"
)

const goal gate.Goal = 0.02

func TestMorePairs(t *testing.T) {
	for _, tt := range []struct {
		why          string
		low, high    float64
		n, run, want int
	}{
		{"met", 0.99, 1.01, 10, 10, 0},
		{"narrow, but too few", 0.99, 1.01, 7, 7, 3},
		{"twice too wide above", 0.99, 1.04, 10, 10, 30},
		{"twice too wide below", 1 / 1.04, 1.01, 10, 10, 30},
		{"three pairs for each server", 0.99, 1.01, 4, 12, 18},
		{"no interval", math.NaN(), math.NaN(), 1, 1, 9},
		{"never a value", math.NaN(), math.NaN(), 0, 10, 0},
		{"out of reach", 0.5, 2, 10, 10, 490},
		{"given up", 0.5, 2, 500, 500, 0},
	} {
		got := goal.MorePairs(compare.Cell{Change: contrast.Within(1, tt.low, tt.high), Pairs: tt.n}, tt.run)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.why, diff)
		}
	}
}

// sequential returns the interval that the main figure has in a gate of one case.
func sequential(changes []float64) compare.Cell {
	return compare.OfPairs(compare.Pairs, changes).At(compare.OneCase(1).SequentialLevel(compare.Main, 0))
}

// The interval at which the rule stops has the true ratio in at least 93 % of sessions.
func TestCoverage(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const truth = 0.96
	for _, tt := range []struct {
		noise, wild float64 // of a pair; and the share of the trials of each side that take twice as long
		sessions    int
	}{{0.01, 0, 4000}, {0.02, 0, 4000}, {0.03, 0, 2000}, {0.04, 0, 1000}, {0.05, 0, 500}, {0.08, 0, 100}, {0.03, 0.05, 1000}} {
		rng := rand.New(rand.NewPCG(1, 2))
		trial := func() float64 {
			if rng.Float64() < tt.wild {
				return math.Ln2
			}
			return tt.noise / math.Sqrt2 * rng.NormFloat64()
		}
		covered, pairs := 0, []float64{}
		for range tt.sessions {
			var changes []float64
			var e compare.Cell
			for goal.MorePairs(e, len(changes)) > 0 {
				base, head := trial(), trial()
				changes = append(changes, math.Log(truth)+head-base)
				e = sequential(changes)
			}
			if pairs = append(pairs, float64(e.Pairs)); e.Low <= truth && truth <= e.High {
				covered++
			}
		}
		share := float64(covered) / float64(tt.sessions)
		t.Logf("%+v: covered in %.1f %%, after a median of %v pairs", tt, 100*share, stat.Median(pairs))
		if share < 0.93 {
			t.Errorf("%+v: want at least 93 %%", tt)
		}
	}
}

func TestFirstForecastHoldsThePairsNeeded(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const sessions, noise = 200, 0.06
	rng, told, held := rand.New(rand.NewPCG(1, 2)), 0, 0
	for range sessions {
		var changes []float64
		var least, most float64
		at, known := 0, false
		for more := 1; more > 0; {
			changes = append(changes, noise*rng.NormFloat64())
			more = goal.MorePairs(sequential(changes), len(changes))
			if !known {
				at = len(changes)
				least, most, known = gate.Forecast(at, at, float64(more))
			}
		}
		if known {
			told++
		}
		if took := float64(len(changes) - at); known && least <= took && took <= most {
			held++
		}
	}
	t.Logf("%d of %d ranges held", held, told)
	if told < sessions*9/10 || held < told*85/100 {
		t.Error("want a range in 90 % of the sessions, of which 85 % hold")
	}
}
