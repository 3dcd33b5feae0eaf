package sched

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"felix/internal/testkit/racetest"
)

// Spin in WhenIdle must give each processor a thread that never sleeps, and that yields to all others.
func TestKeepAwake(t *testing.T) {
	cmd := exec.Command(os.Args[0], awakeKeeperArg)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "awake\n" {
		t.Fatalf("%q, want awake", line)
	}
	defer func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	}()
	cpus, err := Affinity()
	if err != nil {
		t.Fatal(err)
	}
	// A thread may not have reached its loop yet. Once it has, every look must find it runnable.
	looks, tick := 0, time.Tick(time.Millisecond)
	for end := time.Now().Add(time.Minute); looks < 20; <-tick {
		looks++
		if got := occupied(t, cmd.Process.Pid); !slices.Equal(got, cpus) {
			if time.Now().After(end) {
				t.Fatalf("busy loops on %v, want %v", got, cpus)
			}
			looks = 0
		}
	}
}

// occupied returns the CPUs to which a runnable thread of the process is pinned. All threads must have the lowest priority.
func occupied(t *testing.T, pid int) (cpus []int) {
	t.Helper()
	threads, err := listThreads(pid)
	if err != nil {
		t.Fatal(err)
	}
	for _, tid := range threads {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/stat", pid, tid))
		if err != nil {
			t.Fatal(err)
		}
		const stateField, policyField = 0, 38 // after the name
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if fields[policyField] != strconv.Itoa(unix.SCHED_IDLE) {
			t.Fatalf("thread %d has the policy %s, want SCHED_IDLE", tid, fields[policyField])
		}
		if allowed, _ := AffinityOf(tid); len(allowed) == 1 && fields[stateField] == "R" {
			cpus = append(cpus, allowed[0])
		}
	}
	slices.Sort(cpus)
	return slices.Compact(cpus)
}

func TestWakeTime(t *testing.T) {
	cpus, err := Affinity()
	if err != nil {
		t.Fatal(err)
	}
	if len(cpus) < 2 {
		t.Skip("one processor")
	}
	d, err := WakeTime([2]int{cpus[0], cpus[1]})
	if err != nil || d <= 0 {
		t.Errorf("%v, %v", d, err)
	}
	t.Logf("one thread wakes another in %v", d)
}

// Two loops on one processor must take turns within microseconds of CPU time, and not at the kernel's ticks.
func TestSpinGivesWay(t *testing.T) {
	racetest.Only(t, racetest.Clock)
	cpus, err := Affinity()
	if err != nil {
		t.Fatal(err)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	started, turns := make(chan error, 2), make(chan time.Duration)
	for range 2 {
		go occupy(cpus[0], func(int) {
			var before, after unix.Rusage
			_ = unix.Getrusage(unix.RUSAGE_THREAD, &before)
			Spin(300 * time.Millisecond)
			_ = unix.Getrusage(unix.RUSAGE_THREAD, &after)
			ran := after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano()
			turns <- time.Duration(ran) / time.Duration(1+after.Nivcsw-before.Nivcsw)
		}, started)
	}
	if err := errors.Join(<-started, <-started); err != nil {
		t.Fatal(err)
	}
	if turn := min(<-turns, <-turns); turn > 200*time.Microsecond {
		t.Errorf("a loop keeps its processor for %v on average", turn)
	}
}
