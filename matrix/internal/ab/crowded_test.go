package ab

import (
	"slices"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/crowded"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
	_ "felix/latencydemo/systems" // for their traits
	"felix/presets"
)

// Each system gets the ingredients that it has, in one case, and a case without readers if it stores.
func TestCrowdedAdapts(t *testing.T) {
	for system, want := range map[workload.System][]string{
		workload.SystemFelix:     {"idle_conns", "churn"},
		workload.SystemNATS:      {"idle_conns", "subjects", "churn"},
		workload.SystemMQTT:      {"idle_conns", "subjects", "churn"},
		workload.SystemJetStream: {"idle_conns", "subjects", "churn", "limit"},
	} {
		g, err := presets.Grid("ci-crowded")
		if err == nil {
			err = g.Against(grid.Server{Systems: []workload.System{system}})
		}
		if err != nil {
			t.Fatalf("%s: %v", system, err)
		}
		var got []string
		for _, ingredient := range crowded.IngredientsOf(&g.Cells[0].Case) {
			got = append(got, ingredient.ID)
			if left := ingredient.Without(g.Cells[0].Case); slices.Contains(crowded.IngredientsOf(&left), ingredient) {
				t.Errorf("%s: %s cannot be left out", system, ingredient.Name)
			}
		}
		if !slices.Equal(got, want) || len(crowded.IngredientsOf(&g.Cells[0].Case)) != len(want) {
			t.Errorf("%s: %q in %s, want %q", system, got, g.Cells[0].Key(), want)
		}
		if alone := len(g.Cells) == 2 && g.Cells[1].Case.Fanout == 0; alone != system.Traits().Stores || len(g.Cells) > 2 {
			t.Errorf("%s has %d cases", system, len(g.Cells))
		}
	}
}

// The server would report the stream's own limit, and so the gate would be refused for a setting that the user has not given.
func TestCrowdedSetsNoLimitOfANamedStream(t *testing.T) {
	g, err := presets.Grid("ci-crowded")
	if err == nil {
		err = g.Against(grid.Server{Systems: []workload.System{workload.SystemJetStream}, NamedStream: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	if c := g.Cells[0].Case; len(c.SystemSet) > 0 || c.IdleConns == 0 {
		t.Errorf("got %s, want a crowd without settings", c.Key())
	}
}

func TestThoroughGate(t *testing.T) {
	g, err := gate.FindFile("thorough", presets.GateNamed, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	merged, err := g.Grid(presets.Grid)
	if err != nil {
		t.Fatal(err)
	}
	const arms, pairs = 2, 12 // which prove a small regression
	long := merged.Cells[len(merged.Cells)-1]
	merged.Cells = merged.Cells[:len(merged.Cells)-1]
	if !long.Long || verdict.PairsToFailLong*long.Sizes.Duration > g.Budget/2 {
		t.Errorf("the last case is %+v, want a long one that can fail in half the budget", long)
	}
	if first := arms*presets.Model().Grid(merged, pairs+1) + long.Sizes.Duration; first > g.Budget || g.Budget != 45*time.Minute {
		t.Errorf("%d pairs take %v, with a budget of %v", pairs, first, g.Budget)
	}
	if _, err := gate.FindFile("thorugh", presets.GateNamed, time.Now()); err == nil {
		t.Error("a misspelt name is accepted")
	}
}
