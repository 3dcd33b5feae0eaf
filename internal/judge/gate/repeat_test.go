package gate_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/testkit/pairtest"
)

func TestRepeatNamesWhatHasFailed(t *testing.T) {
	cases := &grid.Grid{Cells: []workload.PlannedCase{{Name: "slow", Case: pairtest.LatencyCase.Case}, {Name: "faulty", Case: pairtest.ThroughputCase.Case}}}
	for _, tt := range []struct {
		why    string
		slower float64 // as a logarithm
		losses int
		want   string
	}{
		{"one fault beside a regression", 0.5, 1, "matrix ab -v --case 'lone messages'"},
		{"faults that blame head", 0.5, 8, "matrix ab -v --case 'batches of 4 KiB'"},
		{"one fault alone", 0, 1, "matrix ab -v --case 'batches of 4 KiB'"},
	} {
		x := &gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: pairing.Base, Grid: cases}, {Name: pairing.Head, Grid: cases}}, RepeatArgs: []string{"-v"}}
		records := pairtest.Session(12, x.ArmNames(), pairtest.LatencyCase, pairtest.ThroughputCase)
		for _, r := range records {
			switch {
			case *r.Arm != pairing.Head:
			case r.Case.Key == pairtest.LatencyCase.Key:
				pairtest.Set(r, tt.slower, 0)
			case *r.Pair < tt.losses:
				pairtest.Lose(r)
			}
		}
		v := gate.Judge(x, x.Spec, records).(gate.TwoArms)
		if diff := cmp.Diff(tt.want, v.RepeatCommand); diff != "" {
			t.Errorf("%s (-want +got):\n%s%q", tt.why, diff, v.Reasons)
		}
	}
}
