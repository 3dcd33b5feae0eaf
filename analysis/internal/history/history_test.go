package history_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
)

var update = os.Getenv("UPDATE") != ""

func ptr[T any](v T) *T { return &v }

// session returns the session of day n, with one latency cell and one throughput cell of three trials each. If a figure
// is NaN, all trials of its cell are invalid.
func session(t *testing.T, n int, p50, bytesPerSec float64, rng *rand.Rand) compare.Side {
	t.Helper()
	s := &store.Session{
		SessionID: fmt.Sprintf("01a20000-%04d-7000-8000-000000000000", n), Kind: store.SessionKindGrid, Dir: fmt.Sprintf("results/s%02d", n),
		StartedAt: time.Date(2026, 3, 1+n, 2, 17, 0, 0, time.UTC),
	}
	commit := strings.Repeat(fmt.Sprintf("%x", n%16), 40)
	s.Server = &store.Revision{Commit: commit, Subject: fmt.Sprint("Change ", n), Dirty: n == 3}
	var records []*runrecord.Record
	for i, c := range []workload.Case{{Payload: 256}, {Payload: 4096, Batch: 64}} {
		c, err := c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		for trial := range 3 {
			f := math.Exp(0.005 * rng.NormFloat64())
			r := &runrecord.Record{
				Schema: runrecord.Schema, RunID: fmt.Sprint(n, i, trial), SessionID: &s.SessionID, Kind: "case", Valid: true, Lossless: runrecord.LosslessYes,
				Case: runrecord.Case{Key: c.Key(), Case: c}, Build: runrecord.Build{Commit: &commit, Dirty: ptr(n == 3), Optimized: true},
				Host: runrecord.Host{Fingerprint: "host", Noise: &runrecord.Noise{Grade: "quiet"}},
			}
			r.Latency.Kind = c.LatencyKind()
			if i == 0 {
				r.Latency.EndToEnd = &runrecord.Distribution{N: 5000, P50Ns: ptr(int64(p50 * f)), P99Ns: ptr(int64(4 * p50 * f))}
				r.Valid = !math.IsNaN(p50)
			} else {
				r.Rates.DeliveredBytesPerSec = ptr(bytesPerSec * f)
				r.Valid = !math.IsNaN(bytesPerSec)
			}
			if !r.Valid {
				r.Reasons, r.Latency.EndToEnd, r.Rates.DeliveredBytesPerSec = []string{"unaccounted: 3"}, nil, nil
			}
			records = append(records, r)
		}
	}
	return compare.Side{Session: s, Cells: bycase.Group(records), Names: map[string]string{records[0].Case.Key: "latency 256 B"}}
}

// report returns a history of 20 sessions. The latency cell is 12 % slower from session 10 on, and the throughput cell
// does not change.
func report(t *testing.T) *history.Report {
	t.Helper()
	rng := rand.New(rand.NewPCG(7, 7))
	var sessions []compare.Side
	for n := range 20 {
		p50, rate := 180e3*math.Exp(0.01*rng.NormFloat64()), 250e6*math.Exp(0.01*rng.NormFloat64())
		if n >= 10 {
			p50 *= 1.12
		}
		if n == 5 {
			rate = math.NaN()
		}
		sessions = append(sessions, session(t, n, p50, rate, rng))
	}
	return history.Build(sessions, history.Options{Level: history.DefaultLevel})
}

func TestEachCPUModelHasItsSeries(t *testing.T) {
	const older, newer = "family 25 model 1", "family 26 model 2"
	for _, tt := range []struct {
		models []string       // of the sessions
		want   map[string]int // points, by the name of the series
	}{
		{[]string{"", "", older, older}, map[string]int{"latency 256 B": 4}},
		{[]string{"", older, newer, older, newer}, map[string]int{"latency 256 B host=host": 3, "latency 256 B host=host,family-26-model-2": 2}},
	} {
		var sessions []compare.Side
		for n, model := range tt.models {
			s := session(t, n, 180e3, 250e6, rand.New(rand.NewPCG(7, 7)))
			for i := range s.Cells {
				s.Cells[i].Host.CPUModel = model
			}
			sessions = append(sessions, s)
		}
		r, got := history.Build(sessions, history.Options{Level: history.DefaultLevel}), map[string]int{}
		for i := range r.Series {
			if s := &r.Series[i]; s.Metric == runrecord.P50 {
				got[r.Name(s)] = len(s.Points)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.models, diff)
		}
	}
}

