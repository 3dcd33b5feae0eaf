package verdict_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

var twoArms = []string{pairing.Base, pairing.Head}

func TestPairs(t *testing.T) {
	records := pairtest.Session(12, twoArms, pairtest.ThroughputCase, pairtest.LatencyCase)
	cases, err := pairing.Pairs(records)
	if err != nil {
		t.Fatal(err)
	}
	if len(cases) != 2 || cases[0].Name != pairtest.ThroughputCase.Key || cases[1].Name != pairtest.LatencyCase.Key || !cases[0].Case.MeasuresThroughput() || cases[1].Case.MeasuresThroughput() {
		t.Fatalf("cells %+v", cases)
	}
	for _, c := range cases {
		if len(c.Pairs) != 13 {
			t.Fatalf("%s: %d pairs, want 13", c.Name, len(c.Pairs))
		}
		for i, p := range c.Pairs {
			if p.Index != i || p.Discarded != (i == 0) || p.Base == nil || *p.Base.Arm != pairing.Base || *p.Head.Arm != pairing.Head {
				t.Fatalf("%s: pair %d: %+v", c.Name, i, p)
			}
		}
	}
	want := verdict.Gate(verdict.Spec{}, cases)
	outcome(t, want, verdict.Pass)

	// The order of the records must not matter, nor reading some of them twice.
	rng := rand.New(rand.NewPCG(1, 1))
	again := append(slices.Clone(records), records[:20]...)
	rng.Shuffle(len(again), func(i, j int) { again[i], again[j] = again[j], again[i] })
	cases, err = pairing.Pairs(again)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(cases, func(a, b pairing.PairedCase) int { return strings.Compare(b.Name, a.Name) })
	if got := verdict.Gate(verdict.Spec{}, cases); jsonOf(t, &got) != jsonOf(t, &want) {
		t.Errorf("shuffled %s, want %s", jsonOf(t, &got), jsonOf(t, &want))
	}
}

// TestPairsOfSettings checks that arms with different settings share a case only if the factor is named as an arm
// factor.
func TestPairsOfSettings(t *testing.T) {
	other := pairtest.Resolved(workload.Case{Payload: 4096, Batch: 64, BrokerSet: map[string]string{"event_batch_max_events": "1"}})
	var records []*runrecord.Record
	for i, r := range pairtest.Session(12, twoArms, pairtest.ThroughputCase) {
		if *r.Arm == pairing.Head {
			r.Case = other
		}
		r.RunID = fmt.Sprint(i)
		records = append(records, r)
	}
	cases, err := pairing.Pairs(records, "broker.event_batch_max_events")
	if err != nil || len(cases) != 1 || cases[0].Name != pairtest.ThroughputCase.Key {
		t.Fatalf("%d cells, %v, want one", len(cases), err)
	}
	outcome(t, verdict.Gate(verdict.Spec{}, cases), verdict.Pass)

	cases, err = pairing.Pairs(records)
	if err != nil || len(cases) != 2 {
		t.Fatalf("%d cells, %v, want two", len(cases), err)
	}
	v := verdict.Gate(verdict.Spec{}, cases)
	outcome(t, v, verdict.CannotJudge)
	mentions(t, v.Reasons, "different cases", "only in base", "only in head")
}
