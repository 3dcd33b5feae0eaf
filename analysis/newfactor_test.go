package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// A new factor is one row of workload.Factors. A test cannot add a field to Case, so this row takes over that of procs.
func TestNewFactorIsOneRow(t *testing.T) {
	known := workload.Factors
	t.Cleanup(func() { workload.Factors = known })
	others := slices.DeleteFunc(slices.Clone(known), func(f workload.Factor) bool { return f.Name == "procs" })
	workload.Factors = append(others, workload.Factor{
		Name: "log_partitions", Help: "partitions of each stream", Group: workload.GroupCommon,
		Column:  workload.Column{Unit: "partitions", Doc: "parts of a stream's log", Heading: "parts"},
		Initial: "1", Min: 1, Max: 64, Int: func(c *workload.Case) *int { return (*int)(&c.Procs) },
	})
	fromFlags := func(args ...string) (workload.Case, error) {
		c := workload.NewCase()
		flags := pflag.NewFlagSet("latencydemo", pflag.ContinueOnError)
		for _, f := range c.Flags() {
			flags.Var(f.Value, f.Name, f.Help)
		}
		if err := flags.Parse(args); err != nil {
			t.Fatal(err)
		}
		return c.Resolve()
	}

	if !slices.Contains(workload.FlagNames(workload.GroupCommon), "log-partitions") {
		t.Error("the help does not list the flag")
	}
	if _, err := fromFlags("--log-partitions", "65"); err == nil || err.Error() != "--log-partitions 65: want 1 to 64" {
		t.Errorf("out of range: %v", err)
	}
	g, err := grid.Parse("g.yml", []byte("why: w\nblocks:\n  - {base: {awake: on}, factors: {log_partitions: [1, 48]}}"), grid.Levels{})
	if err != nil {
		t.Fatal(err)
	}
	const usualKey = "payload=256 batch=1 fanout=1 load=closed acks=per_message awake=on"
	var cases []workload.Case
	for i, want := range []string{usualKey + " waits=delivery", usualKey + " log_partitions=48 waits=delivery"} {
		c, err := fromFlags(g.Cells[i].Args()...)
		if err != nil || c.Key() != want {
			t.Fatalf("flags %q: key %q, %v, want %q", g.Cells[i].Args(), c.Key(), err, want)
		}
		cases = append(cases, c)
	}

	// Both cases are measured in pairs, and only the new level is slower in head.
	t.Chdir(t.TempDir())
	var second []runrecord.Record
	session := writePairs(t, "results", 0, func(r *runrecord.Record) bool {
		r.Case = runrecord.Case{Key: cases[0].Key(), Case: cases[0]}
		other, latency := *r, *r.Latency.EndToEnd
		other.RunID += "-48"
		other.Case = runrecord.Case{Key: cases[1].Key(), Case: cases[1]}
		if *r.Arm == "head" {
			latency.P50Ns = new(*latency.P50Ns * 2)
		}
		other.Latency.EndToEnd = &latency
		second = append(second, other)
		return true
	})
	for i := range second {
		if err := store.Append(session.RecordsPath(), &second[i]); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		args string
		code int
		want []string
	}{
		{args: "table --session all", want: []string{"parts", " 48 "}},
		{args: "compare results/pairs --by arm", want: []string{"log_partitions=48", "+100 %"}},
		{args: "aggregate --columns", want: []string{"| log_partitions | integer | partitions | parts of a stream's log |"}},
		{args: "export --bench - --session all", want: []string{"/log_partitions=48"}},
		{args: "gate", code: 1, want: []string{"FAIL", "log_partitions=48"}},
	} {
		var stdout, stderr bytes.Buffer
		if code := run(strings.Fields(tt.args), &stdout, &stderr); code != tt.code {
			t.Errorf("%s: exit code %d, want %d: %s", tt.args, code, tt.code, &stderr)
		}
		for _, want := range tt.want {
			if !strings.Contains(stdout.String(), want) {
				t.Errorf("%s lacks %q:\n%.3000s", tt.args, want, &stdout)
			}
		}
	}
	for _, args := range []string{"aggregate --runs - --session all", "aggregate --cells - --session all"} {
		got := slices.Compact(slices.Sorted(slices.Values(csvColumn(t, args, "log_partitions"))))
		if !slices.Equal(got, []float64{1, 48}) {
			t.Errorf("%s: log_partitions has %v, want 1 and 48", args, got)
		}
	}
}
