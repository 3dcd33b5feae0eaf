package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/pprof/profile"

	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// writeCPU writes a CPU profile with the given number of samples, of 10 ms each, in one function.
func writeCPU(t *testing.T, path, function string, samples int64) {
	t.Helper()
	fn := &profile.Function{ID: 1, Name: function}
	loc := &profile.Location{ID: 1, Line: []profile.Line{{Function: fn}}}
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}},
		PeriodType: &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}, Period: int64(10 * time.Millisecond),
		Function: []*profile.Function{fn}, Location: []*profile.Location{loc},
		Sample: []*profile.Sample{{Location: []*profile.Location{loc}, Value: []int64{samples, samples * int64(10*time.Millisecond)}}},
	}
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// A file that is named twice, directly and by its directory, must count once. The published bytes must be those of all
// runs.
func TestCPU(t *testing.T) {
	session := t.TempDir()
	one, two := filepath.Join(session, "runs", "one"), filepath.Join(session, "runs", "two")
	writeCPU(t, filepath.Join(one, "broker.cpu.pprof"), "felix/broker.(*stream).publish", 100)
	writeCPU(t, filepath.Join(two, "broker.cpu.pprof"), "felix/broker.(*stream).publish", 300)
	writeCPU(t, filepath.Join(two, "clients.cpu.pprof"), "felix/client.(*Publisher).Publish", 200)
	for _, id := range []string{"one", "two"} {
		r := &runrecord.Record{Schema: runrecord.Schema, RunID: id}
		r.Rates.RunBytes = 1e9
		if err := store.Append(filepath.Join(session, store.RecordsFile), r); err != nil {
			t.Fatal(err)
		}
	}
	var stdout, stderr bytes.Buffer
	if code := run([]string{"cpu", "--per-gb", "--format", "json", one, filepath.Join(one, "broker.cpu.pprof"), two}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, stderr.Bytes())
	}
	var got struct {
		Runs  int
		Cells []struct {
			Process, Group string
			PerGB          float64 `json:"cpu_s_per_gb"`
		}
	}
	if err := json.Unmarshal(stdout.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	figures := map[string]float64{}
	for _, c := range got.Cells {
		if c.PerGB != 0 {
			figures[c.Process+" "+c.Group] = c.PerGB
		}
	}
	want := map[string]float64{"broker felix broker": 2, "clients felix client": 1, "all felix broker": 2, "all felix client": 1}
	for name, v := range want {
		if figures[name] != v {
			t.Errorf("%s: %v s/GB, want %v", name, figures[name], v)
		}
	}
	if got.Runs != 2 || len(figures) != len(want) {
		t.Errorf("%d runs, figures %v, want 2 and %v", got.Runs, figures, want)
	}
}

// CPU seconds per GB need the record. Without it nothing may be printed.
func TestCPUWithoutRecord(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "runs", "one")
	writeCPU(t, filepath.Join(dir, "broker.cpu.pprof"), "felix/broker.(*stream).publish", 1)
	var stdout, stderr bytes.Buffer
	if code := run([]string{"cpu", "--per-gb", dir}, &stdout, &stderr); code != exitError || stdout.Len() > 0 {
		t.Errorf("exit code %d, stdout %q, want %d and nothing", code, stdout.Bytes(), exitError)
	}
	if !strings.Contains(stderr.String(), "--per-gb: ") || !strings.Contains(stderr.String(), "or leave --per-gb out") {
		t.Errorf("stderr %q", stderr.Bytes())
	}
}

