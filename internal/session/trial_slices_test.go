package session

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// slicedRecord returns the record of a fair trial with one second of its own and one of rest.
func slicedRecord(serverPID int) *runrecord.Record {
	return &runrecord.Record{
		Valid: true,
		Case:  runrecord.Case{Case: workload.Case{Batch: 16}},
		Slices: &runrecord.Slices{
			Count: 16, OwnNs: 1e9, RestNs: 1e9, ServerRestCPUNs: new(int64(1e7)), ClientsRestCPUNs: new(int64(1e7)),
			LongNs: 5e8, LongRateShare: 1,
		},
		Rates:     runrecord.Rates{PublishedMsgsPerSec: new(16e3), Lead: &runrecord.Lead{RoundTripNs: 2e6}},
		Processes: []runrecord.Process{{Name: "broker", Pid: &serverPID}},
	}
}

func busyAtRest(head *runrecord.Record) { *head.Slices.ServerRestCPUNs = 2e8 }

// Both trials of a biased pair are invalid, so that neither arm takes the blame.
func TestBiasedPairIsNotJudged(t *testing.T) {
	for _, tt := range []struct {
		change func(head *runrecord.Record)
		want   string
	}{
		{func(*runrecord.Record) {}, ""},
		{busyAtRest, "head: the server used 20.0 % of a CPU between slices"},
		{func(r *runrecord.Record) { *r.Slices.ClientsRestCPUNs = 1e8 }, "head: the clients used 10.0 %"},
		{func(r *runrecord.Record) { r.Slices.ServerRestCPUNs = nil }, "CPU time between its slices is unknown"},
		{func(r *runrecord.Record) { r.Slices.LongNs = 0 }, "too old to prove"},
		{func(r *runrecord.Record) { *r.Processes[0].Pid = 1 }, "the arms share one server process"},
		{func(r *runrecord.Record) { r.Rates.Lead.RoundTripNs = 1e7 }, "a round trip of 10ms is too long"},
		// This round trip is the work on the batch, and no idle time.
		{func(r *runrecord.Record) { r.Rates.Lead.RoundTripNs, *r.Rates.PublishedMsgsPerSec = 1e7, 2e3 }, ""},
		// So is this one, as the CPU time per second shows. JetStream lost its slices with ten subscribers.
		{func(r *runrecord.Record) { r.Rates.Lead.RoundTripNs, r.Slices.LongBusyShare = 1e7, 1.04 }, ""},
		{func(r *runrecord.Record) { r.Rates.Lead.RoundTripNs, r.Slices.LongBusyShare = 1e7, 1.17 }, "a round trip of 10ms is too long"},
		// After its partner has failed, a trial hardly rests.
		{func(r *runrecord.Record) { r.Slices.RestNs = 1e7 }, ""},
	} {
		for pair := range 2 {
			ended := []endedTrial{
				{Trial: Trial{Arm: &Arm{Name: "base"}, Pair: pair}, Ending: &Ending{Record: slicedRecord(1)}},
				{Trial: Trial{Arm: &Arm{Name: "head"}, Pair: pair}, Ending: &Ending{Record: slicedRecord(2)}},
			}
			tt.change(ended[1].Record)
			noteBias(ended)
			for _, e := range ended {
				e.invalidateIfBiased(e.Record)
				fair := tt.want == ""
				if !strings.Contains(e.bias, tt.want) || (e.bias == "") != fair || e.Record.Valid != (fair || pair == 0) {
					t.Errorf("pair %d, %s: bias %q, valid %v, want %q", pair, e.Arm.Name, e.bias, e.Record.Valid, tt.want)
				}
			}
		}
	}
}

