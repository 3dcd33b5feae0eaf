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
	const mixed = "threads the broker ran on 8 threads for 25 % of the time, and else on one (1 switch)"
	for _, tt := range []struct {
		threads        *runrecord.Threads
		brief, verbose string
	}{
		{nil, "", ""},
		{&runrecord.Threads{OneNs: 4e9}, "", "threads the broker ran on one of its 8 threads"},
		{&runrecord.Threads{AllNs: 4e9}, "", "threads the broker ran on all its 8 threads"},
		{&runrecord.Threads{OneNs: 3e9, AllNs: 1e9, Switches: 1}, mixed, mixed},
		{&runrecord.Threads{OneNs: 3e7, AllNs: 1e7, Switches: 1}, "", mixed},
	} {
		r := &runrecord.Record{Processes: []runrecord.Process{{Name: "broker", GOMAXPROCS: new(8), Threads: tt.threads}}}
		var got []string
		for _, add := range []func(*summary){(*summary).briefThreads, (*summary).threads} {
			s := &summary{Page: display.NewPage(io.Discard), run: r}
			add(s)
			got = append(got, strings.Join(strings.Fields(s.String()), " "))
		}
		if diff := cmp.Diff([]string{tt.brief, tt.verbose}, got); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.threads, diff)
		}
	}
}
