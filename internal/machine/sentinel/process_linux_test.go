package sentinel

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"felix/internal/machine/sched"
	"felix/internal/testkit/racetest"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Role {
		if err := Main(os.Args[2], os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	m.Run()
}

func TestProcessReadsAtTheLowestPriority(t *testing.T) {
	racetest.Heavy(t)
	cpus, err := sched.Affinity()
	if err != nil {
		t.Fatal(err)
	}
	last := cpus[len(cpus)-1:]
	t.Run("asleep", func(t *testing.T) { checkProcess(t, Plan{Every: time.Millisecond, CPUs: last}) })
	t.Run("awake", func(t *testing.T) { checkProcess(t, Plan{Every: time.Millisecond, CPUs: last, Awake: cpus}) })
}

func checkProcess(t *testing.T, plan Plan) {
	p, err := Start([]string{os.Args[0], Role}, plan)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	var got Readings
	poll := time.Tick(time.Millisecond) // shared memory has no event to wait for
	for deadline := time.Now().Add(time.Minute); got.N < 3; <-poll {
		if got = got.Plus(p.Take()); time.Now().After(deadline) {
			t.Fatalf("%d readings in a minute", got.N)
		}
	}
	if got.Speed() < 1e3 || got.Speed() > 1e8 {
		t.Errorf("%d datagrams a second", got.Speed())
	}
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.PID()))
	if err != nil {
		t.Fatal(err)
	}
	pinned := false
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if attr, err := unix.SchedGetAttr(id, 0); err != nil || attr.Policy != unix.SCHED_IDLE {
			t.Errorf("thread %d: %+v, %v, want SCHED_IDLE", id, attr, err)
		}
		own, _ := sched.AffinityOf(id)
		pinned = pinned || slices.Equal(own, plan.CPUs)
	}
	if !pinned {
		t.Errorf("no thread is pinned to %v", plan.CPUs)
	}

	// This is what the death of the trial's process does.
	if err := p.stdin.Close(); err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// A collection can be under way when the threads start. If it could not stop one, the process would neither get ready nor end.
func TestSleepLetsTheCollectorIn(t *testing.T) {
	const d = 3 * time.Second
	asleep, slept := make(chan struct{}), make(chan time.Duration, 1)
	began := time.Now()
	go func() {
		close(asleep)
		sleep(d)
		slept <- time.Since(began)
	}()
	<-asleep
	runtime.GC()
	if time.Since(began) >= d {
		t.Error("the collection has waited for the end of the sleep")
	}
	if got := <-slept; got < d {
		t.Errorf("the collector's signals have cut a sleep of %v to %v", d, got)
	}
}
