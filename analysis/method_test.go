package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

func TestNoCommandCreditsTheTailOfAnOlderBench(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(day int, method runrecord.Method) string {
		return comparedSession{
			day: day, trials: 12, build: buildOf("a", false), speed: usual, cases: []workload.Case{{Payload: 256}}, names: []string{"one"},
			edit: func(r *runrecord.Record, _, _ int) { casetest.WithLoops(r, method) },
		}.write(t, "results")
	}
	old, today := write(1, runrecord.MethodGreedyLoops), write(2, runrecord.CurrentMethod)
	flatOutput(t, "report", old, today, "--out", "report.html")
	page, err := os.ReadFile("report.html")
	if err != nil {
		t.Fatal(err)
	}
	judgement := regexp.MustCompile(`is (better|worse) than|p99 is \d`)
	for command, text := range map[string]string{
		"compare":           flatOutput(t, "compare", old, today),
		"compare backwards": flatOutput(t, "compare", today, old),
		"explain":           flatOutput(t, "explain", old, today),
		"history":           flatOutput(t, "history"),
		"report":            string(page),
	} {
		if found := judgement.FindString(text); found != "" || !strings.Contains(text, runrecord.MeasuringChanged) {
			t.Errorf("%s says %q, want only that the measuring changed: %.2000s", command, found, text)
		}
	}
}
