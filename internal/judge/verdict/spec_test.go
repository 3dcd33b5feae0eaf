package verdict_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestWaivers(t *testing.T) {
	now := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	good := verdict.Waiver{Metric: runrecord.DeliveredBytesPerSec, Case: pairtest.ThroughputCase.Key, Ceiling: 0.3, Reason: "checksums", Expiry: now.AddDate(0, 1, 0)}
	cpu := good
	cpu.Metric = runrecord.CPUSecondsPerGB
	with := func(change func(w *verdict.Waiver)) []verdict.Waiver {
		w := good
		change(&w)
		return []verdict.Waiver{w, cpu}
	}
	for _, tt := range []struct {
		name    string
		waivers []verdict.Waiver
		worse   float64
		want    verdict.Outcome
		words   []string
	}{
		{"accepted", []verdict.Waiver{good, cpu}, 1.2, verdict.Pass, nil},
		{"without", nil, 1.2, verdict.Fail, []string{"significantly more than 4.8 % lower"}},
		{"above the ceiling", []verdict.Waiver{good, cpu}, 1.5, verdict.Fail, []string{"delivered is", "significantly more than 23.1 % lower"}},
		{"only one metric", []verdict.Waiver{good}, 1.2, verdict.Fail, []string{"CPU is", "significantly more than 5.0 % higher"}},
		{"of a slowdown between the margins", []verdict.Waiver{good, cpu}, 1.07, verdict.Pass, nil},
		{"unused", []verdict.Waiver{good, cpu}, 1.0, verdict.Pass, []string{"not needed", "remove the waiver"}},
		{"expired", with(func(w *verdict.Waiver) { w.Expiry = now }), 1.2, verdict.Fail, []string{"expired on 2026-05-01", "checksums"}},
		{"expired and not needed", with(func(w *verdict.Waiver) { w.Expiry = now }), 1.0, verdict.Pass, []string{"expired on 2026-05-01"}},
		{"expired and renewed", append(with(func(w *verdict.Waiver) { w.Expiry = now }), good), 1.2, verdict.Pass, []string{"expired on"}},
		{"of a case that is not there", with(func(w *verdict.Waiver) { w.Case = "gone" }), 1.0, verdict.Pass, []string{"gone", "does not judge this metric"}},
		{"no reason", with(func(w *verdict.Waiver) { w.Reason = "" }), 1.2, verdict.CannotJudge, []string{"want a reason"}},
		{"no expiry", with(func(w *verdict.Waiver) { w.Expiry = time.Time{} }), 1.2, verdict.CannotJudge, []string{"want an expiry"}},
		{"ceiling too low", with(func(w *verdict.Waiver) { w.Ceiling = 0.1 }), 1.2, verdict.CannotJudge, []string{"ceiling 0.1"}},
		{"ceiling too high", with(func(w *verdict.Waiver) { w.Ceiling = 101 }), 1.2, verdict.CannotJudge, []string{"ceiling 101", "at most 100"}},
		{"no metric", with(func(w *verdict.Waiver) { w.Metric = "" }), 1.2, verdict.CannotJudge, []string{"want a case and a metric"}},
		{"unknown metric", with(func(w *verdict.Waiver) { w.Metric = "speed" }), 1.2, verdict.CannotJudge, []string{"speed", "unknown metric"}},
		{"by a level", with(func(w *verdict.Waiver) { w.Case, w.At = "", "payload=4KiB" }), 1.2, verdict.Pass, nil},
		{"by another level", with(func(w *verdict.Waiver) { w.Case, w.At = "", "payload=4KiB fanout=77" }), 1.2, verdict.Fail, []string{"does not judge"}},
		{"the higher of two", append(with(func(w *verdict.Waiver) { w.Case, w.At, w.Ceiling = "", "payload=4KiB", 0.11 }), good), 1.2, verdict.Pass, nil},
		{"by level and name", with(func(w *verdict.Waiver) { w.At = "payload=4KiB" }), 1.2, verdict.CannotJudge, []string{"not both"}},
		{"twice", []verdict.Waiver{good, good}, 1.2, verdict.CannotJudge, []string{"is given twice"}},
	} {
		v := verdict.Gate(verdict.Spec{Waivers: tt.waivers, Now: now}, pairtest.Shifted(30, math.Log(tt.worse), pairtest.ThroughputCase).Cases)
		if v.Outcome != tt.want {
			t.Errorf("%s: %v %q, want %v", tt.name, v.Outcome, v.Reasons, tt.want)
		}
		if tt.words != nil {
			mentions(t, append(v.Reasons, v.Notes...), tt.words...)
		}
	}
	aa := verdict.AA(verdict.Spec{Waivers: []verdict.Waiver{good}, Now: now}, pairtest.Shifted(30, 0, pairtest.ThroughputCase).Cases, false)
	if aa.Outcome != verdict.Pass {
		t.Errorf("a build and itself: %v %q: a waiver cannot be needed there", aa.Outcome, aa.Reasons)
	}
	v := verdict.Gate(verdict.Spec{Waivers: []verdict.Waiver{good}}, nil)
	mentions(t, v.Reasons, "the current time is missing")
}

func TestFeasible(t *testing.T) {
	for _, tt := range []struct {
		spec verdict.Spec
		m    int
		need int
		ok   bool
	}{
		// The fewest pairs are ceil(log2(m / alpha)).
		{verdict.Spec{}, 4, 7, true},  // log2(80) = 6.3
		{verdict.Spec{}, 20, 9, true}, // log2(400) = 8.6
		{verdict.Spec{Looks: []int{20}}, 4, 7, true},
		{verdict.Spec{Looks: []int{6}}, 4, 7, false},
		{verdict.Spec{Looks: []int{2}, Alpha: 0.5}, 2, 2, true}, // log2(4), exactly 2
		{verdict.Spec{Looks: []int{1}, Alpha: 0.5}, 2, 2, false},
		{verdict.Spec{Alpha: 1e-300}, 1, 997, false},
	} {
		spec, err := tt.spec.Resolve()
		need := spec.MinPairs(tt.m)
		if err != nil || need != tt.need {
			t.Errorf("%+v: MinPairs(%d) = %d, %v, want %d", tt.spec, tt.m, need, err, tt.need)
		}
		if err := spec.CheckFeasible(tt.m); (err == nil) != tt.ok {
			t.Errorf("%+v: CheckFeasible(%d) = %v, want ok %v", tt.spec, tt.m, err, tt.ok)
		}
	}
	if err := (&verdict.Spec{}).CheckFeasible(0); err == nil {
		t.Error("no tests are feasible")
	}
	if m, err := (verdict.Spec{}).Tests([]runrecord.Case{pairtest.ThroughputCase, pairtest.LatencyCase}); m != 4 || err != nil {
		t.Errorf("Tests = %d, %v, want 4", m, err)
	}
	if _, err := (verdict.Spec{Metrics: []runrecord.Metric{runrecord.P50}}).Tests([]runrecord.Case{pairtest.ThroughputCase}); err == nil || !strings.Contains(err.Error(), pairtest.ThroughputCase.Key) {
		t.Errorf("Tests of nothing: %v, want an error that names the case", err)
	}
}
