package watch

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/contrast"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/testkit/casetest"
	_ "felix/internal/testkit/hermetic"
)

func loadAfter(pairs int) experiment.Load {
	change := contrast.Change{Base: 90e3, Head: 99e3, Unit: "ns", Ratio: 1.1, Low: 1.02, High: 1.19}
	return experiment.Load{Name: "lone messages", Metric: runrecord.P50, Change: change, Pairs: pairs, Decided: pairs >= 6}
}

// Eight pairs take 4 s each. head goes first in all of them, and is invalid in the second.
func TestLog(t *testing.T) {
	g := &grid.Grid{Cells: []workload.PlannedCase{{Name: "lone messages"}}}
	const invalid = "pair 2 of lone messages: base p50 90 us, head INVALID: lost; about 24s left"
	for _, tt := range []struct {
		each  bool
		pairs int
		want  []string
	}{
		{false, 8, []string{
			"lone messages: p50 +10.0 % [+2.0, +19.0], n=1; about 28s left",
			invalid,
			"decided: lone messages: p50 +10.0 % [+2.0, +19.0], n=6; about 8.0s left",
		}},
		{true, 2, []string{"pair 1 of lone messages: base p50 90 us, head p50 99 us; about 28s left", invalid}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			s := &Screen{Live: cli.NewLive(&strings.Builder{}), Each: tt.each, Say: func(text string) { got = append(got, text) }}
			for pair := 1; pair <= tt.pairs; pair++ {
				trial := func(arm string, us float64) session.Done {
					return session.Done{Trial: session.Trial{Arm: &session.Arm{Name: arm, Grid: g}, Pair: pair}, Record: casetest.Latency(workload.Case{}, us)}
				}
				ran := []session.Done{trial("head", 99), trial("base", 90)}
				if pair == 2 {
					ran[0].Record.Valid, ran[0].Record.Reasons = false, []string{"lost"}
				}
				time.Sleep(4 * time.Second)
				for _, event := range []experiment.Event{experiment.Ended, experiment.Judged} {
					s.Show(experiment.Progress{Event: event, Ran: ran, Loads: []experiment.Load{loadAfter(pair)}, Left: time.Duration(8-pair) * 4 * time.Second})
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("each=%v (-want +got):\n%s", tt.each, diff)
			}
		})
	}
}

func TestTableFitsTheTerminal(t *testing.T) {
	long, sample := loadAfter(12), loadAfter(1)
	long.Name, long.Metric = strings.Repeat("a long name ", 10), runrecord.ServerCPUPerMessage
	sample.Sampled, sample.Decided = true, true
	defer display.FitTo(nil)
	for _, columns := range []string{"80", "100", "120"} {
		t.Run(columns, func(t *testing.T) {
			t.Setenv("COLUMNS", columns)
			display.FitTo(nil)
			lines := strings.Split(table([]experiment.Load{loadAfter(3), long, sample, sample}), "\n")
			for _, line := range lines {
				if len([]rune(line)) >= display.Width() {
					t.Errorf("too long: %q", line)
				}
			}
			if len(lines) != 5 || !strings.HasSuffix(lines[1], "[+2.0, +19.0]  3   open") || !strings.HasPrefix(lines[3], "2 more loads") {
				t.Errorf("want a head, two rows and the samples:\n%s", strings.Join(lines, "\n"))
			}
		})
	}
}

func TestTableKeepsTheLargestChanges(t *testing.T) {
	loads := slices.Repeat([]experiment.Load{loadAfter(3)}, 120)
	loads[100].Name, loads[100].Change.Ratio = "the worst", 2
	lines := strings.Split(table(loads), "\n")
	if diff := cmp.Diff([]string{"the worst", "104 more loads have a smaller change"}, []string{lines[1][:9], lines[17]}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
