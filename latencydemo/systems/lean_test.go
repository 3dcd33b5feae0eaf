package systems_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

// leanClients drives the clients of a system that has a connection of our own.
type leanClients struct {
	*testing.T
	system driver.Driver
	trial  *driver.Trial
	server *driver.Server
}

func forLeanClients(t *testing.T, c workload.Case, test func(leanClients)) {
	for _, c.System = range []workload.System{workload.SystemMQTT, workload.SystemNATS, workload.SystemRedis} {
		t.Run(c.System.String(), func(t *testing.T) {
			l := leanClients{T: t, system: driver.Find(c.System), trial: &driver.Trial{}}
			var err error
			l.trial.Case, err = c.Resolve()
			l.must(err)
			l.trial.Set, err = driver.Configure(l.system, c.Policy, c.SystemSet)
			l.must(err)
			l.server = drivertest.StartServer(t, func(at driver.Listen) driver.Command { return l.system.Serve(l.trial, at) })
			l.server.Streams = []string{"latency"}
			test(l)
		})
	}
}

func (l leanClients) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

// connect opens all connections. ended gets the end of each subscription.
func (l leanClients) connect(deliver func([][]byte)) (_ driver.Publishers, ended chan error) {
	ctx := l.Context()
	subs, err := l.system.Subscribers(ctx, l.trial, l.server)
	l.must(err)
	ended = make(chan error, l.trial.Case.Fanout)
	for i := range l.trial.Case.Fanout {
		sub, err := subs.Subscribe(ctx, 0, i)
		l.must(err)
		go func() { ended <- sub.Run(ctx, deliver) }()
	}
	pubs, err := l.system.Publishers(ctx, l.trial, l.server)
	l.must(err)
	l.Cleanup(func() { _, _ = pubs.Close(ctx), subs.Close(ctx) })
	return pubs, ended
}

func (l leanClients) publish(p driver.Publisher) error {
	ack, err := p.PublishFunc(l.Context(), 0, []int{256}, func([][]byte) {}, driver.AcksPerBatch)
	if err != nil {
		return err
	}
	return ack.Wait(l.Context())
}

// With the client libraries, a connection took 38 to over 100 kB, and each delivery made garbage.
func TestConnectionsAreLean(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	const each, maxHeap = 100, 8 << 10
	memory := func() (m runtime.MemStats) {
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return m
	}
	forLeanClients(t, workload.Case{Publishers: each, PubConns: each, Fanout: each}, func(l leanClients) {
		var arriving sync.WaitGroup
		arriving.Add(each * each)
		before := memory()
		pubs, _ := l.connect(func([][]byte) { arriving.Done() })
		connected := memory()
		for i := range each {
			l.must(l.publish(pubs.Publisher(i)))
		}
		arriving.Wait()
		after := memory()
		heap, allocations := (int(connected.HeapAlloc)-int(before.HeapAlloc))/(2*each), float64(after.Mallocs-connected.Mallocs)/each/each
		l.Logf("%d bytes a connection, %.2f allocations a delivery", heap, allocations)
		if heap > maxHeap || allocations >= 1 {
			l.Errorf("want at most %d bytes, and less than one allocation", maxHeap)
		}
	})
}

func TestFrozenServerNamesThePingTimeout(t *testing.T) {
	racetest.Heavy(t)
	forLeanClients(t, workload.Case{SystemSet: map[string]string{"ping_timeout": "200ms"}}, func(l leanClients) {
		var frozen atomic.Bool
		l.server.FaultDue = frozen.Load
		pubs, ended := l.connect(func([][]byte) {})
		l.must(syscall.Kill(l.server.Pid, syscall.SIGSTOP))
		defer func() { l.must(syscall.Kill(l.server.Pid, syscall.SIGCONT)) }()
		frozen.Store(true)
		var err error
		for err == nil {
			err = l.publish(pubs.Publisher(0))
		}
		for _, err := range []error{err, <-ended} {
			if timeout, ok := errors.AsType[*driver.TimeoutError](err); !ok || timeout.Setting != "ping_timeout=200ms" {
				l.Errorf("got %v, want the name of the setting", err)
			}
		}
	})
}

// renamer changes the name of the topic in what a server sends. Its frames are small, and come whole.
type renamer struct{ io.Writer }

func (w renamer) Write(b []byte) (int, error) {
	const ofMarkers = "latencydemo" // stays, since it is in a payload
	return io.WriteString(w.Writer, strings.NewReplacer("latencydemo-", "anothername-", ofMarkers, ofMarkers, "latency", "another").Replace(string(b)))
}

func TestDeliveryUnderAnotherName(t *testing.T) {
	racetest.Heavy(t)
	forLeanClients(t, workload.Case{}, func(l leanClients) {
		proxy, err := net.Listen("tcp", "127.0.0.1:0")
		l.must(err)
		defer proxy.Close()
		go func(addr string) {
			for client, err := proxy.Accept(); err == nil; client, err = proxy.Accept() {
				if server, err := net.Dial("tcp", addr); err == nil {
					go func() { io.Copy(server, client); server.Close() }()
					go func() { io.Copy(renamer{client}, server); client.Close() }()
				}
			}
		}(l.server.Addr)
		l.server.Addr = proxy.Addr().String()
		delivered := make(chan []byte, 1)
		pubs, _ := l.connect(func(p [][]byte) {
			select {
			case delivered <- slices.Clone(p[0]):
			default: // a message of the trial below
			}
		})
		l.must(l.publish(pubs.Publisher(0)))
		if got := <-delivered; !bytes.Equal(got, driver.Misaddressed()) {
			l.Errorf("got %d bytes as a good message", len(got))
		}
		r := systemtest.MustRunOn(l.T, l.server, "", workload.Case{System: l.trial.Case.System, Awake: workload.AwakeOff})
		if f := r.AllFindings().First(finding.CodeForeign); !f.IsFault() || !strings.Contains(f.Text, "misaddressed") {
			l.Errorf("reasons %q, want misaddressed", r.Reasons)
		}
	})
}
