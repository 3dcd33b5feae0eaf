package history_test

import (
	"fmt"
	"strings"
	"testing"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestTrialsThatAreNotValidForbidAPass(t *testing.T) {
	const lost, crash, late = "3 messages lost", "no result: exit code 1", "generator-bound: late"
	for _, tt := range []struct {
		why     string
		reasons map[int][]string // of the trials that are not valid, by session; the last one is 11
		server  string
		want    evidence.Outcome
		text    string
	}{
		{"all valid", nil, "", evidence.Pass, "NO REGRESSION"},
		{"one fault", map[int][]string{11: {lost}}, "", evidence.Inconclusive, "lost messages: 1 of 5 trials of the last session, 0 of 55 before"},
		{"two faults", map[int][]string{11: {lost, crash}}, "", evidence.Fail, "REGRESSION after 12 sessions: faults"},
		{"two on one server", map[int][]string{11: {lost, lost}}, "one", evidence.Inconclusive, "1 of 1 trials"},
		{"no valid trial", map[int][]string{11: {lost, lost, lost, lost, lost}}, "", evidence.Fail, "5 of 5 trials"},
		{"the second night", map[int][]string{10: {lost, lost, lost}, 11: {lost, lost, lost}}, "", evidence.Fail, "3 of 55 before"},
		{"as often as ever", map[int][]string{2: {lost, lost}, 5: {lost, lost}, 7: {lost, lost}, 9: {lost, lost}, 11: {lost, lost}}, "", evidence.Inconclusive, "8 of 55"},
		{"mended", map[int][]string{10: {lost, lost}}, "", evidence.Pass, "NO REGRESSION"},
		{"one disturbance", map[int][]string{11: {late}}, "", evidence.Pass, "NO REGRESSION"},
		{"two disturbances", map[int][]string{11: {late, late}}, "", evidence.Inconclusive, "2 of 5 trials of the last session are not valid"},
	} {
		var sessions []compare.Side
		for n := range 12 {
			records := casetest.Floods(100, 101, 99, 102, 98)
			for i, reason := range tt.reasons[n] {
				casetest.Invalid(reason)(records[i])
			}
			for _, r := range records {
				r.ServerID = tt.server
			}
			sessions = append(sessions, compare.Side{Session: &store.Session{SessionID: fmt.Sprint(n)}, Cells: bycase.Group(records)})
		}
		r := history.Build(sessions, history.Options{Level: history.DefaultLevel, FailOn: 0.1})
		var b strings.Builder
		if err := r.WriteText(&b); err != nil {
			t.Fatal(err)
		}
		if r.Verdict() != tt.want || !strings.Contains(strings.Join(strings.Fields(b.String()), " "), tt.text) {
			t.Errorf("%s: %s, want %s and %q:\n%s", tt.why, r.Verdict(), tt.want, tt.text, &b)
		}
	}
}

func TestSharesFromSessionToSession(t *testing.T) {
	for _, tt := range []struct {
		why     string
		refused []int64 // in each trial of a session
		want    evidence.Outcome
	}{
		{"new", []int64{0, 0, 0, 0, 0, 0, 0, 0, 0, 750}, evidence.Fail},
		{"in most sessions by now", []int64{0, 0, 0, 750, 750, 750, 750, 750, 750, 750}, evidence.Fail},
		{"mended", []int64{0, 0, 0, 750, 750, 750, 750, 750, 750, 0}, evidence.Pass},
		{"as on other bad days", []int64{50, 90, 40, 60, 100, 30, 70, 50, 40, 110}, evidence.Pass},
		{"one day that is worse than all", []int64{50, 90, 40, 60, 100, 30, 70, 50, 40, 200}, evidence.Inconclusive},
		{"three such days", []int64{50, 90, 40, 60, 100, 30, 70, 210, 190, 200}, evidence.Fail},
	} {
		var sessions []compare.Side
		for n, refused := range tt.refused {
			records := casetest.Floods(100, 101, 99, 102, 98)
			for _, r := range records {
				casetest.Anomaly(runrecord.PhaseMeasurement, runrecord.AnomalyRefused, refused)(r)
			}
			sessions = append(sessions, compare.Side{Session: &store.Session{SessionID: fmt.Sprint(n)}, Cells: bycase.Group(records)})
		}
		if got := history.Build(sessions, history.Options{Level: history.DefaultLevel, FailOn: 0.1}).Verdict(); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.why, got, tt.want)
		}
	}
}
