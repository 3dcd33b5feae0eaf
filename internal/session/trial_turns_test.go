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
		if got := CanTakeTurns(t.Context(), 0, a, a); got != want {
			t.Errorf("ack %s: takes turns: %v, want %v", ack, got, want)
		}
	}
}
