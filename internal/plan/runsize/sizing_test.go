package runsize_test

import (
	"testing"
	"time"

	"felix/internal/plan/runsize"
	_ "felix/internal/testkit/hermetic"
)

func TestSizeRule(t *testing.T) {
	const mib = 1 << 20
	normal := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 4096, MaxDeliveries: 3_000_000}
	tiny := runsize.Sizing{WindowBytes: 16 * mib, MessageBytes: 32, MaxDeliveries: 3_000_000}
	wide := runsize.Sizing{WindowBytes: 256 * mib, MessageBytes: 4096, MaxDeliveries: 3_000_000}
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
		{"fits the window", normal, runsize.RunProgress{RunBytes: 255 * mib, Elapsed: 3 * time.Second}, runsize.GradeUndersized, false},
		{"large but over before anything settled", normal, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: time.Second}, runsize.GradeUndersized, false},
		{"too small and swallowed: too small", normal, runsize.RunProgress{RunBytes: 20 * mib, PeakBacklog: 19 * mib, Elapsed: time.Second}, runsize.GradeUndersized, false},
		{"swallowed by queues at any size", normal, runsize.RunProgress{RunBytes: 900 * mib, PeakBacklog: 300 * mib, Elapsed: 9 * time.Second}, runsize.GradeBufferAbsorbed, false},
		{"the larger of the floor and W counts", wide, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: 9 * time.Second}, runsize.GradeUndersized, false},
		{"bytes say nothing about tiny messages", tiny, runsize.RunProgress{RunBytes: 9 * mib, PeakBacklog: 1 * mib, Elapsed: 2 * time.Second}, runsize.GradeSized, true},
		{"a hair too short", normal, runsize.RunProgress{RunBytes: 900 * mib, Elapsed: 2*time.Second - 1}, runsize.GradeUndersized, false},
		{"out of deliveries after 2 s", normal, runsize.RunProgress{RunBytes: 20 * mib, Deliveries: 3_000_000, Elapsed: 2 * time.Second}, runsize.GradeCapped, true},
		{"out of deliveries too early goes on", normal, runsize.RunProgress{RunBytes: 20 * mib, Deliveries: 3_000_000, Elapsed: time.Second}, runsize.GradeUndersized, false},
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
		{"a byte less", 16 * mib, 192*mib - 1, mib, time.Minute, runsize.GradeUndersized},
		{"too short to show its backlog", 16 * mib, mib, mib, time.Millisecond, runsize.GradeUndersized},
		{"a large window", 256 * mib, 700 * mib, mib, time.Minute, runsize.GradeUndersized},
		{"the backlog of a short run", 16 * mib, 192 * mib, 49 * mib, time.Second, runsize.GradeUndersized},
		{"the backlog of a long run", 16 * mib, 900 * mib, 300 * mib, time.Minute, runsize.GradeBufferAbsorbed},
	} {
		s := runsize.Sizing{WindowBytes: tt.window, MessageBytes: 4096, Given: true}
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
