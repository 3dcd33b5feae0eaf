package main

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"felix/internal/record/runrecord"
)

// A new metric is one row of runrecord.MetricInfos. This one is no latency, and only it is worse in head.
func TestNewMetricIsOneRow(t *testing.T) {
	always := func(*runrecord.Case) bool { return true }
	known := runrecord.MetricInfos
	t.Cleanup(func() { runrecord.MetricInfos = known })
	runrecord.MetricInfos = append(slices.Clip(known), runrecord.MetricInfo{
		Metric: "wire_bytes_per_msg", Kind: runrecord.CostMetric, Label: "wire", PlainName: "size on the wire", Unit: "B/msg",
		Value: func(r *runrecord.Record) float64 {
			return float64(*r.Rates.WireBytesSent) / float64(r.Counts.Delivered)
		},
		Compared: always, Meaningful: always,
		Export: runrecord.MetricExport{
			Column: "wire_per_msg", Doc: "bytes on the wire per delivery",
			BenchUnit: "wire-B/msg", Name: "wire size", Unit: "kB/msg", Divisor: 1e3,
		},
	})

	t.Chdir(t.TempDir())
	writePairs(t, "results", 0, func(r *runrecord.Record) bool {
		sent := map[string]int64{"base": 600_000, "head": 900_000}[*r.Arm] + int64(*r.Pair)
		r.Counts.Delivered, r.Rates.WireBytesSent = 1000, &sent
		return true
	})
	for _, tt := range []struct {
		args, file string // file is read instead of stdout
		code       int
		want       []string
	}{
		{args: "table --session all", want: []string{" wire ", "600.0 B/msg", "900.0 B/msg"}},
		{args: "compare results/pairs --by arm", want: []string{"wire", "B/msg", "+50.0 %"}},
		{args: "aggregate --runs - --session all", want: []string{",wire_per_msg", ",900.004"}},
		{args: "aggregate --cells - --session all", want: []string{",wire_per_msg_median,", ",900.004"}},
		{args: "aggregate --columns", want: []string{"bytes on the wire per delivery"}},
		{args: "export --bench - --session all", want: []string{"Unit wire-B/msg better=lower", " 900.004 wire-B/msg"}},
		{args: "export --tracker . --session all", file: "smaller-is-better.json", want: []string{" wire size", `"kB/msg"`, "0.900005"}},
		{args: "gate", code: 1, want: []string{"FAIL: the size on the wire is 50.0 % higher"}},
		{args: "report results/pairs --out report.html", file: "report.html", want: []string{"the size on the wire is 50.0 % higher"}},
	} {
		var stdout, stderr bytes.Buffer
		if code := run(strings.Fields(tt.args), &stdout, &stderr); code != tt.code {
			t.Errorf("%s: exit code %d, want %d: %s", tt.args, code, tt.code, &stderr)
		}
		got := stdout.Bytes()
		if tt.file != "" {
			var err error
			if got, err = os.ReadFile(tt.file); err != nil {
				t.Fatal(err)
			}
		}
		for _, want := range tt.want {
			if !bytes.Contains(got, []byte(want)) {
				t.Errorf("%s lacks %q:\n%.3000s", tt.args, want, got)
			}
		}
	}
}
