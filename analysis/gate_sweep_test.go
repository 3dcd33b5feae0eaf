package main

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// writeSweep writes a sweep of five commits, c0 to c4, each 5 % slower than the one before.
func writeSweep(t *testing.T, dir string) {
	t.Helper()
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
	c, err := workload.Case{Payload: 256}.Resolve()
	if err == nil {
		err = store.WriteSession(dir, s)
	}
	if err != nil {
		t.Fatal(err)
	}
	x := gate.Experiment{Kind: gate.KindSweep, Spec: verdict.Spec{Looks: []int{10}}, Range: &gate.Range{}}
	for i := range 5 {
		arm := fmt.Sprint("c", i)
		x.Arms = append(x.Arms, gate.Arm{Name: arm})
		x.Range.Commits = append(x.Range.Commits, gate.Commit{Arm: arm, Subject: strings.Repeat("a long subject ", 9), Position: i})
		for pair := range 11 {
			worse := math.Pow(1.05, float64(i)) * (1 + 0.001*float64((pair+i)%3))
			r := &runrecord.Record{
				Schema: runrecord.Schema, RunID: fmt.Sprint(pair, arm), SessionID: &s.SessionID, Arm: &arm, Pair: &pair, Kind: "case", Valid: true,
				Case: runrecord.Case{Key: c.Key(), Case: c}, Build: runrecord.Build{Optimized: true}, Host: runrecord.Host{Fingerprint: "h"},
			}
			r.Latency.Kind = c.LatencyKind()
			r.Latency.EndToEnd = &runrecord.Distribution{N: 5000, P50Ns: new(int64(200e3 * worse)), P99Ns: new(int64(900e3 * worse))}
			if err := store.Append(s.RecordsPath(), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
}

// A stored sweep has its verdict in every format, a chart for each metric, and a report.
func TestGateOfSweep(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := filepath.Join("results", "sweep")
	writeSweep(t, dir)
	for _, tt := range []struct {
		args string
		code int
		want string
	}{
		{"gate", 1, "FAIL: the median latency is 21.7 % higher; 1 more figure fails\n  - p99 is 21.7 % higher [21.3, 21.7], n=10: a slope"},
		{"gate", 1, "after 10 rounds of 5 commits (exit code 1)"},
		{"gate --format md", 1, "| c3 a long subject"},
		{"gate --format comment", 1, "a slope"},
		{"gate --format json", 1, `"shape": "slope"`},
		{"gate --format junit", 1, `tests="3" failures="3"`},
		{"gate --format github", 1, "a slope"},
		{"charts --session " + dir, 0, "sweep-p99.svg\n" + filepath.Join(dir, "charts", "sweep-p50.svg")},
		{"report", 0, ""},
	} {
		var stdout, stderr bytes.Buffer
		if code := run(strings.Fields(tt.args), &stdout, &stderr); code != tt.code || !strings.Contains(stdout.String(), tt.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", tt.args, code, tt.code, tt.want, &stdout, &stderr)
		}
	}
	page, err := os.ReadFile(filepath.Join(dir, "report.html"))
	if err != nil || !bytes.Contains(page, []byte(`data-kind="sweep-p50"`)) || !bytes.Contains(page, []byte("<dt>head</dt><dd>c4")) {
		t.Errorf("the report lacks the chart or the verdict (%v)", err)
	}
}
