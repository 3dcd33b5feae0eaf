package meters

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// In 100 ms the server uses 30 ms of the first of two CPUs, but every tick of the kernel finds it running.
func TestOthersBesideALoadInStepWithTheTick(t *testing.T) {
	const (
		ms     = int64(time.Millisecond)
		group  = "sys/fs/cgroup/cpuacct/"
		usage  = group + "cpuacct.usage_percpu"
		before = "cpu  0 0 0 2 0 0 0 0 0 0\ncpu0 0 0 0 1 0 0 0 0 0 0\ncpu1 0 0 0 1 0 0 0 0 0 0\n"
		after  = "cpu  10 0 0 12 0 0 0 0 0 0\ncpu0 10 0 0 1 0 0 0 0 0 0\ncpu1 0 0 0 11 0 0 0 0 0 0\n"
	)
	for _, tt := range []struct {
		name, ran   string // both counters were 5
		watched     []int
		inContainer bool
		othersMs    int64
	}{
		{name: "alone", ran: "30000005 5 \n", othersMs: 0},
		{name: "a neighbour that no tick finds", ran: "30000005 40000005 \n", othersMs: 40},
		{name: "the same on a CPU that the trial does not use", ran: "30000005 40000005 \n", watched: []int{0}, othersMs: 0},
		{name: "a container's own run time", ran: "30000005 5 \n", inContainer: true, othersMs: 70},
		{name: "counters that stand still", ran: "5 5 \n", othersMs: 70},
		{name: "counters that were reset", ran: "30000000 0 \n", othersMs: 70},
		{name: "a CPU without a counter", ran: "30000005 5 \n", watched: []int{0, 2}, othersMs: 70},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root, files := t.TempDir(), fstest.MapFS{usage: {Data: []byte("5 5 \n")}}
			if !tt.inContainer {
				files[group+"release_agent"] = &fstest.MapFile{}
			}
			if err := os.CopyFS(root, files); err != nil {
				t.Fatal(err)
			}
			m := OthersMeter{cpus: tt.watched, numCPUs: 2, ran: openRunTimeMeter(root)}
			defer m.Close()
			r := NewReading(0, 100*ms)
			m.fill(&r, before, 0)
			if err := os.WriteFile(filepath.Join(root, usage), []byte(tt.ran), 0o600); err != nil {
				t.Fatal(err)
			}
			m.fill(&r, after, 30*ms)
			if diff := cmp.Diff(tt.othersMs*ms, r.OthersCPUNs); diff != "" {
				t.Errorf("CPU time of others (-want +got):\n%s", diff)
			}
		})
	}
}
