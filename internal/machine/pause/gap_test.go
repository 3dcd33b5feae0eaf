//go:build linux

package pause

import (
	"bufio"
	"cmp"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/machine/sched"
)

// watcher runs a process that watches for gaps (see watchGaps), and returns the gaps that it found. It calls during
// while the process watches.
func watcher(t *testing.T, work string, during func(p *os.Process)) (gaps []Gap) {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(exe, gapWatcherArg, work)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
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
	defer func() { _ = cmd.Wait() }()
	defer in.Close()
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "watching" {
		t.Fatalf("%q, want watching", lines.Text())
	}
	during(cmd.Process)
	_ = in.Close()
	for lines.Scan() {
		var ms int64
		var continued bool
		if _, err := fmt.Sscan(lines.Text(), &ms, &continued); err != nil {
			t.Fatalf("%q: %v", lines.Text(), err)
		}
		gaps = append(gaps, Gap{Length: time.Duration(ms) * time.Millisecond, Continued: continued})
	}
	return gaps
}

func signalAll(t *testing.T, p *os.Process, s syscall.Signal) {
	t.Helper()
	if err := p.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// waitUntilStopped waits until /proc shows that the kernel has stopped the process.
func waitUntilStopped(t *testing.T, p *os.Process) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid))
		if err != nil {
			t.Fatal(err)
		}
		if _, state, ok := strings.Cut(string(stat), ") "); ok && state[0] == 'T' {
			return
		}
	}
	t.Fatal("not stopped after a minute")
}

// A stop is at least as long as the sleep, however busy the machine is. Without SIGCONT, waits for a CPU are taken off
// the gap and can hide it. So the stops get longer until one is noticed.
func TestStoppedProcessNoticesItsGap(t *testing.T) {
	for _, work := range []string{"idle", "busy", "deaf"} {
		t.Run(work, func(t *testing.T) {
			t.Parallel()
			continued := work != "deaf"
			if _, known := waitedForCPU(); !known && !continued {
				t.Skip("without SIGCONT, only a kernel that reports waits for a CPU can prove a gap")
			}
			var gaps []Gap
			for stopped := 6 * MinGap; stopped < time.Minute; stopped *= 2 {
				gaps = watcher(t, work, func(p *os.Process) {
					signalAll(t, p, syscall.SIGSTOP)
					waitUntilStopped(t, p)
					time.Sleep(stopped) // the test needs real time to pass
					signalAll(t, p, syscall.SIGCONT)
				})
				if slices.ContainsFunc(gaps, func(g Gap) bool { return g.Continued == continued && g.Length >= stopped/4 }) {
					return
				}
			}
			t.Errorf("gaps %+v, want one of at least a quarter of the stop, continued: %v", gaps, continued)
		})
	}
}

// On a busy machine a goroutine can be late by hundreds of milliseconds. That is no gap only if the watch sees the time
// that the process runs, and the time that it waits for a CPU. TestGapBetweenReadings has the arithmetic.
func TestRunningAndWaitingAreSeen(t *testing.T) {
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		t.Skip("the kernel does not report waits for a CPU")
	}
	waitedBefore, known := waitedForCPU()
	if !known {
		t.Fatal("the kernel's waits for a CPU are not read")
	}
	ranBefore := cpuTime()
	cpus, err := sched.Affinity()
	if err != nil {
		t.Fatal(err)
	}
	if err := sched.SetAffinity(cpus[:1]); err != nil {
		t.Fatal(err)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	var done atomic.Bool
	var rival sync.WaitGroup
	rival.Go(func() { // competes with this goroutine for the one CPU
		for !done.Load() {
			cpuTime()
		}
	})
	var ran, waited time.Duration
	for end := time.Now().Add(time.Minute); min(ran, waited) < MinGap && time.Now().Before(end); {
		total, _ := waitedForCPU()
		ran, waited = cpuTime()-ranBefore, total.since(waitedBefore).sum
	}
	done.Store(true)
	rival.Wait()
	if err := sched.SetAffinity(cpus); err != nil {
		t.Error(err)
	}
	if min(ran, waited) < MinGap {
		t.Errorf("two threads on one CPU ran for %v and waited for %v within a minute, want at least %v each", ran, waited, MinGap)
	}
}

// A process that runs gets a SIGCONT from every fg in its shell.
func TestSignalAloneIsNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &GapWatch{sigcont: make(chan os.Signal), quit: make(chan struct{}), done: make(chan struct{}), last: readClocks()}
		w.waits = firstWaitSample(time.Now())
		w.last.boot = math.MaxInt64 / 2 // this clock is real, and must not show a suspend at the first check
		go w.run(nil)
		w.sigcont <- syscall.SIGCONT
		synctest.Wait()
		if len(w.candidates) != 0 {
			t.Errorf("gaps %+v, want none", w.candidates)
		}
		w.Stop()
	})
}

