package trial_test

import (
	"cmp"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	table "felix/internal/testkit/faults"
	"felix/latencydemo/internal/link"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// outcome is one of the three ways in which a run may end.
type outcome string

const (
	complete outcome = "complete"
	named    outcome = "every loss named"
	invalid  outcome = "INVALID with the missing ranges"
)

// outcomeOf returns how a run ended. It fails the test if the record does not fit any of the three ways.
func outcomeOf(t *testing.T, r *runrecord.Record) outcome {
	t.Helper()
	c := r.Counts
	if c.Expected == 0 || c.Delivered+c.Lost != c.Expected || c.Duplicate+c.Reordered+c.Foreign+c.Corrupt != 0 {
		t.Errorf("the ledger does not add up: %+v", c)
	}
	if len(calm.Reasons(r)) == 0 {
		switch {
		case c.Lost == 0:
			return complete
		case c.Unaccounted != 0:
			t.Errorf("no reason is given, and %d deliveries are unaccounted", c.Unaccounted)
		}
		return named
	}
	checkMissingRanges(t, r)
	return invalid
}

// checkMissingRanges fails the test unless the record lists every lost message in a range.
func checkMissingRanges(t *testing.T, r *runrecord.Record) {
	t.Helper()
	for _, sub := range r.Subscribers {
		var missing int64
		for _, m := range sub.Missing {
			missing += int64(m.LastSeq-m.FirstSeq) + 1
		}
		if missing != sub.Lost {
			t.Errorf("subscriber %s lost %d messages, and its missing ranges hold %d: %+v", sub.ID, sub.Lost, missing, sub.Missing)
		}
	}
}

// networkFault is what a network does to a run, and how the run must end.
type networkFault struct {
	path link.Path                // for both directions, set once all are connected
	then func(*link.Link) error   // called once the run is under way; nil: nothing more happens
	hits func(link.Counts) uint64 // how often the fault has struck in one direction; nil: it affects all datagrams
	ends outcome
	says []string      // must be in the reasons or warnings
	idle time.Duration // the idle timeout; 0: a minute, which is longer than any pause on a busy machine
}

// Whatever the network does, a run must end in time, and in one of the three ways.
func TestNetworkFaults(t *testing.T) {
	if apart(t) {
		return
	}
	lost := func(c link.Counts) uint64 { return c.Lost }
	dropped := func(c link.Counts) uint64 { return c.Cut }
	cut := func(d time.Duration) func(*link.Link) error {
		return func(l *link.Link) error { l.Cut(d); return nil }
	}

	// These runs spend most of their time waiting. So all of them run at once, not just one for each processor. They connect
	// one after the other, because on a busy machine all together would use up their time for that.
	ended := map[string]func(*testing.T){}
	for name, f := range map[string]networkFault{
		"1 % of the datagrams get lost":                     {path: link.Path{Loss: 0.01}, hits: lost, ends: complete},
		"5 % of the datagrams get lost":                     {path: link.Path{Loss: 0.05}, hits: lost, ends: complete},
		"datagrams get lost in bursts of 10":                {path: link.Path{Loss: 0.05, Burst: 10}, hits: lost, ends: complete},
		"datagrams overtake each other":                     {path: link.Path{Reorder: 0.05}, hits: func(c link.Counts) uint64 { return c.Reordered }, ends: complete},
		"datagrams arrive twice":                            {path: link.Path{Duplicate: 0.1}, hits: func(c link.Counts) uint64 { return c.Duplicated }, ends: complete},
		"a round trip takes 40 ms, give or take 10":         {path: link.Path{Delay: 20 * time.Millisecond, Jitter: 5 * time.Millisecond}, ends: complete},
		"the path carries at most 4 MB/s and queues 16 KiB": {path: link.Path{Rate: 4_000_000, Queue: 16 << 10}, hits: func(c link.Counts) uint64 { return uint64(c.MaxQueue) }, ends: complete},
		"large datagrams stop arriving": {then: func(l *link.Link) error {
			small := link.Path{MaxDatagram: 1200}
			return l.Set(small, small)
		}, hits: func(c link.Counts) uint64 { return c.TooLarge }, ends: invalid, says: []string{"MTU black hole", "--transport-set packet_size=1200"}},
		"nothing arrives for 3 s":   {then: cut(3 * time.Second), hits: dropped, ends: complete},
		"nothing arrives any more":  {then: cut(time.Hour), hits: dropped, ends: invalid, says: []string{"stalled: nothing could be published", "received nothing for"}, idle: 4 * time.Second},
		"the clients' ports change": {then: (*link.Link).Rebind, ends: complete},
	} {
		ended[name] = f.start(t)
	}
	table.Run(t, "latencydemo/internal/trial", ended)
}

// start begins a run over a network with the fault, and waits until it has connected. The returned function waits for the end
// of the run and checks it.
func (f networkFault) start(t *testing.T) (check func(*testing.T)) {
	t.Helper()
	x := startBroker(t)
	if f.then != nil {
		f.path.Delay = 5 * time.Millisecond // 32 messages a round trip: so the run lasts long enough for the fault
	}
	l, err := link.Start(link.Config{Server: x.Addr, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	c := workload.Case{Payload: 1024, Batch: 8, Inflight: 4, Acks: workload.AcksPerBatch, Topology: workload.TopologyExternal,
		TransportSet: map[string]string{"keep_alive_ms": "1000"}} // the broker learns a subscriber's new port from its next ping
	if f.ends == invalid {
		c.Acks, c.Inflight, c.Rate = workload.AcksNone, 0, 2000 // without acks, every published message is expected
	}
	s := small(c)
	s.Sizes.Total, s.Sizes.IdleTimeout = 1000, cmp.Or(f.idle, time.Minute)
	s.Sizes.WarmupTime = 500 * time.Millisecond // or the whole run could end before its progress is first reported
	s.External = &runplan.External{Addr: l.Addr(), Tenant: x.Tenant, Namespace: x.Namespace, Stream: x.Stream}
	s.Login = x.Login
	then := f.then
	connected := make(chan struct{})
	impair := sync.OnceFunc(func() {
		close(connected)
		if err := l.Set(f.path, f.path); err != nil {
			t.Error(err)
		}
	})
	s.Progress = func(p runplan.Progress) {
		// Not earlier than the warm-up: a handshake has 5 s, and losses on a busy machine can use them up.
		if p.Phase != "start" {
			impair()
		}
		if then != nil && p.Phase == "measure" && p.Delivered >= 100 {
			if err := then(l); err != nil {
				t.Error(err)
			}
			then = nil
		}
	}
	plan := resolve(t, s)
	var (
		out  *recorder.Outcome
		took time.Duration
		done = make(chan struct{})
	)
	go func() {
		defer close(done)
		began := time.Now()
		out, err = trial.Run(t.Context(), plan)
		took = time.Since(began)
	}()
	t.Cleanup(func() {
		<-done
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-connected:
	case <-done:
	}
	return func(t *testing.T) {
		select {
		case <-done:
		case <-time.After(5 * time.Minute): // on a quiet machine all have ended within 25 s
			t.Fatal("still runs")
		}
		if err != nil {
			t.Fatal(err)
		}
		r, stats := out.Record, l.Stats()
		if got := outcomeOf(t, r); got != f.ends {
			t.Errorf("ended as %s, want %s: %+v, reasons %q", got, f.ends, r.Counts, r.Reasons)
		}
		if then != nil || f.hits != nil && f.hits(stats.Up)+f.hits(stats.Down) == 0 {
			t.Errorf("the network did nothing: %+v", stats)
		}
		if f.ends == invalid && r.Counts.Lost == 0 {
			t.Errorf("nothing is missing: %+v", r.Counts)
		}
		text := strings.Join(append(r.Reasons, r.Warnings...), "\n")
		for _, want := range f.says {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not among reasons and warnings:\n%s", want, text)
			}
		}
		t.Logf("took %v, reasons %q", took, r.Reasons)
	}
}

// An open loop may have nothing to publish for longer than the idle timeout. It must not count as stalled, because it
// waits for its schedule.
func TestSlowScheduleIsNoStall(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := small(workload.Case{Payload: 64, Rate: 0.8})
		s.Sizes.Total, s.Sizes.Warmup, s.Sizes.IdleTimeout = 3, 0, time.Second
		mustBeFlawless(t, run(t, t.Context(), m.Host(s)))
	})
}
