package redis

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

// Valkey 9.1 held 282 MB for a paused subscriber, of which the run said that it would be cut off.
func TestUncountedMessagesAreBuffered(t *testing.T) {
	for name, tt := range map[string]struct {
		payload           int
		from, limit, want string
	}{
		"Redis":             {64 << 10, "", "32mb", driver.SlowCutOff},
		"Valkey":            {64 << 10, "16384", "32mb", driver.SlowCatchUp},
		"a small message":   {16<<10 - 1, "16384", "32mb", driver.SlowCutOff},
		"one fills the cap": {1 << 20, "16384", "1mb", driver.SlowCutOff},
	} {
		set, err := driver.Configure(pubSub{}, driver.PolicyProduction, map[string]string{setOutputBuffer: tt.limit})
		if err != nil {
			t.Fatal(err)
		}
		set[factUncounted] = tt.from
		p, _ := pubSub{}.Promise(&driver.Trial{Case: driver.Case{Payload: tt.payload}, Set: set})
		if diff := cmp.Diff(tt.want, p.SlowReader); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestUncountedOutputFollowsTheMemory(t *testing.T) {
	u := uncountedOutput{survey: &survey{}}
	var got []int64
	for _, look := range []struct{ used, counted int64 }{{1000, 0}, {5000, 0}, {9000, 10}, {12000, 20}, {3000, 10}, {20000, 0}} {
		u.survey.latest = &memoryInfo{all: look.used}
		got = append(got, u.addTo(look.counted))
	}
	if diff := cmp.Diff([]int64{0, 0, 4000, 7000, 10, 0}, got); diff != "" {
		t.Errorf("bytes that wait (-want +got):\n%s", diff)
	}
}
