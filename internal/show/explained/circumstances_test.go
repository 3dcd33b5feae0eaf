package explained

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/explain"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

func TestLimitsOfASideAreNamed(t *testing.T) {
	limited := func(periods int64) *runrecord.Record {
		return &runrecord.Record{ServerSet: &runrecord.ServerSet{Throttling: &runrecord.Throttling{LimitCores: 0.5, Periods: periods}}}
	}
	killed := limited(0)
	killed.Invalidate(finding.CodeOutOfMemory.Reason("text"))
	c := explain.Case{Base: "old", Head: "new", Trials: &explain.Trials{
		Base: []*runrecord.Record{limited(0), {}}, Head: []*runrecord.Record{limited(3), limited(1)}, HeadInvalid: []*runrecord.Record{killed},
	}}
	want := []string{
		"the server of new was killed for lack of memory in 1 of 3 trials",
		"the server of new was throttled by its quota of 0.5 CPUs in 2 of 3 trials",
	}
	if diff := cmp.Diff(want, limitsParagraph(&c).Lines); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
