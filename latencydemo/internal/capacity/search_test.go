package capacity

import (
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/session"
)

// A search begins no trial that would end after its budget, and leaves none out that fits.
func TestSearchKeepsItsBudget(t *testing.T) {
	const trial = 2 * time.Second
	for budget, want := range map[time.Duration]int{time.Second: 0, trial: 1, 10*time.Second - 1: 4, 10 * time.Second: 5} {
		synctest.Test(t, func(t *testing.T) {
			s := &capacitySearch{budget: budget, firstTrial: trial, session: &session.Session{}, began: time.Now()}
			for s.hasTime(0) {
				time.Sleep(trial)
				s.session.Done = append(s.session.Done, session.Done{Took: trial})
			}
			if got := len(s.session.Done); got != want {
				t.Errorf("%d trials of %v in a budget of %v, want %d", got, trial, budget, want)
			}
		})
	}
}
