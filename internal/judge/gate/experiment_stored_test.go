package gate_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/gate"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/pairtest"
)

// The note must be given for a session of an older release alone, also after resuming it has written its file again.
func TestOlderSessionSaysWhoseRulesJudgeIt(t *testing.T) {
	const stored = "testdata/nats-loop-flood"
	older, err := gate.ReadExperiment(stored)
	if err != nil {
		t.Fatal(err)
	}
	threeArms, current := *older, *older
	threeArms.Arms = append(slices.Clone(older.Arms), older.Arms[1])
	threeArms.Arms[2].Name = "third"
	current.Spec.OfOlderRelease = false
	for name, tt := range map[string]struct {
		x    *gate.Experiment
		want bool
	}{"older": {older, true}, "older with three arms": {&threeArms, true}, "current": {&current, false}} {
		dir := t.TempDir()
		if err := tt.x.Write(dir); err != nil {
			t.Fatal(err)
		}
		x, err := gate.ReadExperiment(dir)
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(gate.Judge(x, x.Spec, pairtest.Session(8, x.ArmNames(), pairtest.LatencyCase)))
		if got := strings.Contains(string(text), "today's rules judge it"); err != nil || got != tt.want {
			t.Errorf("%s: the note is given: %t, want %t; error %v", name, got, tt.want, err)
		}
	}
}
