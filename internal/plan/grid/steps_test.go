package grid_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
)

func TestTheCommasOfAProfileInLists(t *testing.T) {
	const low, high = "100:3s,2000:1s", "100:3s,4000:1s"
	for _, tt := range []struct {
		levels    string
		set, only []string
		want      []string
	}{
		{levels: "[500, 100:3s, 2k:1s]", want: []string{"500", low}},
		{levels: `["100: 3s, 2k: 1s", 100:3s+4k:1s]`, want: []string{low, high}},
		{levels: "[1, 2]", set: []string{"rate=100:3s,2000:1s,500"}, want: []string{low, "500"}},
		{levels: "[1, 2]", set: []string{"rate=100:3s+2k:1s,100:3s+4k:1s"}, want: []string{low, high}},
		{levels: "[575, 100:3s+2k:1s, 100:3s+4k:1s]", only: []string{"rate=100:3s,2k:1s"}, want: []string{low}},
	} {
		g := parse(t, "why: a test\nblocks:\n  - factors: {rate: "+tt.levels+"}\n")
		if err := g.Select(tt.set, tt.only); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, name := range names(g) {
			got = append(got, strings.TrimPrefix(name, "rate="))
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%+v: %s", tt, d)
		}
	}
}

// An older release knows no profile, and would resume the session at its mean.
func TestAStoredCaseWithStepsHasNoEvenRate(t *testing.T) {
	cases := parse(t, "why: a test\nblocks:\n  - factors: {rate: [100:3s+2k:1s]}\n").Cells
	text, err := json.Marshal(cases)
	if err != nil || strings.Contains(string(text), `"rate":`) {
		t.Fatalf("%v: %s", err, text)
	}
	var read []workload.PlannedCase
	if err := json.Unmarshal(text, &read); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(cases, read); d != "" {
		t.Error(d)
	}
}
