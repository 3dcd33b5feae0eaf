package systemtest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/summary"
)

// LeadsWithDrops runs every kind of run on servers that drop or refuse some messages, and are allowed to. The first line of each
// summary must have their share. Together, the habits must leave out no kind.
func LeadsWithDrops(t *testing.T, system workload.System, habits ...Habit) {
	t.Helper()
	var seen sync.Map
	for i := range habits {
		habits[i].Want = func(t *testing.T, r *runrecord.Record) {
			for _, kind := range workload.KindsOf(&r.Case.Case) {
				seen.Store(kind, true)
			}
			wantDropsInFirstLine(t, r)
		}
	}
	cross(t, system, habits, func(t *testing.T, _ string, incomplete error) { t.Log(incomplete) })
	for _, kind := range workload.RunKinds {
		if _, ran := seen.Load(kind); !ran {
			t.Errorf("no run of the kind %q has left a record", kind.Name)
		}
	}
}

func wantDropsInFirstLine(t *testing.T, r *runrecord.Record) {
	missing, of := r.Counts.Lost, r.Counts.Expected
	if r.Case.Alone() {
		missing, of = runrecord.OfAllCauses(r.Counts.Refused), r.Counts.Published
	}
	var text strings.Builder
	summary.Print(&text, r, false)
	if n := strings.Count(text.String(), "\n"); n > summary.MaxLines {
		t.Errorf("%d lines, want at most %d:\n%s", n, summary.MaxLines, &text)
	}
	first, _, _ := strings.Cut(text.String(), "\n")
	share := fmt.Sprintf("%.1f %%", 100*float64(missing)/float64(of))
	if t.Log(first); missing == 0 || !strings.HasPrefix(first, "valid") || !strings.Contains(first, share) {
		t.Errorf("want a valid run with %d of %d in its first line:\n%s", missing, of, &text)
	}
}
