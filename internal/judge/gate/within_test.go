package gate_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestWithin(t *testing.T) {
	type answer struct {
		Outcome     verdict.Outcome
		GoesOn, Met bool
	}
	worseBy := func(change, noise float64) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			pairtest.Set(r, 0.001*float64(*r.Pair)+change+noise*float64(*r.Pair%5-2), 0)
		}
	}
	for _, tt := range []struct {
		why   string
		pairs int
		head  func(*runrecord.Record)
		want  answer
	}{
		{"a quiet gain", 10, worseBy(-0.04, 0.002), answer{Outcome: verdict.Pass, Met: true}},
		{"too few pairs", 9, worseBy(-0.04, 0.002), answer{Outcome: verdict.Inconclusive, GoesOn: true}},
		{"a noisy gain", 20, worseBy(-0.2, 0.05), answer{Outcome: verdict.Inconclusive, GoesOn: true}},
		{"beyond the last pair of the gate", 70, worseBy(-0.3, 0.08), answer{Outcome: verdict.Inconclusive, GoesOn: true}},
		{"a noisy regression", 20, worseBy(0.4, 0.05), answer{Outcome: verdict.Fail, GoesOn: true}},
		{"a quiet regression", 10, worseBy(0.4, 0.002), answer{Outcome: verdict.Fail, Met: true}},
		{"head loses messages", 9, pairtest.Lose, answer{Outcome: verdict.Fail}},
	} {
		x := &gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: pairing.Base}, {Name: pairing.Head}}, Within: 0.02}
		records := pairtest.Session(tt.pairs, x.ArmNames(), pairtest.LatencyCase)
		for _, r := range records {
			if *r.Arm == pairing.Head {
				tt.head(r)
			}
		}
		_, wanted, _ := gate.Decide(x, x.Spec, records)
		ended, _ := gate.BaseAndHead(gate.Judge(x, x.Spec, records))
		got := answer{ended.Outcome, len(wanted) > 0, ended.Within != nil && ended.Within.Unmet == 0}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s%v", tt.why, diff, ended.Reasons)
		}
	}
}
