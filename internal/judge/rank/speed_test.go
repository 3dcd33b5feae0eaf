package rank_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/rank"
	"felix/internal/record/runrecord"
	"felix/internal/show/ranks"
	"felix/internal/testkit/casetest"
)

// The load of a server can move the speed check, so a ranking must not rest on it.
func TestSpeedCheckChangesNoRank(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	restless := func(load float64) edit {
		return func(r *runrecord.Record) {
			speed := math.Exp(0.1 * rng.NormFloat64())
			casetest.AtSpeed(speed * load)(r)
			times(func(int) float64 { return 1 / (speed * speed) })(r)
		}
	}
	servers := []server{at("a", 100, restless(1)), at("b", 100, restless(1.05))}
	records := play(10, servers...)
	got := rank.Of(experiment(servers...), records)
	check(t, got, "1 "+got.Servers[0].Name+", 1 "+got.Servers[1].Name, 0)
	for _, r := range records {
		r.Speed = nil
	}
	if diff := cmp.Diff(ranks.Document(rank.Of(experiment(servers...), records)).Text(true), ranks.Document(got).Text(true)); diff != "" {
		t.Errorf("(-without a speed +with one):\n%s", diff)
	}
}
