package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
)

// The server of one case needs twice the memory from the seventh of twelve nights on.
func TestHistoryFailsOnMemory(t *testing.T) {
	t.Chdir(t.TempDir())
	night := func(day, cases int, valid bool) (dir string) {
		s := comparedSession{
			day: day, trials: 1, build: buildOf(fmt.Sprintf("%x", day), false), inBuild: true,
			speed: func(int, int) float64 { return 1 },
			edit: func(r *runrecord.Record, cell, _ int) {
				rss := int64(50e6)
				if cell == 4 && day >= 7 {
					rss *= 2
				}
				r.Processes = []runrecord.Process{{Name: "broker", MaxRSSBytes: &rss}}
				r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns = ptr(int64(2e5)), ptr(int64(9e5))
				if !valid {
					r.Valid, r.Reasons = false, []string{"unaccounted: 3"}
				}
			},
		}
		for i := range cases {
			s.cases = append(s.cases, workload.Case{Payload: 256, Fanout: i + 1})
			s.names = append(s.names, fmt.Sprint("fanout=", i+1))
		}
		return s.write(t, "results")
	}
	history := func(args string, wantCode int, wants ...string) {
		t.Helper()
		var stdout, stderr bytes.Buffer
		code := run(strings.Fields("history "+args), &stdout, &stderr)
		text := strings.Join(strings.Fields(stdout.String()), " ")
		for _, want := range wants {
			if code != wantCode || !strings.Contains(text, want) {
				t.Errorf("history %s: exit code %d, want %d and %q:\n%s%s", args, code, wantCode, want, &stdout, &stderr)
			}
		}
		for line := range strings.Lines(stdout.String()) {
			if len(line) > display.Columns+1 && !strings.Contains(args, "json") {
				t.Errorf("history %s: too wide: %s", args, line)
			}
		}
	}
	for day := 1; day <= 12; day++ {
		night(day, 5, true)
	}
	history("--charts trends", 0, "CHANGES in 1 of 15 series")
	if charts, _ := filepath.Glob("trends/fanout=?-*.svg"); len(charts) != 15 {
		t.Errorf("want 15 charts: %v", charts)
	}
	history("--fail-on 10%", 1, "REGRESSION in 1 of 15", "5 subscribers: RSS 100 % higher (50.0 -> 100.0 MB", "in one step from 6")
	history("--fail-on 10% --format json", 1, `"verdict": "regression"`)
	history("--fail-on 150%", 0, "NO REGRESSION FOUND")
	history("--fail-on 10% --last 9", 3, "INCONCLUSIVE", "too few sessions in 15 series")
	night(13, 4, true)
	history("--fail-on 10%", 0, "3 series, not judged")
	records := filepath.Join(night(14, 4, false), store.RecordsFile)
	history("--fail-on 10%", 1, "faults of the system in the last one", "no valid result for 12 series")
	if err := os.Truncate(records, 0); err != nil {
		t.Fatal(err)
	}
	history("--fail-on 10%", 3, "no valid result for 12 series")
}