func TestSliceObstacle(t *testing.T) {
	// x is busy at rest, and b has a buffer that drains then.
	for pairs, want := range map[string]bool{
		"": false, "...": false, "x": true, ".x..": false, ".x.x": true, "bb": false, "bbbbbbbb": true, ".b..b...b...": false,
	} {
		var done []Done
		for pair, state := range pairs {
			head := slicedRecord(2)
			if state == 'x' {
				busyAtRest(head)
			}
			if state == 'b' {
				head.Slices.LongRateShare = 7. / 12
			}
			done = append(done,
				Done{Trial: Trial{Arm: &Arm{Name: "base"}, Pair: pair}, Record: slicedRecord(1)},
				Done{Trial: Trial{Arm: &Arm{Name: "head"}, Pair: pair}, Record: head})
		}
		if got := SliceObstacle(done, 0); (got != "") != want {
			t.Errorf("pairs %q: obstacle %q, want one: %v", pairs, got, want)
		}
		if _, suspect := weighSlices(done, 0); suspect != (pairs == "" || pairs[0] == 'b') {
			t.Errorf("pairs %q: the next long slice is thorough: %v", pairs, suspect)
		}
		if !strings.Contains(pairs, "x") && len(done) > 0 { // a buffer flatters only its own arm
			aside := slices.Clone(done)
			for i := range aside {
				aside[i].Arm = &Arm{Name: done[i].Arm.Name, Aside: done[i].Arm.Name == "head"}
			}
			if got := SliceObstacle(aside, 0); got != "" {
				t.Errorf("%q, if head stands aside: %q", pairs, got)
			}
		}
		if got := SliceObstacle(done, 1); got != "" {
			t.Errorf("pairs %q: another cell has the obstacle %q", pairs, got)
		}
	}
}

// A parallel scout is judged on its rate, so the other side must not work during its slices.
func TestWhichScoutLeavesUnfairSlices(t *testing.T) {
	for _, parallel := range []bool{false, true} {
		g, head := &grid.Grid{Cells: []workload.PlannedCase{{Scout: true, Parallel: parallel}}}, slicedRecord(2)
		busyAtRest(head)
		done := []Done{
			{Trial: Trial{Arm: &Arm{Name: "base", Grid: g}, Pair: 1}, Record: slicedRecord(1)},
			{Trial: Trial{Arm: &Arm{Name: "head", Grid: g}, Pair: 1}, Record: head},
		}
		if got := SliceObstacle(done, 0); (got != "") != parallel {
			t.Errorf("parallel is %t, and the obstacle %q", parallel, got)
		}
	}
}

func TestWhichPairsTestTheirSlicesThoroughly(t *testing.T) {
	saturating := func(payload, fanout int, scout bool) workload.PlannedCase {
		c, err := workload.Case{Payload: payload, Batch: 16, Fanout: fanout, Load: workload.LoadSaturate}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		return workload.PlannedCase{Case: c, Scout: scout}
	}
	cases := &grid.Grid{Cells: []workload.PlannedCase{saturating(4096, 1, false), saturating(4096, 10, false), saturating(256, 10, false), saturating(64, 1, true)}}
	base, head := &Arm{Name: "base", Grid: cases}, &Arm{Name: "head", Grid: cases}
	pairOfEach := func(headsShare float64) (done []Done) {
		for i := range cases.Cells {
			ofHead := slicedRecord(2)
			ofHead.Slices.LongRateShare = headsShare
			done = append(done, Done{Trial: Trial{Arm: base, Slot: Slot{Case: i}}, Record: slicedRecord(1)},
				Done{Trial: Trial{Arm: head, Slot: Slot{Case: i}}, Record: ofHead})
		}
		return done
	}
	for name, tt := range map[string]struct {
		done []Done
		want []bool
	}{
		"the first pair":       {nil, []bool{true, false, true, false}},
		"after a fair pair":    {pairOfEach(1), []bool{false, false, false, false}},
		"after a doubtful one": {pairOfEach(0.6), []bool{true, true, true, false}},
	} {
		var got []bool
		for i := range cases.Cells {
			got = append(got, needsThoroughSlice(tt.done, Trial{Arm: base, Slot: Slot{Case: i}}))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
