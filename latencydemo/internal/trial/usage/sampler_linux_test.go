package usage

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/machine/serverset"
	"felix/internal/small/thin"
)

// serveAt starts a process that only holds a listener at addr, and returns the address.
func serveAt(t *testing.T, addr string) (actual string, kill func()) {
	t.Helper()
	return serveWith(t, addr, nil)
}

func serveWith(t *testing.T, addr string, attr *syscall.SysProcAttr) (actual string, kill func()) {
	t.Helper()
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Skipf("another program has taken the port: %v", err)
	}
	file, err := conn.(*net.UDPConn).File()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sleep", "600")
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{file}, attr
	if err := errors.Join(cmd.Start(), file.Close(), conn.Close()); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
	t.Cleanup(kill)
	return conn.LocalAddr().String(), kill
}

func findServer(addrs []string, clustered bool) *LocalServer {
	return WatchServer(serverset.Find(serverset.Query{Network: "udp", Addrs: addrs, Clustered: clustered}))
}

func TestSamplerFollowsARestartedNode(t *testing.T) {
	first, _ := serveAt(t, "127.0.0.1:0")
	second, kill := serveAt(t, "127.0.0.1:0")
	s := OpenSampler(Sampled{Server: findServer([]string{first, second, first}, true), Ours: []int{os.Getpid()}})
	const start = int64(time.Hour)
	now := start
	s.Start(now)
	followUntil := func(gone bool) {
		for began := time.Now(); time.Since(began) < time.Minute; <-time.After(10 * time.Millisecond) {
			now += int64(SampleEvery)
			if s.Follow(now); s.serverGone.Load() == gone {
				return
			}
		}
	}
	followUntil(false)
	kill()
	followUntil(true)
	serveAt(t, second)
	followUntil(false)

	var gone []bool
	end := start
	for _, r := range s.Stop(now + 1) {
		gone = append(gone, r.State == meters.StateGone)
		if unknown := r.ServerCPUNs == meters.Unknown; unknown != (r.State == meters.StateGone) || unknown && r.OthersCPUNs != meters.Unknown || r.End-r.Ns != end {
			t.Errorf("after %d: %+v", end, r)
		}
		end = r.End
	}
	if gone = slices.Compact(gone); !slices.Equal(gone, []bool{false, true, false}) || end != now+1 {
		t.Errorf("gone: %v, until %d; want a gap in the middle, and %d", gone, end, now+1)
	}
}

func TestSamplerLeavesUnknownWhatItCannotTell(t *testing.T) {
	own, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	local, _ := serveAt(t, "127.0.0.1:0")
	const remote, unseen = "192.0.2.1:5000", "127.0.0.1:1" // they are only looked up in the kernel's tables
	for name, tt := range map[string]struct {
		addrs             []string
		clustered, shared bool
		server, others    bool
	}{
		"local":              {addrs: []string{local}, server: true, others: true},
		"beside other trial": {addrs: []string{local}, shared: true, server: true},
		"remote":             {addrs: []string{remote}, others: true},
		"in this process":    {addrs: []string{own.LocalAddr().String()}, others: true},
		"none":               {others: true},
		"local, but unseen":  {addrs: []string{unseen}},
		"partly remote":      {addrs: []string{local, remote}},
		"one of a cluster":   {addrs: []string{local}, clustered: true},
	} {
		s := OpenSampler(Sampled{Server: findServer(tt.addrs, tt.clustered), Ours: []int{os.Getpid()}, SharedMachine: tt.shared})
		s.Start(1)
		r := s.Stop(2)[0]
		machineTells := r.StealNs != meters.Unknown
		if (r.ServerCPUNs != meters.Unknown) != tt.server || machineTells && (r.OthersCPUNs != meters.Unknown) != tt.others || r.Retransmitted != meters.Unknown {
			t.Errorf("%s: %+v; want the server known: %t, and other programs: %t", name, r, tt.server, tt.others)
		}
	}
	if got := OpenSampler(Sampled{Server: findServer(nil, false)}).Stop(1); got != nil {
		t.Errorf("readings without a start: %v", got)
	}
}

func TestFollowersAreCalledInSlicesToo(t *testing.T) {
	for _, sliced := range []bool{false, true} {
		called := make(chan struct{})
		once := sync.OnceFunc(func() { close(called) })
		p := NewProcess("clients")
		p.Sliced, p.Followers = sliced, []func(int64){func(int64) { once() }}
		p.Mark()
		select {
		case <-called:
		case <-time.After(time.Minute):
			t.Errorf("sliced %t: no call", sliced)
		}
		p.Freeze()
	}
}

func TestReadingsOfHoursStayBoundedAndKeepThePauses(t *testing.T) {
	const every, hours, pauseEvery = int64(SampleEvery), 3, 1001
	const n = hours * int64(time.Hour) / every
	random := rand.New(rand.NewPCG(1, 2))
	s := &Sampler{taken: make(chan meters.Reading, 1)}
	var cpuNs int64
	for i := range n {
		r := meters.NewReading(i*every, (i+1)*every)
		r.ServerCPUNs, r.ServerIdleNs = every/10+random.Int64N(every/20), 0
		if i%pauseEvery == 0 {
			r.ServerIdleNs = every / 2
		}
		r.ServerRSSBytes = 1000 + i%10 // a sawtooth
		cpuNs += r.ServerCPUNs
		s.taken <- r
		s.store()
	}
	var end, pauses int64
	for _, r := range s.readings {
		if r.End-r.Ns != end || r.Ns > 32*every || r.ServerIdleNs > 0 && r.Ns != every || r.ServerWaitNs != meters.Unknown {
			t.Fatalf("after %d: %+v", end, r)
		}
		if r.Ns >= 10*every && (r.ServerRSSBytes != 1009 || r.ServerRSSBytes-r.ServerRSSRangeBytes != 1000 || !r.Thinned) {
			t.Fatalf("after %d, the tooth or its floor is lost: %+v", end, r)
		}
		end, cpuNs, pauses = r.End, cpuNs-r.ServerCPUNs, pauses+min(1, r.ServerIdleNs)
	}
	if len(s.readings) > thin.Usual || end != n*every || cpuNs != 0 || pauses != n/pauseEvery+1 {
		t.Errorf("%d readings until %v with %d pauses; %d ns of CPU time are missing", len(s.readings), time.Duration(end), pauses, cpuNs)
	}
}

func TestServersToWhichTheLoopsGiveWay(t *testing.T) {
	child, _ := serveAt(t, "127.0.0.1:0")
	daemon, _ := serveWith(t, "127.0.0.1:0", &syscall.SysProcAttr{Setsid: true})
	autogroups, _ := os.ReadFile("/proc/sys/kernel/sched_autogroup_enabled")
	sessionsShare := string(autogroups) != "1\n"
	for name, tt := range map[string]struct {
		nodes []string
		want  bool
	}{
		"a child":                 {[]string{child}, true},
		"a daemon":                {[]string{daemon}, sessionsShare},
		"a cluster with a daemon": {[]string{child, daemon}, sessionsShare},
		"a node that is unseen":   {[]string{child, "127.0.0.1:1"}, false},
	} {
		if got := findServer(tt.nodes, len(tt.nodes) > 1).scheduledWithUs(); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
