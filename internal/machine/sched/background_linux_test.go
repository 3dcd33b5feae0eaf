package sched

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

const backgroundWorkerArg = "work-in-the-background"

// workInBackground collects garbage during a task, and prints how its threads are scheduled.
func workInBackground() int {
	before, _ := Affinity()
	b, err := GoToBackground()
	if err != nil {
		fmt.Println(err)
		return 1
	}
	b.Begin()
	for range 5 {
		runtime.GC()
	}
	during, _ := Affinity()
	b.End()
	after, _ := Affinity()
	threads, _ := listThreads(os.Getpid())
	usual := slices.DeleteFunc(threads, func(id int) bool {
		attr, err := unix.SchedGetAttr(id, 0)
		return err != nil || attr.Policy == unix.SCHED_IDLE
	})
	fmt.Printf("%d CPU in a task, the same as before after it: %t, %d thread of the usual priority\n",
		len(during), slices.Equal(before, after), len(usual))
	return 0
}

func TestBackground(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute) // it gets little time on a busy machine
	defer cancel()
	out, err := exec.CommandContext(ctx, os.Args[0], backgroundWorkerArg).CombinedOutput()
	const want = "1 CPU in a task, the same as before after it: true, 1 thread of the usual priority\n"
	if diff := cmp.Diff(want, string(out)); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
