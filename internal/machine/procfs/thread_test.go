package procfs

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/proctest"
)

func TestThreads(t *testing.T) {
	const status = "Name:\tmy worker\nState:\tS (sleeping)\nvoluntary_ctxt_switches:\t40\nnonvoluntary_ctxt_switches:\t2\n"
	proc := proctest.Files(map[string]string{
		"proc/7/task/7/status": status, "proc/7/task/7/schedstat": "900 70 42\n", "proc/7/task/7/io": "rchar: 100\nwchar: 11\nsyscr: 5\n",
		"proc/7/task/8/status": status, "proc/7/task/8/schedstat": "0 0 0\n", // of another user, on a kernel without statistics
		"proc/7/task/9/status": status, // has ended between two reads
	})
	type thread struct {
		ThreadCounters
		IOBytes int64
	}
	want := map[int]thread{
		7: {ThreadCounters{ThreadTimes{RunNs: 900, RunQueueNs: 70}, "my worker", 40, 2}, 111},
		8: {ThreadCounters{ThreadTimes{}, "my worker", 40, 2}, 0},
	}
	tids, err := ThreadIDs(proc, 7)
	if err != nil {
		t.Fatal(err)
	}
	got := map[int]thread{}
	for _, tid := range tids {
		if counters, ok := ReadThread(proc, ThreadDir(7, tid)); ok {
			got[tid] = thread{counters, ThreadIOBytes(proc, ThreadDir(7, tid))}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
