package drivertest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

func TestSharing(t *testing.T) { testSharing(t, memorySystem) }

// One message of one of two groups is mishandled. The record must name it, and nothing else.
func TestGroupFaults(t *testing.T) {
	racetest.Heavy(t)
	type set = map[string]string
	tests := map[string]struct {
		fault  string
		set    set
		reason string // "" if the guarantee allows the fault
	}{
		"lost":                   {"lose", nil, "1 of 320 expected messages unaccounted"},
		"lost, at least once":    {"lose", set{"delivery": driver.AtLeastOnce}, "1 of 320 acknowledged messages lost, though delivery is at least once"},
		"doubled":                {"double", nil, "1 duplicate messages"},
		"doubled, at least once": {"double", set{"delivery": driver.AtLeastOnce}, ""},
		"swapped, per partition": {"swap", nil, "1 messages reordered, though their order is promised"},
		"swapped, per key":       {"swap", set{"order": driver.OrderPerKey}, "1 messages reordered, though their order is promised"},
		"swapped, no order":      {"swap", set{"order": driver.OrderNone}, ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			c := workload.Case{System: memorySystem, Fanout: 2, GroupSize: 4, Partitions: 12, Keys: 30, SystemSet: set{"fault": tt.fault}}
			maps.Copy(c.SystemSet, tt.set)
			r := trialtest.Run(t, c, func(s *runplan.Spec) {
				if tt.fault == "lose" { // the drain waits this long for the message
					s.Sizes.IdleTimeout = 2 * time.Second
				}
			})
			var want []string
			if tt.reason != "" {
				want = []string{"group 0.1: " + tt.reason}
			}
			reasons := calm.Reasons(r).Texts()
			if !slices.Equal(reasons, want) {
				t.Errorf("reasons %q, want %q", reasons, want)
			}
			good, bad := r.Subscribers[0], r.Subscribers[1]
			if good.Delivered != 320 || len(slices.Concat(good.Missing, good.Duplicated, good.Reordered)) > 0 {
				t.Errorf("the other group: %+v", good)
			}
			checkOnlyFault(t, r, bad, tt.fault)
		})
	}
}

func checkOnlyFault(t *testing.T, r *runrecord.Record, group runrecord.Subscriber, fault string) {
	t.Helper()
	counts := map[string]int64{"lose": r.Counts.Lost, "double": r.Counts.Duplicate, "swap": r.Counts.Reordered}
	for kind, ranges := range map[string][]runrecord.Missing{"lose": group.Missing, "double": group.Duplicated, "swap": group.Reordered} {
		var count int64
		var want []runrecord.Missing
		if kind == fault {
			count = 1
			if r.Promise.Order != driver.OrderNone {
				want = []runrecord.Missing{{FirstSeq: faultySeq, LastSeq: faultySeq}}
			}
		}
		if counts[kind] != count || !slices.Equal(ranges, want) {
			t.Errorf("%s: %d messages, %v; want %d, %v", kind, counts[kind], ranges, count, want)
		}
	}
	var served int64
	for _, n := range group.Members {
		served += n
	}
	if len(group.Members) != 4 || served != group.Delivered {
		t.Errorf("members %v, want 4 that add up to %d", group.Members, group.Delivered)
	}
}

// The other members run ahead of one that stalls. Its messages must still count against the lead, and the drain must wait.
func TestSaturateWithStalledMember(t *testing.T) {
	const lead, payload = 64 << 10, 1024
	c := workload.Case{System: memorySystem, Payload: payload, GroupSize: 4, Partitions: 100, Load: workload.LoadSaturate, Lead: lead}
	const stall = 150 * time.Millisecond
	c.Stall = levels.Stalls{{Which: levels.SubscriberSet{Index: 3}, For: stall}}
	r := trialtest.Run(t, c, func(s *runplan.Spec) { s.Sizes.Total = 4000 })
	trialtest.MustBeComplete(t, r)
	// By the highest sequence number, the stalled member's whole share would have been published. A busy machine adds probes.
	if peak := r.Rates.PeakBacklogBytes; peak > 4*lead {
		t.Errorf("peak backlog of %d bytes with a lead of %d", peak, lead)
	}
	if members := r.Subscribers[0].Members; !slices.Equal(members, []int64{1000, 1000, 1000, 1000}) {
		t.Errorf("members got %v, want 1000 each", members)
	}
}

func TestSystemRefusesWhatItLacks(t *testing.T) {
	for want, c := range map[string]workload.Case{
		"--group-size 2: plain has no consumer groups": {System: plainSystem, GroupSize: 2},
		"--partitions 3: plain has no partitions":      {System: plainSystem, Partitions: 3},
		"--keys 1: plain has no message keys":          {System: plainSystem, Keys: 1},
		"--group-size 2: felix has no consumer groups": {GroupSize: 2},
	} {
		if _, err := target.Resolve(runplan.Spec{Case: c}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
	for _, c := range []workload.Case{
		{System: plainSystem, GroupSize: 1, Partitions: 1},
		{System: memorySystem, GroupSize: 4, Partitions: 10_000},
		{System: memorySystem, Streams: 10_000},
	} {
		if _, err := target.Resolve(runplan.Spec{Case: c}); err != nil {
			t.Error(err)
		}
	}
}
