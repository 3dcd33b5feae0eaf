package cputime_test

import (
	"bytes"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"felix/internal/machine/cputime"
	"felix/internal/show/table"
)

var update = flag.Bool("update", false, "write the golden files anew")

// made returns a CPU profile with one sample per stack, starting with the stack at index first. The i-th sample has i+1
// times 10 ms.
func made(t *testing.T, first int) io.Reader {
	t.Helper()
	const tick = int64(10 * time.Millisecond)
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}},
		PeriodType: &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}, Period: tick,
	}
	for i, tt := range stacks[first:] {
		s := &profile.Sample{Value: []int64{int64(i + 1), int64(i+1) * tick}, Location: locations(tt.stack)}
		for _, l := range s.Location {
			l.ID = uint64(len(p.Location) + 1)
			p.Location = append(p.Location, l)
			for _, line := range l.Line {
				line.Function.ID = uint64(len(p.Function) + 1)
				p.Function = append(p.Function, line.Function)
			}
		}
		p.Sample = append(p.Sample, s)
	}
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	return &b
}

func report(t *testing.T, runBytes int64) *cputime.Report {
	t.Helper()
	r := &cputime.Report{Runs: 2, RunBytes: map[string]int64{"": runBytes}}
	if _, err := r.Add(cputime.Source{Name: "broker"}, made(t, 0)); err != nil {
		t.Fatal(err)
	}
	for range 2 { // two runs of the same process share a column
		if _, err := r.Add(cputime.Source{Name: "publisher"}, made(t, len(stacks)-3)); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// The golden files hold the report in every format, in seconds and in seconds per GB.
func TestReport(t *testing.T) {
	plain, perGB := table.OfCPU(report(t, 0)), table.OfCPU(report(t, 500_000_000))
	for name, write := range map[string]func(io.Writer) error{
		"cpu.txt": plain.WriteText, "cpu.md": plain.WriteMarkdown, "cpu.csv": plain.WriteCSV, "cpu.json": plain.WriteJSON,
		"per-gb.txt": perGB.WriteText, "per-gb.csv": perGB.WriteCSV, "per-gb.json": perGB.WriteJSON,
	} {
		var got bytes.Buffer
		if err := write(&got); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join("testdata", name)
		if *update {
			if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if got.String() != string(want) {
			t.Errorf("%s:\n%s\nwant\n%s", name, got.Bytes(), want)
		}
	}
}

// Other kinds of profiles must be refused, and must not add a column.
func TestAddRefuses(t *testing.T) {
	mutex := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "contentions", Unit: "count"}, {Type: "delay", Unit: "nanoseconds"}},
		PeriodType: &profile.ValueType{Type: "contentions", Unit: "count"}, Period: 1,
	}
	var b bytes.Buffer
	if err := mutex.Write(&b); err != nil {
		t.Fatal(err)
	}
	for name, in := range map[string]io.Reader{"mutex": &b, "text": strings.NewReader("no profile"), "empty": strings.NewReader("")} {
		r := &cputime.Report{}
		if _, err := r.Add(cputime.Source{Name: "broker"}, in); err == nil || len(r.Processes)+len(r.Heaps) > 0 {
			t.Errorf("%s: error %v and %d processes, want an error and none", name, err, len(r.Processes))
		}
	}
}
