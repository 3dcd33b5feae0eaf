// Package systemtest is a conformance test for the benchmark's adapters to third-party messaging systems such as NATS or
// Redis. It runs real trials (single runs of the benchmark) against the system's own server.
package systemtest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"felix/internal/link"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// Contract checks the adapter registered under name in five subtests:
//   - deliver: every message arrives, and the result includes latencies, settings and the server's CPU time.
//   - order: messages from several publishers and streams arrive once and in order.
//   - slow reader: a subscriber that pauses loses nothing, and the pause shows in the latency.
//   - lost server: killing the server makes the run invalid.
//   - known delay: the measured latency matches a simulated network delay.
func Contract(t *testing.T, name workload.System) {
	baseCase := workload.Case{System: name, Payload: 256} // one message at a time
	t.Run("deliver", func(t *testing.T) {
		c := baseCase
		c.Fanout = 3
		r := Run(t, c, nil)
		mustBeComplete(t, r)
		if r.Latency.EndToEnd == nil || r.Latency.AckRTT == nil {
			t.Errorf("latency %+v: want that of the messages and that of the acks", r.Latency)
		}
		if r.Promise == nil || r.Promise.Ack == runrecord.AckNone {
			t.Errorf("promise %+v: want a promise to answer every publish", r.Promise)
		}
		if _, has := r.Config.System["tls"]; !has {
			t.Errorf("settings %v: want those of the system", r.Config.System)
		}
		if server := findProcess(t, r, "broker"); server.UserNs == nil {
			t.Errorf("process %+v: want the server's CPU time", server)
		}
	})
	t.Run("order", func(t *testing.T) {
		// The publishers share one connection and do not wait for acks. Each stream has its own subscribers.
		r := Run(t, workload.Case{System: name, Payload: 1024, Batch: 16, Publishers: 4, Streams: 2, Fanout: 2}, nil)
		mustBeComplete(t, r)
		if got, want := findProcess(t, r, "clients").GOMAXPROCS, runtime.GOMAXPROCS(0); got == nil {
			t.Error("the GOMAXPROCS of the clients is not known")
		} else if *got != want {
			t.Errorf("the clients of a flood run with GOMAXPROCS %d, want %d", *got, want)
		}
	})
	t.Run("slow reader", func(t *testing.T) {
		c := baseCase
		c.Rate, c.Overload = 1000, true
		if err := c.Stall.Set("0:200ms:500ms"); err != nil { // after 200 ms, subscriber 0 reads nothing for 500 ms
			t.Fatal(err)
		}
		r := Run(t, c, func(s *trial.Spec) { s.Sizes.Total = 1000 })
		mustBeComplete(t, r)
		if worst := r.Latency.EndToEnd.MaxNs; worst == nil || time.Duration(*worst) < 400*time.Millisecond {
			t.Errorf("worst latency %v, want about 500 ms: the subscriber read nothing for that time", worst)
		}
	})
	t.Run("lost server", func(t *testing.T) { testLostServer(t, baseCase) })
	t.Run("known delay", func(t *testing.T) {
		if err := link.CheckDevice(); err != nil {
			t.Skipf("no network device to delay TCP: %v", err)
		}
		c := baseCase
		c.Link.RTT = 20 * time.Millisecond
		r := Run(t, c, func(s *trial.Spec) { s.Sizes.Total = 50 })
		mustBeComplete(t, r)
		// A message goes to the server and from there to the subscriber, so it takes one round trip.
		p50 := r.Latency.EndToEnd.P50Ns
		if p50 == nil || time.Duration(*p50) < c.Link.RTT || time.Duration(*p50) > 2*c.Link.RTT {
			t.Errorf("median latency %v over a link of %v", p50, c.Link.RTT)
		}
	})
}

// findProcess returns the named process of a trial, and fails the test if there is none.
func findProcess(t *testing.T, r *runrecord.Record, name string) runrecord.Process {
	i := slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == name })
	if i < 0 {
		t.Fatalf("processes %+v: want one with the name %s", r.Processes, name)
	}
	return r.Processes[i]
}

// testLostServer kills the server early in a one-minute trial. The trial must end early, be invalid, and name the server as
// the reason.
func testLostServer(t *testing.T, c workload.Case) {
	const maxElapsed = 40 * time.Second
	c.Rate = 500
	var once sync.Once
	start := time.Now()
	r := Run(t, c, func(s *trial.Spec) {
		s.Sizes.Total, s.Sizes.Duration = 0, time.Minute
		s.Progress = func(p trial.Progress) {
			if p.Phase == "measure" && p.Published > 100 {
				once.Do(func() { killServer(t) })
			}
		}
	})
	blamesServer := strings.Contains(strings.Join(r.Reasons, "\n"), "server")
	if elapsed := time.Since(start); r.Valid || !blamesServer || elapsed > maxElapsed {
		t.Errorf("after %v: valid %v, reasons %q; want an invalid run soon, which blames the server", elapsed, r.Valid, r.Reasons)
	}
}

// killServer kills the server of the running trial. It identifies the server through /proc as a grandchild of this process.
func killServer(t *testing.T) {
	parentOf := map[int]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // fails only for a malformed pattern
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // the process has exited since Glob
		}
		// The format is "pid (name) state ppid ...", and the name may itself contain parentheses.
		var state string
		var parent int
		afterName := string(stat[bytes.LastIndexByte(stat, ')')+1:])
		if _, err := fmt.Sscan(afterName, &state, &parent); err != nil {
			t.Error(err)
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file))); err == nil {
			parentOf[pid] = parent
		}
	}
	for pid, parent := range parentOf {
		if parentOf[parent] == os.Getpid() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // fails only if the process has just exited
			return
		}
	}
	t.Error("no process of a server found")
}

// Run runs a trial of 2000 messages with the workload c and returns its result. If edit is not nil, Run calls it first to
// adjust the trial's specification.
func Run(t *testing.T, c workload.Case, edit func(*trial.Spec)) *runrecord.Record {
	t.Helper()
	sizes := trial.Sizes{Total: 2000, Warmup: 50, AllowUndersized: true, Seed: 7, IdleTimeout: 20 * time.Second}
	spec := trial.Spec{Case: c, Stderr: os.Stderr, Sizes: sizes}
	if edit != nil {
		edit(&spec)
	}
	plan, err := spec.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	out, err := trial.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return out.Record
}

// Main must be called from TestMain in a package that uses Contract or Run. A trial starts its child processes by
// re-executing the test binary. In such a child, Main does the child's work instead of running the tests.
func Main(m *testing.M) int {
	if code, isRole := trial.Role(os.Args[1:], os.Stdin, os.Stdout, os.Stderr); isRole {
		return code
	}
	return m.Run()
}

// mustBeComplete fails the test unless every message arrived exactly once and in order.
func mustBeComplete(t *testing.T, r *runrecord.Record) {
	t.Helper()
	// Ignore the reasons for an invalid run that are not the system's fault: a run this small may fit entirely into
	// buffers, and a busy machine may not sustain the requested rate.
	tolerated := []string{"buffer-absorbed", "generator-bound", "rate-not-achieved"}
	faults := slices.DeleteFunc(slices.Clone(r.Reasons), func(reason string) bool {
		kind, _, _ := strings.Cut(reason, ":")
		return slices.Contains(tolerated, kind)
	})
	if len(faults) > 0 || r.Counts.Expected == 0 || r.Counts.Delivered != r.Counts.Expected {
		t.Fatalf("delivered %d of %d: %q, warnings %q", r.Counts.Delivered, r.Counts.Expected, faults, r.Warnings)
	}
}