// The extra trials of a comparison have its profiles. Their arms must not be added up, nor those of two cases.
func TestCPUOfComparison(t *testing.T) {
	t.Chdir(t.TempDir())
	s := explainedSession(t, "ab", 1, 0)
	var stdout, stderr bytes.Buffer
	if code := run([]string{"cpu", s.Dir}, &stdout, &stderr); code != exitError || !strings.Contains(stderr.String(), "matrix ab --explain") {
		t.Errorf("without profiles: exit code %d: %s", code, stderr.Bytes())
	}
	for i, trial := range []struct {
		arm, key  string
		published int64
	}{{"head", "payload=1", 1e9}, {"head", "payload=2", 1e9}, {"base", "payload=2", 2e9}, {"base", "payload=2", 2e9}, {"head", "payload=2", 1e9}} {
		r := &runrecord.Record{Schema: runrecord.Schema, RunID: sampleID(2, i), SessionID: &s.SessionID, Arm: &trial.arm}
		r.Case.Key, r.Rates.RunBytes = trial.key, trial.published
		if err := store.Append(filepath.Join(s.Dir, store.ProfiledFile), r); err != nil {
			t.Fatal(err)
		}
		for _, process := range []string{"broker", "publishers", "subscribers"} {
			writeCPU(t, filepath.Join(s.RunDir(r.RunID), process+".cpu.pprof"), "felix/broker.(*stream).publish", 100)
		}
	}
	stdout.Reset()
	if code := run([]string{"cpu", "--per-gb", s.Dir}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, stderr.Bytes())
	}
	var got []string
	for line := range strings.Lines(stdout.String()) {
		if len(line) > 101 {
			t.Errorf("too wide: %s", line)
		}
		if strings.HasPrefix(line, "group") || strings.HasPrefix(line, "total") {
			got = append(got, strings.Join(strings.Fields(line), " "))
		}
	}
	const totals = "0.500 s/GB 100 % 1.000 s/GB 100 %"
	want := []string{
		"group broker in base broker in head publishers in base publishers in head", "total " + totals + " " + totals,
		"group subscribers in base subscribers in head", "total " + totals,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s\n%s", diff, stdout.Bytes())
	}
}

var keptBuffer []byte

//go:noinline
func allocateBuffers(n, size int) {
	for range n {
		keptBuffer = make([]byte, size)
	}
}

// The profile is a real one, of this process.
func TestCPUReadsHeapProfiles(t *testing.T) {
	const buffers, size = 4000, 128 << 10
	allocateBuffers(buffers, size)
	runtime.GC()
	var heap bytes.Buffer
	dir := t.TempDir()
	if err := errors.Join(pprof.WriteHeapProfile(&heap), os.WriteFile(filepath.Join(dir, "broker.heap.pprof"), heap.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"text", "md", "csv", "json"} {
		var stdout, stderr bytes.Buffer
		code := run([]string{"cpu", "--format", format, dir}, &stdout, &stderr)
		if out := stdout.String(); code != exitOK || !strings.Contains(out, ".allocateBuffers") || !strings.Contains(out, "test.go:") {
			t.Fatalf("%s: exit code %d, want the site and its line:\n%s%s", format, code, out, stderr.Bytes())
		}
		if format != "json" {
			continue
		}
		var got struct{ Allocations []cputime.TopSite }
		if err := json.Unmarshal(stdout.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		site := got.Allocations[slices.IndexFunc(got.Allocations, func(s cputime.TopSite) bool { return strings.HasSuffix(s.Function, ".allocateBuffers") })]
		sampled := -buffers * math.Expm1(-size/float64(runtime.MemProfileRate)) // about 900, give or take 3 %
		want := []float64{buffers, buffers * size, sampled}
		if diff := cmp.Diff(want, []float64{float64(site.Objects), float64(site.Bytes), float64(site.Samples)}, cmpopts.EquateApprox(0.2, 0)); diff != "" {
			t.Errorf("objects, bytes and samples (-want +got):\n%s", diff)
		}
	}
	var stdout, stderr bytes.Buffer
	if code := run([]string{"cpu", "--per-gb", dir}, &stdout, &stderr); code != exitError {
		t.Errorf("--per-gb without a CPU profile: exit code %d", code)
	}
}
