package session

import (
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/internal/workload/grid"
)

func TestDropsUntold(t *testing.T) {
	newArm := func() *Arm {
		return &Arm{Grid: &grid.Grid{Cells: []workload.Cell{{Case: workload.Case{System: workload.SystemMQTT}}}}}
	}
	arm, other := newArm(), newArm()
	trial := func(a *Arm, edit func(*runrecord.Record)) Done {
		r := &runrecord.Record{Valid: true, Lossless: runrecord.LosslessNo}
		r.Case.System, r.Findings = workload.SystemMQTT, runrecord.Findings{runrecord.CodeUnobserved.Warning("no count")}
		edit(r)
		return Done{Trial: Trial{Arm: a}, Record: r}
	}
	untold := trial(arm, func(*runrecord.Record) {})
	told := trial(arm, func(r *runrecord.Record) { r.Counts.Dropped.Subscriber = new(int64) })
	for _, tt := range []struct {
		name string
		done []Done
		want bool
	}{
		{"the first trial", nil, false},
		{"asked in vain", []Done{untold}, true},
		{"one late answer", []Done{told, untold}, false},
		{"one lucky answer", []Done{told, untold, untold}, true},
		{"the other side", []Done{trial(other, func(*runrecord.Record) {})}, false},
		{"another system", []Done{trial(arm, func(r *runrecord.Record) { r.Case.System = workload.SystemNATS })}, false},
		{"losses that the count does not explain", []Done{trial(arm, func(r *runrecord.Record) { r.Counts.Lost = 1 })}, false},
		{"never asked", []Done{trial(arm, func(r *runrecord.Record) { r.Findings = nil })}, false},
	} {
		if got := dropsUntold(tt.done, Trial{Arm: arm}); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
