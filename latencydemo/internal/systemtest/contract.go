// Package systemtest tests the clients that the benchmark has for another messaging system, in real trials with its server.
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

// Contract runs small trials with a registered system. Everything must arrive, in order, also at a slow reader. A lost server
// must make the run invalid. A known delay must be measured.
func Contract(t *testing.T, name workload.System) {
	single := workload.Case{System: name, Payload: 256} // one message at a time
	t.Run("deliver", func(t *testing.T) {
		c := single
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
		if server := process(t, r, "broker"); server.UserNs == nil {
			t.Errorf("process %+v: want the server's CPU time", server)
		}
	})
	t.Run("order", func(t *testing.T) {
		// Publishers share the connection, each stream has its own subscribers, and nobody waits for acks.
		r := Run(t, workload.Case{System: name, Payload: 1024, Batch: 16, Publishers: 4, Streams: 2, Fanout: 2}, nil)
		mustBeComplete(t, r)
		if got, want := process(t, r, "clients").GOMAXPROCS, runtime.GOMAXPROCS(0); got == nil {
			t.Error("the GOMAXPROCS of the clients is not known")
		} else if *got != want {
			t.Errorf("the clients of a flood run with GOMAXPROCS %d, want %d", *got, want)
		}
	})
	t.Run("slow reader", func(t *testing.T) {
		c := single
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
	t.Run("lost server", func(t *testing.T) { lostServer(t, single) })
	t.Run("known delay", func(t *testing.T) {
		if err := link.CheckDevice(); err != nil {
			t.Skipf("no network device to delay TCP: %v", err)
		}
		c := single
		c.Link.RTT = 20 * time.Millisecond
		r := Run(t, c, func(s *trial.Spec) { s.Sizes.Total = 50 })
		mustBeComplete(t, r)
		// A message goes to the server and from there to the subscriber, so it takes one round trip.
		if p50 := r.Latency.EndToEnd.P50Ns; p50 == nil || time.Duration(*p50) < c.Link.RTT || time.Duration(*p50) > 2*c.Link.RTT {
			t.Errorf("median latency %v over a link of %v", p50, c.Link.RTT)
		}
	})
}

func process(t *testing.T, r *runrecord.Record, name string) runrecord.Process {
	i := slices.IndexFunc(r.Processes, func(p runrecord.Process) bool { return p.Name == name })
	if i < 0 {
		t.Fatalf("processes %+v: want one with the name %s", r.Processes, name)
	}
	return r.Processes[i]
}

// lostServer kills the server in the middle of a trial that would take a minute.
func lostServer(t *testing.T, c workload.Case) {
	c.Rate = 500
	var once sync.Once
	began := time.Now()
	r := Run(t, c, func(s *trial.Spec) {
		s.Sizes.Total, s.Sizes.Duration = 0, time.Minute
		s.Progress = func(p trial.Progress) {
			if p.Phase == "measure" && p.Published > 100 {
				once.Do(func() { killServer(t) })
			}
		}
	})
	blamed := strings.Contains(strings.Join(r.Reasons, "\n"), "server")
	if took := time.Since(began); r.Valid || !blamed || took > 40*time.Second {
		t.Errorf("after %v: valid %v, reasons %q; want an invalid run soon, which blames the server", took, r.Valid, r.Reasons)
	}
}

// killServer kills the server of the running trial. The server is a grandchild of this process.
func killServer(t *testing.T) {
	parentOf := map[int]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is correct
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // the process has ended meanwhile
		}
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
			_ = syscall.Kill(pid, syscall.SIGKILL) // fails only if it has just ended
			return
		}
	}
	t.Error("no process of a server found")
}

// Run runs a trial of 2000 messages and returns its result. edit may change the trial before; nil changes nothing.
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

// Main runs the tests of a package that calls Contract. Call it from TestMain: a trial starts the test program again for each
// of its processes.
func Main(m *testing.M) int {
	if code, isRole := trial.Role(os.Args[1:], os.Stdin, os.Stdout, os.Stderr); isRole {
		return code
	}
	return m.Run()
}

// mustBeComplete fails unless every message has arrived, once and in order.
func mustBeComplete(t *testing.T, r *runrecord.Record) {
	t.Helper()
	// Such a small run may fit into buffers, and a busy machine may not keep up a rate. That is no fault of the system.
	tolerated := []string{"buffer-absorbed", "generator-bound", "rate-not-achieved"}
	bad := slices.DeleteFunc(slices.Clone(r.Reasons), func(reason string) bool {
		kind, _, _ := strings.Cut(reason, ":")
		return slices.Contains(tolerated, kind)
	})
	if len(bad) > 0 || r.Counts.Expected == 0 || r.Counts.Delivered != r.Counts.Expected {
		t.Fatalf("delivered %d of %d: %q, warnings %q", r.Counts.Delivered, r.Counts.Expected, bad, r.Warnings)
	}
}
