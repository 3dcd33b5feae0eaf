package table_test

import (
	"strings"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/table"
	"felix/internal/testkit/casetest"
)

func TestThreadsInATable(t *testing.T) {
	trial := func(system workload.System, payload int, threads func(*runrecord.Record)) *runrecord.Record {
		limited := func(r *runrecord.Record) { r.Bottleneck = &runrecord.Bottleneck{Code: runrecord.BottleneckServerDisk} }
		return casetest.Record(workload.Case{System: system, Payload: payload, Batch: 64, Load: workload.LoadSaturate}, 100, threads, limited)
	}
	one, two := casetest.ChosenThreads(2, 0), casetest.ChosenThreads(2, 1)
	first := func() *runrecord.Record { return trial(workload.SystemFelix, 256, one) }
	for _, tt := range []struct {
		name       string
		second     *runrecord.Record
		has, lacks string
	}{
		{"equal threads", trial(workload.SystemFelix, 4096, one), "bottleneck", "threads"},
		{"a factor", trial(workload.SystemFelix, 4096, two), "unequal server threads: 1 for payload=256; 2 for payload=4096", "bottleneck"},
		{"one case", trial(workload.SystemFelix, 256, two), "1 in 1 trial and 2 in 1 trial for the case", "| threads |"},
		{"two systems", trial(workload.SystemNATS, 256, casetest.Threads(2)), "| threads |", "unequal"},
	} {
		var text strings.Builder
		if err := (table.Table{Cases: bycase.Group([]*runrecord.Record{first(), tt.second}), Format: display.Markdown}).Write(&text); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text.String(), tt.has) || strings.Contains(text.String(), tt.lacks) {
			t.Errorf("%s: want %q and no %q:\n%s", tt.name, tt.has, tt.lacks, &text)
		}
	}
}
