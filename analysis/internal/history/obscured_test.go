package history

import (
	"testing"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

func TestObscuredSessionsNeitherPassNorFail(t *testing.T) {
	const sessions = 24
	for from, want := range map[int]evidence.Outcome{0: evidence.Inconclusive, sessions / 2: evidence.Inconclusive, sessions: evidence.Pass} {
		var all []compare.Side
		for i := range sessions {
			obscured := 0
			if i >= from {
				obscured = 5
			}
			all = append(all, compare.Side{Session: &store.Session{}, Cells: bycase.Group(casetest.WithObscuredP99(obscured, 5))})
		}
		if got := Build(all, Options{Level: DefaultLevel, FailOn: 0.1}).Verdict(); got != want {
			t.Errorf("p99 is obscured from session %d on: %q, want %q", from, got, want)
		}
	}
}
