package summary

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

func TestThreads(t *testing.T) {
	felix := func(all int, threads *runrecord.Threads) *runrecord.Record {
		return &runrecord.Record{Processes: []runrecord.Process{{Name: "broker", GOMAXPROCS: &all, Threads: threads, GCCycles: new(int64(1))}}}
	}
	onOne, onAll := felix(8, &runrecord.Threads{OneNs: 3e9}), felix(8, &runrecord.Threads{AllNs: 1e9})
	for _, tt := range []struct {
		trials []*runrecord.Record
		want   string
	}{
		{[]*runrecord.Record{{}}, ""},
		{[]*runrecord.Record{felix(1, nil)}, "threads the broker ran on 1 thread"},
		{[]*runrecord.Record{onOne}, "threads the broker ran on one of its 8 threads"},
		{[]*runrecord.Record{onAll}, "threads the broker ran on all its 8 threads"},
		{[]*runrecord.Record{onOne, onAll}, "threads the broker ran on 8 threads for 25 % of the time, and else on one (0 switches)"},
		{
			[]*runrecord.Record{felix(8, &runrecord.Threads{OneNs: 3e7, AllNs: 1e7, Switches: 1})},
			"threads the broker ran on 8 threads for 25 % of the time, and else on one (1 switch)",
		},
		{[]*runrecord.Record{{Processes: []runrecord.Process{{Name: "broker", GOMAXPROCS: new(2)}}}}, "threads the server could use 2 CPUs at once"},
		{[]*runrecord.Record{{Reported: []runrecord.ReportedNode{{CPUs: 4}}}}, "threads the server could use 4 CPUs at once (reported)"},
	} {
		p := display.NewPage(io.Discard)
		PrintThreads(p, tt.trials...)
		if diff := cmp.Diff(tt.want, strings.Join(strings.Fields(p.String()), " ")); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
