package settle

import (
	"testing"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	_ "felix/internal/testkit/hermetic"
)

func TestNext(t *testing.T) {
	measured := func(pairs, seconds int, ratio float64, outcome verdict.Outcome) Case {
		return Case{Pairs: pairs, PairTime: time.Duration(seconds) * time.Second, Main: &verdict.MetricResult{
			Cell:    compare.Cell{Change: contrast.Within(ratio, ratio-0.02, ratio+0.02), Pairs: pairs},
			Outcome: outcome, FailMargin: 0.05, PassMargin: 0.1,
		}}
	}
	var (
		fresh, freshAndSlow = Case{PairTime: time.Second}, Case{PairTime: 20 * time.Second}
		calm, calmAndSlow   = measured(1, 2, 1.01, verdict.Continue), measured(1, 20, 1.01, verdict.Continue)
		suspect             = measured(1, 3, 1.15, verdict.Continue)
		failed, passed      = measured(10, 2, 1.15, verdict.Fail), measured(10, 2, 1, verdict.Pass)
	)
	for _, tt := range []struct {
		why      string
		cases    []Case
		used     time.Duration
		thorough bool
		want     int
	}{
		{"the most suspect goes first, whatever it costs", []Case{calm, freshAndSlow, fresh}, 0, false, 1},
		{"a change is followed up at once", []Case{fresh, suspect}, 0, false, 1},
		{"a gain is too, although it passes", []Case{fresh, measured(6, 2, 0.85, verdict.Pass)}, 0, false, 1},
		{"a slow case has only a head start", []Case{measured(2, 20, 1.2, verdict.Continue), fresh}, 0, false, 1},
		{"the quickest decision goes first", []Case{calmAndSlow, calm}, 0, false, 1},
		{"late, no case is begun while one is undecided", []Case{fresh, calm}, 2 * time.Minute, false, 1},
		{"a regression ends the measuring", []Case{failed, calm}, 0, false, -1},
		{"but not that of another", []Case{failed, calm, suspect}, 0, false, 2},
		{"nor a thorough one", []Case{failed, calm}, 0, true, 1},
		{"a regression needs its interval", []Case{measured(3, 2, 2, verdict.Fail)}, 0, false, 0},
		{"a pair must fit the budget", []Case{calmAndSlow}, DefaultBudget - time.Second, false, -1},
		{"all is settled", []Case{passed, failed}, 0, true, -1},
	} {
		if got := Next(tt.cases, Clock{Used: tt.used, Budget: DefaultBudget}, tt.thorough); got != tt.want {
			t.Errorf("%s: Next = %d, want %d", tt.why, got, tt.want)
		}
	}
}