func TestHistoryFindsTheStep(t *testing.T) {
	r := report(t)
	if len(r.Sessions) != 20 || len(r.Series) != 3 || r.Hosts != 1 {
		t.Fatalf("%d sessions, %d series, %d hosts, want 20, 3 and 1", len(r.Sessions), len(r.Series), r.Hosts)
	}
	for i := range r.Series {
		s := &r.Series[i]
		latency := strings.HasPrefix(string(s.Metric), "p")
		if len(s.Points) != 20 || latency && s.Cell != "latency 256 B" {
			t.Errorf("%s %s: %d points, want 20", s.Cell, s.Metric, len(s.Points))
		}
		if !latency {
			if len(s.Changes) > 0 {
				t.Errorf("%s changes: %+v", s.Metric, s.Changes)
			}
			continue
		}
		if len(s.Changes) != 1 || s.Changes[0].At != 10 || s.Changes[0].Finding() != contrast.Worse || math.Abs(s.Changes[0].Ratio-1.12) > 0.02 || s.Changes[0].P > 0.01 {
			t.Errorf("%s: changes %+v, want one at 10, worse by 12 %%", s.Metric, s.Changes)
		}
	}
	if strings.HasPrefix(string(r.Series[2].Metric), "p") {
		t.Error("what changed does not stand first")
	}
}

// A rising throughput must count as better. A few sessions must show no change.
func TestHistoryDirections(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	build := func(n int, step float64) *history.Report {
		var sessions []compare.Side
		for i := range n {
			rate := 250e6 * math.Exp(0.01*rng.NormFloat64())
			if i >= n/2 {
				rate *= step
			}
			sessions = append(sessions, session(t, i, 180e3, rate, rng))
		}
		return history.Build(sessions, history.Options{Level: history.DefaultLevel})
	}
	for _, tt := range []struct {
		n       int
		step    float64
		changes int
		worse   bool
	}{{14, 1.3, 1, false}, {14, 0.7, 1, true}, {5, 0.5, 0, false}, {1, 1, 0, false}} {
		r := build(tt.n, tt.step)
		for i := range r.Series {
			s := &r.Series[i]
			if s.Metric != runrecord.DeliveredBytesPerSec {
				continue
			}
			if len(s.Changes) != tt.changes || tt.changes > 0 && (s.Changes[0].Finding() == contrast.Worse) != tt.worse {
				t.Errorf("%d sessions, x%v: %+v, want %d, worse %v", tt.n, tt.step, s.Changes, tt.changes, tt.worse)
			}
		}
	}
	for n, want := range map[int]bool{9: true, 10: false} { // 9 sessions are too few to say "none"
		var b bytes.Buffer
		if err := build(n, 1).WriteText(&b); err != nil || strings.Contains(b.String(), "TOO FEW SESSIONS") != want {
			t.Errorf("%d sessions, %v:\n%s", n, err, b.String())
		}
	}
	if r := history.Build(nil, history.Options{Level: 0.01}); len(r.Series) != 0 || len(r.Sessions) != 0 {
		t.Errorf("of nothing: %+v", r)
	}
}

func TestHistoryGolden(t *testing.T) {
	r := report(t)
	for name, write := range map[string]func(*bytes.Buffer) error{
		"history.txt": func(b *bytes.Buffer) error { return r.WriteText(b) }, "history.md": func(b *bytes.Buffer) error { return r.WriteMarkdown(b) },
		"history.csv": func(b *bytes.Buffer) error { return r.WriteCSV(b) }, "history.json": func(b *bytes.Buffer) error { return r.WriteJSON(b) },
	} {
		var b bytes.Buffer
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join("testdata", name)
		if update {
			if err := os.MkdirAll("testdata", 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if b.String() != string(want) {
			t.Errorf("%s differs from what is written now (UPDATE=1 writes it anew):\n%s", file, b.String())
		}
		switch name {
		case "history.csv":
			if rows, err := csv.NewReader(&b).ReadAll(); err != nil || len(rows) != 3*20+1 {
				t.Errorf("%d rows, %v, want 61", len(rows), err)
			}
		case "history.json":
			var doc map[string]any
			if err := json.Unmarshal(b.Bytes(), &doc); err != nil || doc["schema"] != history.Schema {
				t.Errorf("%v, %v", doc["schema"], err)
			}
		}
	}
}

// The line of a change in the results must say that the server was upgraded, or compiled in another way, in the same session.
func TestHistoryNamesTheUpgradeAtAStep(t *testing.T) {
	rng := rand.New(rand.NewPCG(9, 9))
	var sessions []compare.Side
	for n := range 14 {
		p50, server := 180e3, "srv 1"
		if n >= 7 {
			p50, server = 240e3, "srv 2"
		}
		s := session(t, n, p50, 250e6, rng)
		s.Cells[0].Versions.Server, s.Cells[0].Build.PGO = &server, n < 7
		sessions = append(sessions, s)
	}
	var b strings.Builder
	if err := history.Build(sessions, history.Options{Level: history.DefaultLevel}).WriteText(&b); err != nil {
		t.Fatal(err)
	}
	const want = `from 666666666 to 777777777 "Change 7", measured 2026-03-08, no longer compiled with PGO, other server`
	if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), want) {
		t.Errorf("want %q in:\n%s", want, b.String())
	}
}
