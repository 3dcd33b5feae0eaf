package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// onThreads gives the server of a record the threads of an edit of casetest.
func onThreads(r *runrecord.Record, edit func(*runrecord.Record)) {
	edited := &runrecord.Record{Processes: []runrecord.Process{{}}}
	edit(edited)
	r.Server().GOMAXPROCS, r.Server().Threads = edited.Server().GOMAXPROCS, edited.Server().Threads
}

func writeFlood(t *testing.T, day int, speed float64, method runrecord.Method, threads func(*runrecord.Record)) string {
	return comparedSession{
		day: day, trials: 12, build: buildOf(string(rune('a'+day%6)), false), cases: []workload.Case{casetest.Flood}, names: []string{"one"},
		speed: func(int, int) float64 { return speed },
		edit: func(r *runrecord.Record, _, _ int) {
			r.Method = method
			onThreads(r, threads)
		},
	}.write(t, "results")
}

func TestOtherThreadsAreNoGainOfTheCommit(t *testing.T) {
	judgement := regexp.MustCompile(`is (better|worse) than|rate is \d`)
	for _, method := range []runrecord.Method{runrecord.MethodShippedClients, runrecord.CurrentMethod} {
		t.Chdir(t.TempDir())
		old := writeFlood(t, 1, 1, method, casetest.ChosenThreads(2, 1))
		today := writeFlood(t, 2, 2, runrecord.CurrentMethod, casetest.Threads(1))
		flatOutput(t, "report", old, today, "--out", "report.html")
		page, err := os.ReadFile("report.html")
		if err != nil {
			t.Fatal(err)
		}
		for command, text := range map[string]string{
			"compare": flatOutput(t, "compare", old, today),
			"explain": flatOutput(t, "explain", old, today),
			"report":  string(page),
		} {
			if found := judgement.FindString(text); found != "" || !strings.Contains(text, "server threads: 2 for ") {
				t.Errorf("method %d: %s says %q, want only that the threads differ: %.2000s", method, command, found, text)
			}
		}
	}
}

func TestOtherThreadsLetNoRegressionPass(t *testing.T) {
	const failed, undecided = 1, 3
	for _, tt := range []struct {
		name string
		head func(*runrecord.Record)
		want int
	}{{"the server has chosen them", casetest.ChosenThreads(2, 1), failed}, {"the bench has", casetest.Threads(2), undecided}} {
		t.Chdir(t.TempDir())
		base := writeFlood(t, 1, 1, runrecord.CurrentMethod, casetest.ChosenThreads(2, 0))
		head := writeFlood(t, 2, 0.5, runrecord.CurrentMethod, tt.head)
		var stdout, stderr bytes.Buffer
		if diff := cmp.Diff(tt.want, run([]string{"compare", base, head, "--fail-on", "10%"}, &stdout, &stderr)); diff != "" {
			t.Errorf("%s: exit code (-want +got):\n%s%s", tt.name, diff, &stdout)
		}
		text := flatOutput(t, "explain", base, head)
		if !strings.HasPrefix(text, "not alike unequal server threads: 1 for ") || strings.Contains(text, " where ") {
			t.Errorf("%s: want the threads first, and no place: %s", tt.name, text)
		}
	}
}

func TestHistoryNamesOtherThreads(t *testing.T) {
	t.Chdir(t.TempDir())
	for day := 1; day <= 12; day++ {
		late := float64(day / 7)
		writeFlood(t, day, 1+late, runrecord.CurrentMethod, casetest.ChosenThreads(2, late))
	}
	if text := flatOutput(t, "history"); !strings.Contains(text, "unequal server threads: 1 for session") {
		t.Errorf("want the threads: %s", text)
	}
}

func TestGridNamesThreadsThatChangeWithAFactor(t *testing.T) {
	t.Chdir(t.TempDir())
	small := casetest.Flood
	small.Payload = 256
	dir := comparedSession{
		day: 1, trials: 12, build: buildOf("a", false), speed: usual,
		cases: []workload.Case{small, casetest.Flood}, names: []string{"payload=256", "payload=4096"},
		edit: func(r *runrecord.Record, cell, _ int) { onThreads(r, casetest.ChosenThreads(2, float64(cell))) },
	}.write(t, "results")
	flatOutput(t, "report", dir)
	page, err := os.ReadFile(filepath.Join(dir, "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	for command, text := range map[string]string{
		"table": flatOutput(t, "table"), "compare": flatOutput(t, "compare", dir, "--by", "payload"), "report": string(page),
	} {
		if !strings.Contains(text, "server threads: 1 for payload=256; 2 for payload=4096") {
			t.Errorf("%s does not name the threads: %.2000s", command, text)
		}
	}
}