// Real processes show only that a long stop is noticed. These readings pin the arithmetic. All times are in ms.
func TestGapBetweenReadings(t *testing.T) {
	ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
	const unknown = -1
	for _, tt := range []struct {
		name                            string
		elapsed, suspended, cpu, waited int
		threads, processors             int // each of the threads has waited; 1 and 4 by default
		want                            int // 0: no gap
		proven                          bool
	}{
		{name: "just too short", elapsed: 49},
		{name: "just long enough", elapsed: 50, want: 50, proven: true},
		{name: "all processors were busy", elapsed: 100, cpu: 400},
		{name: "one processor of four was busy", elapsed: 100, cpu: 100, want: 75, proven: true},
		{name: "waited for a CPU", elapsed: 100, waited: 51},
		{name: "waited for a part", elapsed: 100, waited: 30, want: 70, proven: true},
		{name: "many threads waited briefly, side by side", elapsed: 100, waited: 2, threads: 32, processors: 32, want: 96, proven: true},
		{name: "the same in turns", elapsed: 100, waited: 2, threads: 32, processors: 2},
		{name: "one thread waited, of many processors", elapsed: 100, waited: 51, processors: 32},
		{name: "waits are unknown", elapsed: 100, waited: unknown, want: 100},
		{name: "the machine slept", elapsed: 10, suspended: 50, waited: unknown, want: 60, proven: true},
	} {
		before := clocks{at: time.Now(), boot: time.Hour, cpu: time.Minute}
		now := clocks{at: before.at.Add(ms(tt.elapsed)), boot: before.boot + ms(tt.elapsed+tt.suspended), cpu: before.cpu + ms(tt.cpu)}
		gap, found := gapBetween(before, now, cmp.Or(tt.processors, 4), func() (w waits, known bool) {
			for range max(1, tt.threads) {
				w.add(ms(max(0, tt.waited)))
			}
			return w, tt.waited != unknown
		})
		if found != (tt.want > 0) || gap.Length != ms(tt.want) || gap.proven != tt.proven {
			t.Errorf("%s: found %v, %+v; want %v, proven %v", tt.name, found, gap, ms(tt.want), tt.proven)
		}
	}
}

// The kernel's total of waits is small in a test. A sample of minus one hour therefore means an hour of waits since.
func TestGapWatchSamplesMoreOftenWhenBusy(t *testing.T) {
	if _, known := waitedForCPU(); !known {
		t.Skip("the kernel does not report waits for a CPU")
	}
	for elapsed, want := range map[time.Duration]int{10 * time.Hour: checksPerBusySample, 40 * time.Hour: checksPerQuietSample} {
		s := firstWaitSample(time.Now().Add(-elapsed))
		t.Cleanup(s.threads.close)
		s.latest = waitTotals{fmt.Sprint(os.Getpid()): -time.Hour}
		if got := s.sample(); got != want {
			t.Errorf("an hour of waits in %v: next sample after %d checks, want %d", elapsed, got, want)
		}
		if waited, _ := s.recent(); waited.sum < time.Hour {
			t.Errorf("recent waits are %v, want them to include the hour before the latest sample", waited)
		}
	}
}

// Without new samples, all waits since the start would be taken off a gap, and could hide it.
func TestGapWatchKeepsSampling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := &GapWatch{quit: make(chan struct{}), done: make(chan struct{}), last: readClocks(), waits: firstWaitSample(start)}
		go w.run(nil)
		time.Sleep(1090 * time.Millisecond)
		w.Stop()
		if got := w.waits.latestAt.Sub(start); got < time.Second || got > 1050*time.Millisecond {
			t.Errorf("the latest sample is from %v after the start, want one after a second", got)
		}
	})
}

func TestGapGetsItsLateSignal(t *testing.T) {
	w := &GapWatch{sigcont: make(chan os.Signal, 1), last: readClocks()}
	w.candidates = []Gap{{End: w.last.at}}
	w.sigcont <- syscall.SIGCONT
	w.awaitLateSignal()
	if !w.candidates[0].Continued {
		t.Error("a SIGCONT that came after the last check was missed")
	}
}

func BenchmarkGapLook(b *testing.B) {
	w := &GapWatch{last: readClocks(), waits: firstWaitSample(time.Now())}
	defer w.waits.threads.close()
	for b.Loop() {
		w.checkClocks()
	}
}

func BenchmarkWaitSample(b *testing.B) {
	s := firstWaitSample(time.Now())
	defer s.threads.close()
	for b.Loop() {
		s.sample()
	}
}

// The watch samples ten times as often on a busy machine, and its garbage counted as allocations of the broker.
func TestWaitSamplesMakeNoGarbage(t *testing.T) {
	s := firstWaitSample(time.Now())
	defer s.threads.close()
	if allocs := testing.AllocsPerRun(1000, func() { s.sample(); s.recent() }); allocs > 0 {
		t.Errorf("%v allocations for each sample, want none", allocs)
	}
}

func waitedForCPU() (total waitTotals, known bool) {
	s := firstWaitSample(time.Now())
	defer s.threads.close()
	return s.present, s.threads.read(s.present)
}
