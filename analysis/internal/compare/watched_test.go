package compare_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// Trials that are sized by a duration differ in length, which once left even a fivefold allocation without a row.
func TestSeveralTimesWorseIsShown(t *testing.T) {
	const unequal = "the trials differ in length, which --total prevents"
	type result struct {
		Finding      contrast.Finding
		Why, LeftOut string
	}
	session := func(warmup, length, bytesEach float64) compare.Side {
		var records []*runrecord.Record
		for i := range 5 {
			n := length * (1 + 0.03*float64(i))
			records = append(records, casetest.Latency(workload.Case{}, 100, counts{warmup, n, 30e6, (bytesEach + float64(i)) * n, 4 * n, 700 * n}.set))
		}
		return side("", records)
	}
	usual := session(2000, 1e4, 150)
	for _, tt := range []struct {
		name       string
		base, head compare.Side
		want       result
	}{
		{"equal", usual, usual, result{LeftOut: unequal}},
		{"five times", usual, session(2000, 9e3, 750), result{Finding: contrast.Worse}},
		{"below the floor", session(2000, 1e4, 5), session(2000, 1e4, 40), result{LeftOut: unequal}},
		{"in a fifth of the messages", usual, session(2000, 2e3, 750), result{Finding: compare.NotJudged, Why: "allocated: " + unequal}},
		{"after a shorter warm-up", usual, session(500, 1e4, 750), result{Finding: compare.NotJudged, Why: "allocated: the warm-up has not filled Felix's logs"}},
	} {
		var got result
		c := compared(t, tt.base, tt.head)
		for _, r := range c.Rows {
			if r.Metric == runrecord.AllocBytesPerDelivery {
				got.Finding, got.Why = r.Finding, r.Why
			}
		}
		for _, l := range c.LeftOut {
			if l.Metric == runrecord.AllocBytesPerDelivery {
				got.LeftOut = l.Why
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || beginsWithDifference(c) != (tt.want.Finding == contrast.Worse) {
			t.Errorf("%s: %s\n%s", tt.name, c.Conclusion(), diff)
		}
	}
}
