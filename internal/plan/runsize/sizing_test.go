package runsize_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
)

func TestSizeRule(t *testing.T) {
	const mib = 1 << 20
	normal := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 4096, MaxDeliveries: 3_000_000}
	tiny := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 32, MaxDeliveries: 3_000_000}
	wide := runsize.Sizing{WindowBytes: 256 * mib, ConnWindowBytes: 1024 * mib, MessageBytes: 4096, MaxDeliveries: 3_000_000}
	small := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 64, Fanout: 10}
	unread := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 4096, Alone: true}
	store := normal
	store.UnlimitedQueues = true
	for _, tt := range []struct {
		why    string
		s      runsize.Sizing
		r      runsize.RunProgress
		grade  runsize.Grade
		enough bool
	}{
		{"all three hold", normal, runsize.RunProgress{RunBytes: 256 * mib, PeakBacklog: 60 * mib, Elapsed: 3 * time.Second}, runsize.GradeSized, true},
		{"fits the window", normal, runsize.RunProgress{RunBytes: 63 * mib, Elapsed: 3 * time.Second}, runsize.GradeUndersized, false},
		{"past the window, with little in it", normal, runsize.RunProgress{RunBytes: 64 * mib, PeakBacklog: 16 * mib, Elapsed: time.Second}, runsize.GradeSized, true},
		{"past the window, with much in it", normal, runsize.RunProgress{RunBytes: 99 * mib, PeakBacklog: 40 * mib, Elapsed: 9 * time.Second, Level: true}, runsize.GradeUndersized, false},
		{"the window would take millions of deliveries", small, runsize.RunProgress{RunBytes: 300_000 * 64, Elapsed: time.Second}, runsize.GradeSized, true},
		{"no subscriber shows the backlog", unread, runsize.RunProgress{RunBytes: 255 * mib, Elapsed: 3 * time.Second}, runsize.GradeUndersized, false},
		{"as much again through full buffers", normal, runsize.RunProgress{RunBytes: 280 * mib, PeakBacklog: 140 * mib, Elapsed: 9 * time.Second, Level: true}, runsize.GradeSized, true},
		{"less through full buffers", normal, runsize.RunProgress{RunBytes: 279 * mib, PeakBacklog: 140 * mib, Elapsed: 9 * time.Second, Level: true}, runsize.GradeBufferAbsorbed, false},
		{"tiny messages fill buffers slowly", tiny, runsize.RunProgress{RunBytes: 32e6, PeakBacklog: 12e6, Deliveries: 10e6, Elapsed: 2 * time.Second}, runsize.GradeSized, true},
		{"tiny messages fill buffers quickly", tiny, runsize.RunProgress{RunBytes: 32e6, PeakBacklog: 17e6, Deliveries: 10e6, Elapsed: 2 * time.Second}, runsize.GradeBufferAbsorbed, true},
		{"out of time with little backlog", normal, runsize.RunProgress{RunBytes: 20 * mib, PeakBacklog: mib, Elapsed: runsize.MaxAutoTime}, runsize.GradeCapped, true},
		{"a store is never full", store, runsize.RunProgress{RunBytes: 280 * mib, PeakBacklog: 140 * mib, Elapsed: 3 * time.Second, Level: true}, runsize.GradeBufferAbsorbed, false},
		{"large but over before anything settled", normal, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: time.Second / 2}, runsize.GradeUndersized, false},
		{"too small and swallowed: too small", normal, runsize.RunProgress{RunBytes: 20 * mib, PeakBacklog: 19 * mib, Elapsed: time.Second}, runsize.GradeUndersized, false},
		{"swallowed by queues at any size", normal, runsize.RunProgress{RunBytes: 900 * mib, PeakBacklog: 300 * mib, Elapsed: 9 * time.Second}, runsize.GradeBufferAbsorbed, false},
		{"a large window counts", wide, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: 9 * time.Second}, runsize.GradeUndersized, false},
		{"bytes say nothing about tiny messages", tiny, runsize.RunProgress{RunBytes: 9 * mib, PeakBacklog: 1 * mib, Elapsed: 2 * time.Second}, runsize.GradeSized, true},
		{"a hair too short", normal, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: runsize.MinFloodTime - 1}, runsize.GradeUndersized, false},
		{"out of deliveries after 2 s", normal, runsize.RunProgress{RunBytes: 20 * mib, Deliveries: 3_000_000, Elapsed: 2 * time.Second}, runsize.GradeCapped, true},
		{"out of deliveries too early goes on", normal, runsize.RunProgress{RunBytes: 20 * mib, Deliveries: 3_000_000, Elapsed: time.Second / 2}, runsize.GradeUndersized, false},
		{"capped does not excuse a backlog", normal, runsize.RunProgress{RunBytes: 20 * mib, PeakBacklog: 6 * mib, Deliveries: 3_000_000, Elapsed: 2 * time.Second}, runsize.GradeBufferAbsorbed, true},
		{"a store grows with the run", store, runsize.RunProgress{RunBytes: 1100 * mib, PeakBacklog: 500 * mib, Backlog: 500 * mib, Elapsed: 9 * time.Second}, runsize.GradeBufferAbsorbed, true},
		{"behind a store for a moment", store, runsize.RunProgress{RunBytes: 1100 * mib, PeakBacklog: 500 * mib, Backlog: 100 * mib, Elapsed: 9 * time.Second}, runsize.GradeBufferAbsorbed, false},
		{"a limited queue will be full", normal, runsize.RunProgress{RunBytes: 1100 * mib, PeakBacklog: 500 * mib, Backlog: 500 * mib, Elapsed: 9 * time.Second}, runsize.GradeBufferAbsorbed, false},
	} {
		grade, reason := tt.s.Grade(tt.r)
		if grade != tt.grade || tt.s.MayStop(tt.r) != tt.enough {
			t.Errorf("%s: grade %s enough %v, want %s %v", tt.why, grade, tt.s.MayStop(tt.r), tt.grade, tt.enough)
		}
		if bad := grade == runsize.GradeUndersized || grade == runsize.GradeBufferAbsorbed; bad != (reason != "") {
			t.Errorf("%s: grade %s with reason %q", tt.why, grade, reason)
		}
	}
	if got, want := runsize.Window(64*mib, 16*mib, []int{1, 2, 8}), int64((16+32+64)*mib); got != want {
		t.Errorf("Window = %d, want %d", got, want)
	}
}

