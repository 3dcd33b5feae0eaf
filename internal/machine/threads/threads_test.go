package threads

import (
	"crypto/sha256"
	"math"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
)

func TestAdapt(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	type state struct {
		Threads int
		Adapts  bool
	}
	now := func() state { return state{runtime.GOMAXPROCS(0), Current() != nil} }
	for variable, during := range map[string]state{"": {1, all > 1}, "2": {all, false}} {
		t.Setenv("GOMAXPROCS", variable)
		stop := Adapt()
		Adapt()() // a second caller neither starts nor stops it
		got := []state{now()}
		stop()
		if diff := cmp.Diff([]state{during, {all, false}}, append(got, now())); diff != "" {
			t.Errorf("GOMAXPROCS=%s (-want +got):\n%s", variable, diff)
		}
	}
}

func TestReadingOfWaits(t *testing.T) {
	buckets := []float64{math.Inf(-1), 0, 10e-6, 500e-6, 0.05, math.Inf(1)}
	for _, tt := range []struct {
		name    string
		samples []uint64
		want    reading
	}{
		{"short waits", []uint64{1, 100, 50, 0, 0}, reading{elapsed: interval, queue: 0.2}},
		{"a message for many subscribers", []uint64{0, 0, 0, 25, 0}, reading{elapsed: interval, queue: 5}},
		{"a pause of the machine", []uint64{0, 0, 0, 0, 1}, reading{elapsed: interval, queue: 20}},
	} {
		now := totals{at: time.Time{}.Add(interval)}
		now.addWaits(&metrics.Float64Histogram{Counts: tt.samples, Buckets: buckets})
		if diff := cmp.Diff(tt.want, now.since(totals{}), cmp.AllowUnexported(reading{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestReadingForgetsThePast(t *testing.T) {
	type seen struct {
		Size       Size
		Handshakes int64
		Borrowed   bool
	}
	size := Size{Clients: 3}
	m := newMeter([]func() Size{func() Size { return size }})
	var got []seen
	read := func() {
		r := m.read()
		got = append(got, seen{r.size, r.handshakes, r.borrowed})
	}
	NoteHandshake()
	done := Borrow()
	read()
	done()
	read()
	read()
	if diff := cmp.Diff([]seen{{size, 1, true}, {size, 0, true}, {size, 0, false}}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestReadingOfARealLoad(t *testing.T) {
	m := newMeter(nil)
	var workers sync.WaitGroup
	for range 2000 {
		workers.Go(func() { sha256.Sum256(make([]byte, 16<<10)) })
	}
	workers.Wait()
	if r := m.read(); r.cpus <= 0 || r.queue <= 0 {
		t.Errorf("%+v, want CPU time and a queue", r)
	}
}

func TestThreadsFollowTheSize(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	var clients atomic.Int64
	defer Adapt(func() Size { return Size{Clients: int(clients.Load())} })()
	with := func(n int64, threads int) int {
		clients.Store(n)
		poll := time.Tick(interval)
		const patience = time.Minute // only ends a test that has failed
		for began := time.Now(); runtime.GOMAXPROCS(0) != threads && time.Since(began) < patience; {
			<-poll
		}
		return runtime.GOMAXPROCS(0)
	}
	if diff := cmp.Diff([]int{all, 1}, []int{with(fewClients+1, all), with(2, 1)}); diff != "" {
		t.Errorf("threads with many clients, and after them (-want +got):\n%s", diff)
	}
}

func TestReadingOfTheRate(t *testing.T) {
	var messages uint64
	server := func() Size { return Size{Messages: messages} }
	messages = 1000
	m := newMeter([]func() Size{server, server})
	messages += 50
	r := m.read()
	if diff := cmp.Diff(100.0, math.Round(r.rate*r.elapsed.Seconds())); diff != "" {
		t.Errorf("messages in the reading (-want +got):\n%s", diff)
	}
}
