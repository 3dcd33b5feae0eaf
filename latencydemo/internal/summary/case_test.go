package summary

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func TestCaseTellsWhetherAContainerWasBound(t *testing.T) {
	const asked, unbound workload.CPUs = "broker=0,pub=1,sub=1", "pub=1,sub=1"
	in := func(local bool, cpus string) *runrecord.ServerSet {
		return &runrecord.ServerSet{Whole: local, Containers: []runrecord.Container{{CPUs: cpus}}}
	}
	for name, tt := range map[string]struct {
		set  *runrecord.ServerSet
		seen *string
		want workload.CPUs
	}{
		"no container":             {nil, nil, asked},
		"bound by the engine":      {in(true, "0"), new("0"), asked},
		"bound by affinity":        {in(true, ""), new("0"), asked},
		"an engine that only says": {in(true, "0"), new("0-1"), unbound},
		"killed":                   {in(true, "0"), nil, asked},
		"in a virtual machine":     {in(false, "0"), nil, unbound},
	} {
		c, want := workload.Case{CPUs: asked}, workload.Case{CPUs: tt.want}
		r := runrecord.Record{
			Case: runrecord.Case{Key: c.Key(), Case: c}, ServerSet: tt.set, Processes: []runrecord.Process{{Name: "broker", CPUs: tt.seen}},
		}
		if diff := cmp.Diff(want.Key(), caseAsItWas(&r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
