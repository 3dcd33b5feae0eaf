package unvaried_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// Whichever flaws one side has, exactly those are found that the caller asks about, and in either order of the sides.
func TestDrawnObstacles(t *testing.T) {
	builds := 0
	flaws := []struct {
		obstacle unvaried.Obstacles
		edit     edit
	}{
		{unvaried.OtherHost, func(r *runrecord.Record) { r.Host.Fingerprint = "other" }},
		{unvaried.Instrumented, func(r *runrecord.Record) { r.Perturbed = []string{"qlog"} }},
		{unvaried.DistortingBuild, func(r *runrecord.Record) { r.Build.Coverage = true }},
		{unvaried.MixedBuilds, func(r *runrecord.Record) { builds++; r.Build.BinarySHA256 = new(strconv.Itoa(builds)) }},
		{unvaried.OtherToolchain, func(r *runrecord.Record) { r.Build.Go = "go1.1" }},
		{unvaried.OtherBench, func(r *runrecord.Record) { r.Build.BenchDigest = new("other") }},
		{unvaried.Imposed, func(r *runrecord.Record) { r.Host.AwakeBy = new(runrecord.AwakeByLoops) }},
	}
	sound := func(r *runrecord.Record) { r.Build.Go, r.Build.BenchDigest = "go1.2", new("bench") }
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var want unvaried.Obstacles
		edits := []edit{sound}
		for _, f := range flaws {
			if follows := f.obstacle == unvaried.Imposed && want.Has(unvaried.OtherHost); random.IntN(3) == 0 && !follows {
				want, edits = want|f.obstacle, append(edits, f.edit)
			}
		}
		a, b := unvaried.SideOf("a", trials(3, casetest.Flood, sound)), unvaried.SideOf("b", trials(3, casetest.Flood, edits...))
		asked := unvaried.Obstacles(random.Uint32())
		got := []unvaried.Obstacles{asked.Between(a, b, runrecord.P50), asked.Between(b, a, runrecord.P50)}
		if diff := cmp.Diff([]unvaried.Obstacles{want & asked, want & asked}, got); diff != "" {
			t.Fatalf("flaws %b, asked %b (-want +got):\n%s", want, asked, diff)
		}
	}
}
