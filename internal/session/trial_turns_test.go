package session

import (
	"os"
	"slices"
	"testing"

	"felix/internal/machine/host"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// A server that only buffers for a slow reader, as Redis does, has no disk that could catch up in the other's turn.
func TestOnlyStoresTakeNoTurns(t *testing.T) {
	c, err := workload.Case{Payload: 256, Batch: 1}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	for ack, want := range map[string]bool{runrecord.AckReceived: true, runrecord.AckStored: false, runrecord.AckReplicated: false} {
		a := &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{{Case: c}}}}
		a.Plans = []runrecord.Plan{{Promise: &runrecord.Promise{Ack: ack, SlowReader: runrecord.SlowCatchUp}}}
		if got := CanTakeTurns(nil, 0, a, a); got != want {
			t.Errorf("ack %s: takes turns: %v, want %v", ack, got, want)
		}
	}
}

// The first trial keeps the CPUs awake for both, and periodic work goes on during the other's turn.
func TestSettingsThatActOnBothTrialsTakeNoTurns(t *testing.T) {
	armWith := func(factor, level string) *Arm {
		planned := workload.PlannedCase{Case: workload.Case{Payload: 256, Batch: 1, Awake: workload.AwakeOn}}
		err := planned.Set(factor, level)
		if err == nil {
			planned.Case, err = planned.Case.Resolve()
		}
		if err != nil {
			t.Fatal(err)
		}
		return &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{planned}}}
	}
	for _, tt := range []struct {
		factor, level string
		want          bool
	}{
		{"payload", "512", true},
		{"broker.fanout_batch_size", "8", true},
		{"awake", "off", false},
		{"conn_stats", "1ms", false},
		{"broker.conn_stats_ms", "1", false},
	} {
		if got := CanTakeTurns(nil, 0, armWith("payload", "256"), armWith(tt.factor, tt.level)); got != tt.want {
			t.Errorf("%s=%s in one arm: takes turns: %v, want %v", tt.factor, tt.level, got, tt.want)
		}
	}
}

func TestStoresTakeTurnsWhileTheirSlicesAreFair(t *testing.T) {
	c, err := workload.Case{Payload: 256, Batch: 1}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	a := &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{{Case: c}, {}, {}}}}
	a.Plans = []runrecord.Plan{{Promise: &runrecord.Promise{Ack: runrecord.AckStored}}}
	pair := func(caseIndex int, head *runrecord.Record) []Done {
		return []Done{
			{Trial: Trial{Arm: &Arm{Name: "base"}, Slot: Slot{Case: caseIndex}}, Record: slicedRecord(1)},
			{Trial: Trial{Arm: &Arm{Name: "head"}, Slot: Slot{Case: caseIndex}}, Record: head},
		}
	}
	fair, busy := pair(1, slicedRecord(2)), slicedRecord(2)
	busyAtRest(busy)
	if !CanTakeTurns(fair, 0, a, a) {
		t.Error("no turns after fair slices")
	}
	if CanTakeTurns(append(fair, pair(2, busy)...), 0, a, a) {
		t.Error("turns, although the server works while it rests")
	}

	far := slicedRecord(2)
	far.Rates.Lead.RoundTripNs = 1e7
	once, again := pair(2, far), pair(2, far)
	again[0].Pair, again[1].Pair = 1, 1
	if obstacle := SliceObstacle(once, 2); obstacle != "" {
		t.Errorf("one long round trip of one arm ends the slices: %s", obstacle)
	}
	twice := append(once, again...)
	if SliceObstacle(twice, 2) == "" {
		t.Error("slices go on after two long round trips")
	}
	if CanTakeTurns(twice, 0, a, a) {
		t.Error("turns, although no case has slices that could prove them fair")
	}
	if !CanTakeTurns(append(fair, twice...), 0, a, a) {
		t.Error("no turns, although a long round trip says nothing of work that is put off")
	}
}

// A trial that shut down while the other still measured made that one's p99.
func TestTurnsLinger(t *testing.T) {
	c, err := workload.Case{Payload: 256, Batch: 1}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	trial := Trial{Arm: &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{{Case: c}}}}}
	places, err := new(Session).placesOf([]Trial{trial, trial})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range places {
		if p.leave(); !slices.Contains(p.flags, lingerFlag) {
			t.Errorf("a trial gets %q, want %s", p.flags, lingerFlag)
		}
	}
}

// Slices that cannot prove fair would only cost their pair.
func TestSlicesNeedTheServersCPUClock(t *testing.T) {
	c, err := workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	_, hasClock := host.ExactCPUNs(os.Getpid())
	for _, tt := range []struct {
		name    string
		planned workload.PlannedCase
		want    bool
	}{
		{"a case of the gate", workload.PlannedCase{Case: c}, hasClock},
		{"a parallel scout", workload.PlannedCase{Case: c, Scout: true, Parallel: true}, hasClock},
		{"another scout", workload.PlannedCase{Case: c, Scout: true}, true},
	} {
		a := &Arm{Grid: &grid.Grid{Cells: []workload.PlannedCase{tt.planned}}}
		if got := CanTakeTurns(nil, 0, a, a); got != tt.want {
			t.Errorf("%s: takes turns: %v, want %v", tt.name, got, tt.want)
		}
	}
}
