package session

import (
	"testing"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/internal/workload/grid"
)

// A server that only buffers for a slow reader, as Redis does, has no disk that could catch up in the other's turn.
func TestOnlyStoresTakeNoTurns(t *testing.T) {
	c, err := workload.Case{Payload: 256, Batch: 1}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	for ack, want := range map[string]bool{runrecord.AckReceived: true, runrecord.AckStored: false, runrecord.AckReplicated: false} {
		a := &Arm{Grid: &grid.Grid{Cells: []workload.Cell{{Case: c}}}, knownFlags: map[string]bool{turnFlag: true}}
		a.Plans = []runrecord.Plan{{Promise: &runrecord.Promise{Ack: ack, SlowReader: runrecord.SlowCatchUp}}}
		if got := CanTakeTurns(t.Context(), nil, 0, a, a); got != want {
			t.Errorf("ack %s: takes turns: %v, want %v", ack, got, want)
		}
	}
}

func TestStoresTakeTurnsWhileTheirSlicesAreFair(t *testing.T) {
	c, err := workload.Case{Payload: 256, Batch: 1}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	a := &Arm{Grid: &grid.Grid{Cells: []workload.Cell{{Case: c}, {}, {}}}, knownFlags: map[string]bool{turnFlag: true}}
	a.Plans = []runrecord.Plan{{Promise: &runrecord.Promise{Ack: runrecord.AckStored}}}
	pair := func(cell int, head *runrecord.Record) []Done {
		return []Done{
			{Trial: Trial{Arm: &Arm{Name: "base"}, Slot: Slot{Cell: cell}}, Record: slicedRecord(1)},
			{Trial: Trial{Arm: &Arm{Name: "head"}, Slot: Slot{Cell: cell}}, Record: head},
		}
	}
	fair, busy := pair(1, slicedRecord(2)), slicedRecord(2)
	busyAtRest(busy)
	if !CanTakeTurns(t.Context(), fair, 0, a, a) {
		t.Error("no turns after fair slices")
	}
	if CanTakeTurns(t.Context(), append(fair, pair(2, busy)...), 0, a, a) {
		t.Error("turns, although the server works while it rests")
	}
}
