package history_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
)

// Machine and code may change after the eighth of 16 sessions.
func TestHistoryJudgesAtEqualSpeed(t *testing.T) {
	for _, tt := range []struct {
		name             string
		power, speed, us float64
		want             evidence.Outcome
		says             string
	}{
		{"a slower machine", 2, 0.8, 100, evidence.Pass, "no change found at equal speed"},
		{"a machine that is half as fast", 2, 0.5, 100, evidence.Pass, "no change found at equal speed"},
		{"a regression that a faster machine hides", 2, 1.14, 130, evidence.Fail, "at equal speed of the machine (as measured"},
		{"a regression behind a timer, on a slower machine", 0, 0.88, 130, evidence.Fail, "0 of 2 series follow it"},
	} {
		m, us := casetest.Machine{Rand: rand.New(rand.NewPCG(1, 2)), Speed: 1, Varies: 0.05, Power: tt.power, Rest: 0.02}, 100.0
		var sessions []compare.Side
		for n := range 16 {
			if n == 8 {
				m.Speed, us = tt.speed, tt.us
			}
			sessions = append(sessions, compare.Side{Session: &store.Session{SessionID: fmt.Sprint(n)}, Cells: bycase.Group(m.Trials(5, us, 256))})
		}
		r := history.Build(sessions, history.Options{Level: history.DefaultLevel, FailOn: 0.1})
		var out strings.Builder
		if err := r.WriteText(&out); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		if r.Verdict() != tt.want || !strings.Contains(text, tt.says) || strings.Contains(text, "can come from the machine") {
			t.Errorf("%s: want %q and %q, without the warning:\n%s", tt.name, tt.want, tt.says, &out)
		}
		if c := r.Series[0].Regression; c != nil && math.Abs(c.Ratio-tt.us/100) > 0.05 {
			t.Errorf("%s: ratio %v, want %v", tt.name, c.Ratio, tt.us/100)
		}
	}
}
