package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// writeUnfinished stores a run below dir that began at the given time, and was killed while it wrote its next version. It has the
// figures of the second trial of unevenSession.
func writeUnfinished(t *testing.T, dir, id string, began time.Time) (runDir string) {
	t.Helper()
	other, _ := unevenSession(t, t.TempDir())
	s, err := store.ReadSession(other)
	if err != nil {
		t.Fatal(err)
	}
	records, err := store.NewSessionReader(t.Logf).All(s, store.RecordsFile)
	if err != nil {
		t.Fatal(err)
	}
	r := records[1]
	r.RunID, r.StartedAt, r.SessionID, r.Trial, r.Order, r.Rates.WindowNs, r.Interrupted = id, began, nil, nil, nil, int64(time.Minute), true
	r.Latency.EndToEnd = &runrecord.Distribution{N: 30000, P50Ns: ptr(int64(324e3)), P99Ns: ptr(int64(1393e3)), MaxNs: ptr(int64(405e6))}
	r.SetFindings(finding.Findings{finding.CodeInterrupted.Reason("unfinished")})
	runDir = filepath.Join(dir, store.RunsDir, id)
	if err := store.WriteUnfinished(runDir, r, nil); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(runDir, store.UnfinishedDir, "so-far.jsonl.part"), []byte(`{"schema":"la`), 0o600); err != nil {
		t.Fatal(err)
	}
	return runDir
}

var afterAllTrials = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)

func TestKilledRunIsShownAsUnfinished(t *testing.T) {
	root := t.TempDir()
	unevenSession(t, root)
	dir := filepath.Join(root, "soak")
	runDir := writeUnfinished(t, dir, "night", afterAllTrials)
	for _, args := range [][]string{{dir}, {runDir}, {"--results", root, "soak"}, {"--results", root}} {
		_, page := reportOn(t, args...)
		wantAll(t, "the page of "+strings.Join(args, " "), page, "Unfinished run: its first 1:00", "not valid", "324 µs", "n=30000", `id="time"`,
			"frozen by a signal", "memory rises by 12 MB a minute")
		wantAll(t, "the explanation", explainText(t, args...), "unfinished", "its first 1:00", "p50 324 us", "frozen by a signal", "NOT valid")
	}
	for _, args := range [][]string{{"aggregate", "--session", dir, "--cells", "-"}, {"compare", dir, dir}, {"gate", dir}, {"claim", dir}, {"explain", dir, dir}} {
		var out bytes.Buffer
		if code := run(args, &out, &out); code == exitOK {
			t.Errorf("%s takes it: %s", args[0], &out)
		}
	}
}

func TestUnfinishedRunCountsInNoFigureOfItsSession(t *testing.T) {
	aggregated := func(dir string) string {
		var out, log bytes.Buffer
		if code := run([]string{"aggregate", "--session", dir, "--cells", "-"}, &out, &log); code != exitOK {
			t.Fatalf("exit code %d: %s", code, &log)
		}
		return out.String()
	}
	for name, tt := range map[string]struct {
		began          time.Time
		isRecorded     bool
		shown, explain bool
	}{
		"the last trial":          {began: afterAllTrials, shown: true, explain: true},
		"before a resumption":     {began: time.Unix(1, 0), shown: true},
		"killed after its record": {began: afterAllTrials, isRecorded: true},
	} {
		dir, ids := unevenSession(t, t.TempDir())
		before, id := aggregated(dir), "night"
		if tt.isRecorded {
			id = ids[3]
		}
		writeUnfinished(t, dir, id, tt.began)
		_, page := reportOn(t, dir)
		shown, explained := strings.Contains(page, "also has 1 unfinished run"), strings.Contains(explainText(t, dir), "p50 324 us")
		if shown != tt.shown || explained != tt.explain || strings.Contains(page, "an unfinished run") != tt.shown || aggregated(dir) != before {
			t.Errorf("%s: in the report %v, explained %v, figures:\n%s", name, shown, explained, aggregated(dir))
		}
	}
}