// A saturating load is sized in seconds, but a lead that is a large part of the run still only fills buffers.
func TestSizeOfASaturatingLoad(t *testing.T) {
	sizing := runsize.Sizing{MessageBytes: 4096, UnlimitedQueues: true, Saturating: true}
	for _, tt := range []struct {
		backlog int64 // of a run of 1 MB
		elapsed time.Duration
		mayStop bool
		grade   runsize.Grade
	}{
		{1e4, time.Second, false, runsize.GradeUndersized},
		{1e4, 2 * time.Second, true, runsize.GradeSized},
		{5e5, 10 * time.Second, false, runsize.GradeBufferAbsorbed},
		{3e6, runsize.MaxSaturateTime, true, runsize.GradeBufferAbsorbed},
		// On a slow link, two batches are a long time. At this rate the run outweighs them within its five minutes.
		{5e5, runsize.MaxSaturateTime, false, runsize.GradeBufferAbsorbed},
		{5e5, 3 * time.Minute, true, runsize.GradeBufferAbsorbed},
		{25e4, 3 * time.Minute, true, runsize.GradeSized},
	} {
		r := runsize.RunProgress{RunBytes: 1e6, PeakBacklog: tt.backlog, Backlog: tt.backlog, Elapsed: tt.elapsed}
		if grade, _ := sizing.Grade(r); grade != tt.grade || sizing.MayStop(r) != tt.mayStop {
			t.Errorf("%+v: grade %s, may stop %v", tt, grade, sizing.MayStop(r))
		}
	}
}

func TestSizeThatTheUserGives(t *testing.T) {
	const mib, buffers = 1 << 20, 90 << 20
	for _, tt := range []struct {
		why                    string
		window, bytes, backlog int64
		elapsed                time.Duration
		grade                  runsize.Grade
	}{
		{"60,000 messages on a fast machine", 16 * mib, 60_000 * 4096, 20 * mib, time.Second / 4, runsize.GradeSized},
		{"three windows", 16 * mib, 192 * mib, 48 * mib, time.Second, runsize.GradeSized},
		{"a byte less", 16 * mib, 192*mib - 1, mib, time.Second / 2, runsize.GradeUndersized},
		{"one window in a second", 16 * mib, 64 * mib, mib, time.Second, runsize.GradeSized},
		{"too short to show its backlog", 16 * mib, mib, mib, time.Millisecond, runsize.GradeUndersized},
		{"a large window", 256 * mib, 700 * mib, mib, time.Minute, runsize.GradeUndersized},
		{"the backlog of a short run", 16 * mib, 192 * mib, 49 * mib, time.Second, runsize.GradeUndersized},
		{"the backlog of a long run", 16 * mib, 900 * mib, 300 * mib, time.Minute, runsize.GradeBufferAbsorbed},
	} {
		s := runsize.Sizing{WindowBytes: tt.window, ConnWindowBytes: 4 * tt.window, MessageBytes: 4096, Given: true}
		r := runsize.RunProgress{RunBytes: tt.bytes, PeakBacklog: tt.backlog, Elapsed: tt.elapsed}
		if grade, reason := s.Grade(r); grade != tt.grade {
			t.Errorf("%s: grade %s (%s), want %s", tt.why, grade, reason, tt.grade)
		}
		total := s.SufficientTotal(r, buffers)
		if grade, reason := s.Grade(runsize.RunProgress{RunBytes: total * 4096, PeakBacklog: buffers}); grade != runsize.GradeSized {
			t.Errorf("%s: with the advised total of %d and full buffers: %s", tt.why, total, reason)
		}
	}
}

func TestSizeOfALatencyRun(t *testing.T) {
	closed := func(fanout int) workload.Case { return workload.Case{Load: workload.LoadClosed, Fanout: fanout} }
	for name, tt := range map[string]struct {
		c             workload.Case
		maxDeliveries int64
		want          [2]int64 // the total, and the extra messages of a fast run
	}{
		"one subscriber":          {closed(1), workload.DefaultMaxDeliveries, [2]int64{10_000, 30_000}},
		"ten subscribers":         {closed(10), workload.DefaultMaxDeliveries, [2]int64{2500, 7500}},
		"always enough for a p99": {closed(1000), workload.DefaultMaxDeliveries, [2]int64{1000, 2000}},
		"the user's cap":          {closed(10), 20_000, [2]int64{2000, 0}},
		"the user's larger cap":   {closed(10), 100_000, [2]int64{10_000, 0}},
		"a fixed rate":            {workload.Case{Load: workload.LoadOpen, Fanout: 10}, workload.DefaultMaxDeliveries, [2]int64{10_000, 0}},
	} {
		got := [2]int64{runsize.AutoLatencyTotal(&tt.c, tt.maxDeliveries), runsize.AutoLatencyExtra(&tt.c, tt.maxDeliveries)}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
