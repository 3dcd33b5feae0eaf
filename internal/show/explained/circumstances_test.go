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

func TestWritesOfASideAreNamed(t *testing.T) {
	wrote := func(bytes int64) *runrecord.Record {
		return &runrecord.Record{
			Rates: runrecord.Rates{WindowNs: 2e9, RunBytes: 1e6}, Activity: &runrecord.Activity{Server: &runrecord.ProgramActivity{WrittenBytes: &bytes}},
		}
	}
	c := explain.Case{Base: "old", Head: "new", Trials: &explain.Trials{
		Base: []*runrecord.Record{wrote(4096), {}}, Head: []*runrecord.Record{wrote(8e6), wrote(0), wrote(12e6)},
	}}
	want := []string{"new: in 2 of 3 trials, the server wrote a median of 10 MB to files (5 MB/s), for 1 MB of payload"}
	if diff := cmp.Diff(want, fileSentences(&c)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
