package gate

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/settings"
	"felix/internal/judge/verdict"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

func TestMutedSettingsComeFirst(t *testing.T) {
	const (
		oneCPU = " could not matter as it does with several CPUs: every proved case binds the server to one. Try --grid ci-throughput"
		short  = " could not matter as it does when queues fill: every proved case keeps them short. Try --grid ci-throughput"
	)
	bound := workload.PlannedCase{Case: workload.Case{Load: workload.LoadSaturate, CPUs: "broker=0,pub=1,sub=1"}}
	free := workload.PlannedCase{Case: workload.Case{Load: workload.LoadSaturate}}
	flood := workload.PlannedCase{Case: workload.Case{Load: workload.LoadFlood}}
	scout := flood
	scout.Scout = true
	for _, tt := range []struct {
		name       string
		base, head []string
		cases      []workload.PlannedCase
		want       []string
	}{
		{"threads on one CPU", nil, []string{"procs=1"}, []workload.PlannedCase{bound}, []string{"procs" + oneCPU}},
		{"a scout proves nothing", []string{"procs=2"}, []string{"procs=1"}, []workload.PlannedCase{bound, scout}, []string{"procs" + oneCPU}},
		{"threads without a binding", nil, []string{"procs=1"}, []workload.PlannedCase{bound, free}, nil},
		{"the same on both sides", []string{"procs=1"}, []string{"procs=1", "payload=64"}, []workload.PlannedCase{bound}, nil},
		{"a queue that cannot fill", nil, []string{"broker.pub_queue_depth=8"}, []workload.PlannedCase{free}, []string{"broker.pub_queue_depth" + short}},
		{"a queue that fills", nil, []string{"broker.pub_queue_depth=8"}, []workload.PlannedCase{free, flood}, nil},
		{
			"both kinds, and a variable", nil, []string{"env.FELIX_CORE_SHARDS=2", "policy=production"}, []workload.PlannedCase{bound},
			[]string{"broker.core_shards" + oneCPU, "policy" + short},
		},
	} {
		g := &grid.Grid{Cells: tt.cases}
		x := Experiment{Kind: KindAB, Spec: verdict.Spec{Scouting: true}, Arms: []Arm{{Name: "base", Set: tt.base, Grid: g}, {Name: "head", Set: tt.head, Grid: g}}}
		judged := x.withNotes(verdict.Verdict{Reasons: []verdict.Reason{verdict.Reason{}.Saying("its own reason")}})
		if diff := cmp.Diff(append(tt.want, "its own reason"), verdict.Wording{}.All(judged.Reasons)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestMutingsKnowFelixsSettings(t *testing.T) {
	var listed, existing []string
	for _, m := range mutings {
		listed = append(listed, m.settings...)
	}
	for _, key := range settings.Keys() {
		name := key.Section + "." + key.Name
		if existing = append(existing, name); strings.HasPrefix(key.Help, "checkpoint") && !slices.Contains(listed, name) {
			t.Errorf("%s bounds a queue, but no muting lists it", name)
		}
	}
	for _, name := range listed {
		section, _, _ := strings.Cut(name, ".")
		if slices.Contains([]string{"broker", "client", "transport"}, section) && !slices.Contains(existing, name) {
			t.Errorf("Felix has no setting %s", name)
		}
	}
}
