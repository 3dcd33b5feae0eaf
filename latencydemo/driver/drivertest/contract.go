// Package drivertest is a conformance test for the benchmark's adapters to third-party messaging systems such as NATS or
// Redis. It runs real trials (single runs of the benchmark) against the system's own server.
package drivertest

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/link"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// Contract checks the adapter registered under name. The package that calls it needs a TestMain that
// calls Main.
func Contract(t *testing.T, system string) {
	name := registered(t, system)
	oneAtATime := workload.Case{System: name, Payload: 256}
	t.Run("deliver", func(t *testing.T) { testDeliver(t, oneAtATime) })
	t.Run("order", func(t *testing.T) { testOrder(t, name) })
	t.Run("publish alone", func(t *testing.T) { testAlone(t, name) })
	testSharing(t, name)
	if name.Traits().Subjects {
		t.Run("subjects", func(t *testing.T) { testSubjects(t, name) })
	}
	if name.Traits().KeepsBacklog() {
		t.Run("backlog", func(t *testing.T) { testBacklog(t, name) })
		t.Run("consume alone", func(t *testing.T) { testConsumingAlone(t, name) })
	}
	t.Run("work", func(t *testing.T) { testWork(t, name) })
	t.Run("pause", func(t *testing.T) { testPause(t, name) })
	for _, policy := range []workload.LossPolicy{workload.PolicyLossless, workload.PolicyProduction} {
		t.Run("slow reader, "+policy.String(), func(t *testing.T) { SlowReader(t, workload.Case{System: name, Policy: policy}) })
	}
	if reader, ok := driver.Find(name).(driver.FinalReader); ok {
		t.Run("final read", func(t *testing.T) { testFinalRead(t, name, reader) })
	}
	t.Run("lost server", func(t *testing.T) { testLostServer(t, oneAtATime) })
	t.Run("known delay", func(t *testing.T) { testKnownDelay(t, oneAtATime) })
}

// Main must be called from TestMain in a package that uses Contract. A trial starts its child processes by
// re-executing the test binary. In such a child, Main does the child's work instead of running the tests.
func Main(m *testing.M) int {
	if code, isRole := child.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr); isRole {
		return code
	}
	return m.Run()
}

// testDeliver checks that every message arrives, and that the result includes latencies, settings and
// the server's CPU time.
func testDeliver(t *testing.T, c workload.Case) {
	c.Fanout = 3
	r := run(t, c, nil)
	trialtest.MustBeComplete(t, r)
	if r.Latency.EndToEnd == nil || r.Latency.AckRTT == nil {
		t.Errorf("latency %+v: want that of the messages and that of the acks", r.Latency)
	}
	if r.Promise == nil || r.Promise.Ack == runrecord.AckNone {
		t.Errorf("promise %+v: want a promise to answer every publish", r.Promise)
	}
	if _, has := r.Config.System["tls"]; !has {
		t.Errorf("settings %v: want those of the system", r.Config.System)
	}
	_, asks := driver.Find(c.System).(driver.Inspector)
	if v := r.Versions; asks && (v == nil || v.Server == nil) { // a test binary does not know the versions of its libraries
		t.Errorf("versions %+v: want that of the server", v)
	}
	if r.Promise != nil && (r.Promise.AckAssumed || r.Promise.SlowReaderAssumed) {
		t.Errorf("promise %v: want no assumption about a server that the bench has configured", r.Promise)
	}
	if server := findProcess(t, r, "broker"); server.UserNs == nil {
		t.Errorf("process %+v: want the server's CPU time", server)
	}
}

// testOrder checks that messages from several publishers and streams arrive once and in order. The
// publishers share one connection and do not wait for acks. Each stream has its own subscribers.
func testOrder(t *testing.T, name workload.System) {
	c := workload.Case{System: name, Payload: 1024, Batch: 16, Publishers: 4, Streams: 2, Fanout: 2, Load: workload.LoadFlood}
	r := run(t, c, nil)
	trialtest.MustBeComplete(t, r)

	got := findProcess(t, r, "clients").GOMAXPROCS
	if got == nil {
		t.Fatal("the GOMAXPROCS of the clients is not known")
	}
	if want := runtime.GOMAXPROCS(0); *got != want {
		t.Errorf("the clients of a flood run with GOMAXPROCS %d, want %d", *got, want)
	}
}

// testAlone checks that publishers work without subscribers, and that a server that stores then holds every message.
func testAlone(t *testing.T, name workload.System) {
	r := run(t, workload.Case{System: name, Payload: 256, NoSubscribers: true, Streams: 2, Publishers: 2}, nil)
	trialtest.MustBeComplete(t, r)
	if _, reads := driver.Find(name).(driver.FinalReader); reads != (r.Counts.FinalRead != nil) {
		t.Errorf("final read %+v: want one if the driver has it", r.Counts.FinalRead)
	}
}

// testLostServer kills the server early in a one-minute trial. The trial must end early, be invalid,
// and name the server as the reason.
func testLostServer(t *testing.T, c workload.Case) {
	const maxElapsed = 40 * time.Second
	c.Rate = 500
	var once sync.Once
	var killed atomic.Pointer[time.Time]
	killWhileMeasuring := func(p runplan.Progress) {
		if p.Phase == "measure" && p.Published > 10 {
			once.Do(func() {
				killed.Store(new(time.Now()))
				killServer(t, c.System)
			})
		}
	}
	r := trialtest.Run(t, c, func(s *runplan.Spec) {
		s.Sizes.Total = 0 // no limit on the number of messages
		s.Sizes.Duration = time.Minute
		s.Progress = killWhileMeasuring
	})
	if killed.Load() == nil {
		t.Fatalf("the trial ended before its server was killed: %q", r.Reasons)
	}
	elapsed := time.Since(*killed.Load())
	blamesServer := r.Has(finding.CodeCrash)
	if r.Valid || !blamesServer || elapsed > maxElapsed {
		t.Errorf("after %v: valid %v, reasons %q; want an invalid run soon, which blames the server",
			elapsed, r.Valid, r.Reasons)
	}
}

// testKnownDelay checks that the measured latency includes a simulated network delay. A message goes to
// the server and from there to the subscriber, so it takes at least one round trip.
func testKnownDelay(t *testing.T, c workload.Case) {
	if err := link.CheckDevice(); err != nil {
		t.Skipf("no network device to delay TCP: %v", err)
	}
	const rtt = 20 * time.Millisecond
	c.Link.RTT = rtt
	c.Rate = 1000 // a closed loop would take a round trip for each message
	r := trialtest.Run(t, c, func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.Warmup = 50, 1 })
	trialtest.MustBeComplete(t, r)
	if p50 := time.Duration(optional.OrZero(r.Latency.EndToEnd.P50Ns)); p50 < rtt {
		t.Errorf("median latency %v over a link of %v", p50, rtt)
	}
}

// findProcess returns the named process of a trial, and fails the test if there is none.
func findProcess(t *testing.T, r *runrecord.Record, name string) runrecord.Process {
	i := slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == name })
	if i < 0 {
		t.Fatalf("processes %+v: want one with the name %s", r.Processes, name)
	}
	return r.Processes[i]
}
