package meters

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/sys/unix"

	"felix/internal/machine/noise"
	"felix/internal/machine/procfs"
	"felix/internal/testkit/racetest"
)

// startShell starts a script that reads its input, or ends by itself.
func startShell(t *testing.T, script string) *os.Process {
	t.Helper()
	cmd := exec.Command("sh", "-c", script)
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	return cmd.Process
}

// awaitReading takes readings of ten steps, in a time of its own, until one is as wanted.
func awaitReading(t *testing.T, m *ServerMeter, what string, wanted func(Reading) bool) {
	t.Helper()
	for began := time.Now(); ; <-time.After(time.Millisecond) {
		r := NewReading(m.steppedAt, m.steppedAt+int64(10*shortestStep))
		for now := m.steppedAt; now < r.End; now += int64(shortestStep) {
			m.Step(now)
		}
		if m.Read(&r); wanted(r) {
			return
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("%s: the latest reading is %+v", what, r)
		}
	}
}

func TestServerMeterTellsTheStates(t *testing.T) {
	signal := func(p *os.Process, s syscall.Signal) {
		if err := p.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	first, second := startShell(t, "read line"), startShell(t, "read line")
	busy := startShell(t, "i=0; while [ $i -lt 100000000 ]; do i=$((i+1)); done")
	var survey ServerSurvey
	var m ServerMeter
	defer func() { m.Use(nil).Close() }()
	m.Use(survey.Open([][]int{{first.Pid}, {second.Pid}}))
	if survey.Open([][]int{{first.Pid}, {second.Pid}}) != nil {
		t.Error("the same server got new files")
	}
	m.Start(1)
	awaitReading(t, &m, "asleep for longer than a reading", func(r Reading) bool {
		return r.State == StateAsleep && r.ServerCPUNs == 0 && r.ServerIdleNs > r.Ns && r.ServerRSSBytes > r.ServerFileBytes && r.ServerFileBytes > 0
	})

	signal(first, syscall.SIGSTOP)
	awaitReading(t, &m, "frozen", func(r Reading) bool { return r.State == StateFrozen && r.ServerIdleNs > r.Ns })
	for range 3 { // the stop may have taken CPU time only just now
		m.Step(m.steppedAt + int64(shortestStep))
	}
	signal(first, syscall.SIGCONT)
	r := NewReading(m.steppedAt, m.steppedAt)
	if m.Read(&r); r.State != StateFrozen {
		t.Errorf("%+v, although the reading began in a freeze", r)
	}

	m.Use(survey.Open([][]int{{first.Pid}, {second.Pid, busy.Pid}})).Close()
	awaitReading(t, &m, "a new process is busy", func(r Reading) bool { return r.State == StateRunning && r.ServerCPUNs > 0 })
	signal(first, syscall.SIGSTOP)
	awaitReading(t, &m, "one node frozen, the other busy", func(r Reading) bool { return r.State == StateFrozen && r.ServerCPUNs > 0 })
	signal(first, syscall.SIGCONT)
	signal(busy, syscall.SIGKILL)
	awaitReading(t, &m, "a helper has ended", func(r Reading) bool { return r.State == StateAsleep })
	signal(first, syscall.SIGKILL) // nobody waits for it yet
	awaitReading(t, &m, "a node has ended", func(r Reading) bool { return r.State == StateGone && r.ServerCPUNs == Unknown })
	if got := Living([]int{first.Pid, second.Pid}); len(got) != 1 || got[0] != second.Pid {
		t.Errorf("living: %v, want only %d", got, second.Pid)
	}
}

// sleepingThreads gives this process so many more threads, until the test ends.
func sleepingThreads(tb testing.TB, n int) {
	var started sync.WaitGroup
	started.Add(n)
	for range n {
		go func() {
			runtime.LockOSThread() // so that the thread ends with the goroutine
			started.Done()
			<-tb.Context().Done()
		}()
	}
	started.Wait()
}

// connect returns both ends of a new connection.
func connect(tb testing.TB) (client, server net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer l.Close()
	if client, err = net.Dial("tcp", l.Addr().String()); err == nil {
		server, err = l.Accept()
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client, server
}

// metersOfSelf returns a function that does the work of 100 ms, with this process as the server and its client.
func metersOfSelf(tb testing.TB, threads, conns int) (read func() Reading) {
	sleepingThreads(tb, threads)
	for range conns {
		connect(tb)
	}
	self := []int{os.Getpid()}
	var server ServerMeter
	server.Use(new(ServerSurvey).Open([][]int{self}))
	others, retransmits, births := OpenOthersMeter(self, nil), OpenRetransmitMeter(self), OpenBirths()
	tb.Cleanup(func() {
		server.Use(nil).Close()
		others.Close()
		retransmits.Close()
		births.Close()
	})
	var now int64
	return func() Reading {
		const wakeups, every = 20, int64(5 * time.Millisecond)
		r := NewReading(now, now+wakeups*every)
		for now += every; now < r.End; now += every {
			server.Step(now)
		}
		server.Read(&r)
		others.Read(&r, 0)
		retransmits.Read(&r)
		births.Any()
		return r
	}
}

func TestReadingMakesNoGarbage(t *testing.T) {
	read := metersOfSelf(t, 2*maxMeteredThreads, fewEnds)
	read()
	if r := read(); r.ServerCPUNs <= 0 || r.ServerRSSBytes <= 0 || r.State == StateAsleep {
		t.Errorf("reading of this process: %+v", r)
	}
	if n := testing.AllocsPerRun(20, func() { read() }); n > 0 && !racetest.Enabled {
		t.Errorf("%v allocations in a reading", n)
	}
}

// BenchmarkReading has the cost of one sample, with all its steps.
func BenchmarkReading(b *testing.B) {
	for _, size := range []struct {
		name           string
		threads, conns int
	}{{"small", 0, 2}, {"500 threads, 100 connections", 500, 100}} {
		b.Run(size.name, func(b *testing.B) {
			read := metersOfSelf(b, size.threads, size.conns)
			b.ReportAllocs()
			before := cpuNsOf(os.Getpid())
			for b.Loop() {
				read()
			}
			b.ReportMetric(float64(cpuNsOf(os.Getpid())-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

// dropAll makes the kernel drop whatever arrives for conn, until it is called with false.
func dropAll(t *testing.T, conn net.Conn, drop bool) {
	t.Helper()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err == nil {
		var optionErr error
		err = raw.Control(func(fd uintptr) {
			if drop {
				keepNothing := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
				optionErr = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &keepNothing})
			} else {
				optionErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
			}
		})
		err = errors.Join(err, optionErr)
	}
	if err != nil {
		t.Skipf("no socket filter: %v", err)
	}
}

// loseOneSegment returns when the segment has been sent again.
func loseOneSegment(t *testing.T, from, to net.Conn) {
	t.Helper()
	dropAll(t, to, true)
	_, err := from.Write([]byte{1})
	<-time.After(20 * time.Millisecond)
	dropAll(t, to, false)
	if _, readErr := io.ReadFull(to, make([]byte, 1)); err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
}

func TestRetransmitMeterCountsOnlyOwnConnections(t *testing.T) {
	client, server := connect(t)
	m := OpenRetransmitMeter([]int{os.Getpid()})
	defer m.Close()
	if m.diag == nil {
		fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM, unix.NETLINK_SOCK_DIAG)
		if err != nil {
			t.Skipf("the kernel has no TCP diagnostics: %v", err)
		}
		t.Fatal("the meter does not use the kernel's TCP diagnostics", unix.Close(fd))
	}
	read := func() int64 {
		r := NewReading(0, 1)
		m.Read(&r)
		return r.Retransmitted
	}
	stranger, strangersServer := connect(t)
	loseOneSegment(t, stranger, strangersServer)
	if n := read(); n != 0 {
		t.Errorf("%d after the loss of a stranger, want 0", n)
	}
	loseOneSegment(t, server, client)
	if n, later := read(), read(); n < 1 || later != 0 || m.Stale() {
		t.Errorf("%d and then %d after a loss, stale %t; want at least 1, and 0", n, later, m.Stale())
	}
	client.Close()
	if n := read(); n != Unknown || !m.Stale() {
		t.Errorf("%d without a connection, stale %t; want it unknown", n, m.Stale())
	}
}

func TestMetersParse(t *testing.T) {
	const stat = "cpu  10 1 5 100 2 0 3 4 0 0\ncpu0 7 1 2 40 2 0 1 4 0 0\ncpu1 3 0 3 60 0 0 2 0 0 0\nintr 1 2\n"
	all, _ := new(OthersMeter).readCPULines(stat)
	one, _ := (&OthersMeter{cpus: []int{1}}).readCPULines(stat)
	if all != (procfs.CPUTimes{User: 11, System: 5, Idle: 102, IRQ: 3, Steal: 4}) || one != (procfs.CPUTimes{User: 3, System: 3, Idle: 60, IRQ: 2}) {
		t.Errorf("all CPUs %+v, CPU 1 %+v", all, one)
	}
	const twoCPUs = int64(20 * procfs.CPUTick)
	for ticks, want := range map[procfs.CPUTimes]time.Duration{
		{User: 9, Idle: 17}: 3 * procfs.CPUTick, {User: 2, Idle: 12}: 2 * procfs.CPUTick, {User: 12, Idle: 2, Steal: 10}: 8 * procfs.CPUTick,
	} {
		if got := time.Duration(noise.TimeOf(ticks, true).Within(twoCPUs).BusyNs); got != want {
			t.Errorf("%+v: busy for %v, want %v", ticks, got, want)
		}
	}
	for _, tt := range [][2]int64{
		{throttledNs("nr_throttled 3\nthrottled_usec 7\n"), 7000},
		{throttledNs("nr_throttled 3\nthrottled_time 7\n"), 7},
		{throttledNs("usage_usec 7\n"), Unknown},
		{machineRetransmits("Ip: 1\nTcp: RtoAlgorithm RetransSegs\nTcp: 1 200 120000 -1 5 6 7 8 9 10 11 12 13\n"), 12},
		{int64(stateLetter("42 (a) T (b) D 1 2")), 'D'},
	} {
		if tt[0] != tt[1] {
			t.Errorf("got %d, want %d", tt[0], tt[1])
		}
	}
	for text, want := range map[string]bool{"FROZEN\n": true, "THAWED\n": false, "populated 1\nfrozen 1\n": true, "populated 1\nfrozen 0\n": false} {
		if saysFrozen(text) != want {
			t.Errorf("%q: frozen is %t", text, !want)
		}
	}
	const v1, v2 = "sys/fs/cgroup/freezer/a/freezer.state", "sys/fs/cgroup/b/cgroup.events"
	for memberships, want := range map[string]string{"7:cpu:/a\n6:freezer:/a\n0::/\n": v1, "0::/b\n": v2, "0::/\n": ""} {
		if got := freezerFile(fstest.MapFS{v1: {}, v2: {}}, []byte(memberships)); got != want {
			t.Errorf("%q: freezer %q, want %q", memberships, got, want)
		}
	}
}

// A file may be cut short anywhere.
func TestMetersTakeAnyText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	words := []string{"cpu", "cpu0", " ", " ", "\n", "\nTcp: ", "1", "-1", "99999999999999999999", ")", "throttled_usec ", "\x00"}
	for range 5000 {
		var b strings.Builder
		for range random.IntN(80) {
			b.WriteString(words[random.IntN(len(words))])
		}
		text := b.String()
		_, _ = (&OthersMeter{steal: make([]tally, 1)}).readCPULines(text)
		_ = stateLetter(text)
		if n := min(procfs.NumberAt(text, 2), machineRetransmits(text)); n < Unknown {
			t.Fatalf("%q gives %d", text, n)
		}
	}
}

func TestStealOfManyCPUs(t *testing.T) {
	const cpus, ms = 32, int64(time.Millisecond)
	// The counters begin at different distances from their next tick.
	stat := func(stolenMs func(cpu int) int64) string {
		var lines string
		var all int64
		for cpu := range cpus {
			ns := int64(cpu)*int64(procfs.CPUTick)/cpus + stolenMs(cpu)*ms
			lines, all = lines+fmt.Sprintf("cpu%d 1 0 1 1 0 0 0 %d 0 0\n", cpu, ns/int64(procfs.CPUTick)), all+ns
		}
		return fmt.Sprintf("cpu  32 0 32 32 0 0 0 %d 0 0\n%s", all/int64(procfs.CPUTick), lines)
	}
	onlyOnCPU7 := func(cpu int) int64 { return map[int]int64{7: 60}[cpu] }
	for _, tt := range []struct {
		name             string
		watched          []int
		stolenMs         func(cpu int) int64
		sumMs, longestMs int64
	}{
		{"1 ms of each", nil, func(int) int64 { return 1 }, 30, 1},
		{"a pause of the whole machine", nil, func(int) int64 { return 60 }, 60 * cpus, 60},
		{"a pause of one CPU", nil, onlyOnCPU7, 60, 60},
		{"a pause of a CPU that the trial does not use", []int{0, 1}, onlyOnCPU7, 0, 0},
	} {
		m := OthersMeter{cpus: tt.watched, numCPUs: cmp.Or(len(tt.watched), cpus), steal: make([]tally, cpus)}
		r := NewReading(0, 100*ms)
		m.fill(&r, stat(func(int) int64 { return 0 }), 0)
		m.fill(&r, stat(tt.stolenMs), 0)
		if r.StealNs != tt.sumMs*ms || (r.LongestStealNs+ms/2)/ms != tt.longestMs || r.CPUs != m.numCPUs {
			t.Errorf("%s: %+v, want %d ms in all and %d ms of one CPU", tt.name, r, tt.sumMs, tt.longestMs)
		}
	}
}

func TestWaitsOfManyThreads(t *testing.T) {
	dir, files := t.TempDir(), &ServerFiles{}
	wait := func(thread int, d time.Duration) string {
		path := filepath.Join(dir, fmt.Sprint(thread))
		if err := os.WriteFile(path, fmt.Appendf(nil, "5 %d 5\n", d), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for thread := range maxMeteredThreads {
		files.threads = append(files.threads, meteredThread{sampled: &Sampled{}, schedstat: openKernelFile(wait(thread, 0))})
	}
	defer files.Close()
	var m ServerMeter
	m.Use(files)
	for thread := range maxMeteredThreads {
		wait(thread, time.Millisecond)
	}
	wait(7, 3*time.Millisecond)
	r := NewReading(0, 1)
	if m.Read(&r); r.ServerWaitNs != int64(34*time.Millisecond) || r.ServerLongestWaitNs != int64(3*time.Millisecond) {
		t.Errorf("%+v, want waits of 34 ms in all, and of 3 ms in one thread", r)
	}
}
