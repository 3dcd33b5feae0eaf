package recorder

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/threads"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
)

func TestThreadsOfAProcess(t *testing.T) {
	atMark := &threads.Use{Limit: 8, OneNs: 10, AllNs: 20, Switches: 2}
	for _, tt := range []struct {
		atEnd *threads.Use
		want  runrecord.Process
	}{
		{nil, runrecord.Process{GOMAXPROCS: new(1)}},
		{
			&threads.Use{Limit: 8, OneNs: 310, AllNs: 520, Switches: 6},
			runrecord.Process{GOMAXPROCS: new(8), Threads: &runrecord.Threads{OneNs: 300, AllNs: 500, Switches: 4}},
		},
	} {
		got := processRecord(role.ProcessResult{GOMAXPROCS: 1, Threads: tt.atEnd.Since(atMark)})
		if diff := cmp.Diff(tt.want, runrecord.Process{GOMAXPROCS: got.GOMAXPROCS, Threads: got.Threads}); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.atEnd, diff)
		}
	}
}
