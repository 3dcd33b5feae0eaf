package summary

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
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

// The line said awake=on although the CPUs could halt, and tls=off after the clients had upgraded.
func TestCaseTellsOfAwakeAndTLSAsTheyWere(t *testing.T) {
	with := func(awake workload.Awake, tls string) workload.Case {
		return workload.Case{Awake: awake, SystemSet: map[string]string{"tls": tls}}
	}
	mayHalt := finding.CodeMayHalt.Warning("idle processors may halt")
	for name, tt := range map[string]struct {
		found   []finding.Finding
		promise *runrecord.Promise
		want    workload.Case
	}{
		"as asked": {nil, &runrecord.Promise{}, with(workload.AwakeOn, "off")},
		"no loops": {[]finding.Finding{mayHalt}, nil, with(workload.AwakeOff, "off")},
		"upgraded": {nil, &runrecord.Promise{TLS: true}, with(workload.AwakeOn, "on")},
	} {
		asked := with(workload.AwakeOn, "off")
		r := runrecord.Record{Case: runrecord.Case{Key: asked.Key(), Case: asked}, Promise: tt.promise}
		r.SetFindings(tt.found)
		if diff := cmp.Diff(tt.want.Key(), caseAsItWas(&r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if diff := cmp.Diff(r.Case.Key, r.Case.Case.Key()); diff != "" {
			t.Errorf("%s: the record has changed:\n%s", name, diff)
		}
	}
}
