package drivertest

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/trialtest"
)

// Inventory describes a running server without TLS that stands for a user's.
type Inventory struct {
	Addr string
	// Existing is a name for --stream under which the test has created something. It must outlast every run.
	// With Traits.Subjects, it must also take the subjects below that name.
	Existing string
	// List names, in any order, all that a client can leave on the server: streams, queues, consumers, groups or sessions.
	List func(t *testing.T) []string
}

// LeavesNothing is the part of the contract that needs a view into the server. After every kind of run, finished or not, the
// server must have the same objects as before. Messages that a run has put into an existing stream may stay.
func LeavesNothing(t *testing.T, system string, in Inventory) {
	name, err := workload.ParseSystem(system)
	if err != nil || driver.Find(name) == nil {
		t.Fatalf("no driver is registered as %q", system)
	}
	if len(in.List(t)) == 0 {
		t.Fatalf("the list of objects is empty: want at least %s", in.Existing)
	}
	for _, v := range visitsOf(name.Traits(), 500) {
		streams := []string{in.Existing, "", "missing"}
		if _, creates := driver.Find(name).(driver.Preparer); v.slow || !creates {
			streams = streams[:1]
		}
		for _, stream := range streams {
			t.Run(v.name+", stream="+stream, func(t *testing.T) {
				before := slices.Sorted(slices.Values(in.List(t)))
				v.c.System, v.c.Payload = name, 1000
				v.run(t, v.c, &runplan.External{Addr: in.Addr, Stream: cmp.Or(stream, "latency"), StreamNamed: stream != ""})
				in.await(t, before)
			})
		}
	}
}

// await fails the test unless the server comes to list exactly these objects, long before any would expire by itself.
func (in Inventory) await(t *testing.T, want []string) {
	if got := settledList(t, in.List, want); !slices.Equal(got, want) {
		t.Fatalf("the server has %q, and had %q", got, want)
	}
}

// settledList returns the sorted list as soon as it equals want, or else after a long time.
func settledList(t *testing.T, list func(*testing.T) []string, want []string) []string {
	const patience, pause = 20 * time.Second, 50 * time.Millisecond // a server announces no end of a deletion
	for began := time.Now(); ; time.Sleep(pause) {
		if got := slices.Sorted(slices.Values(list(t))); slices.Equal(got, want) || time.Since(began) > patience {
			return got
		}
	}
}

// visit is one way to use a server.
type visit struct {
	name string
	c    workload.Case
	run  func(*testing.T, workload.Case, *runplan.External)
	slow bool // it is tried only with the existing stream, where the objects of the clients do not go with the trial's own
}

// visitsOf gives the runs that last until their interrupt so many messages a second.
func visitsOf(traits driver.Traits, longRate float64) []visit {
	paced := workload.Case{Rate: longRate}
	visits := []visit{
		{name: "check", run: checkOnly},
		{name: "check of publishing alone", c: workload.Case{NoSubscribers: true}, run: checkOnly, slow: true},
		{name: "latency", c: workload.Case{Fanout: 2}, run: toTheEnd},
		{name: "throughput", c: workload.Case{Load: workload.LoadSaturate}, run: toTheEnd, slow: true},
		{name: "publishing alone", c: workload.Case{NoSubscribers: true}, run: toTheEnd},
		{name: "interrupted warm-up", c: paced, run: interruptedIn(runplan.PhaseWarmup), slow: true},
		{name: "interrupted", c: paced, run: interruptedIn(runplan.PhaseMeasure)},
		{name: "interrupted alone", c: workload.Case{Rate: longRate, NoSubscribers: true}, run: interruptedIn(runplan.PhaseMeasure), slow: true},
		{name: "interrupted ramp", c: workload.Case{Rate: longRate, Ramp: workload.Ramp(time.Minute)}, run: interruptedIn(runplan.PhaseMeasure), slow: true},
		{
			name: "interrupted fault", c: workload.Case{Rate: 500, Fault: workload.Fault{At: time.Second, Run: "true"}},
			run: interruptedIn(runplan.PhaseMeasure), slow: true,
		},
		{name: "no time to close", run: closeTooLate, slow: true},
	}
	if traits.Groups {
		group := workload.Case{GroupSize: 2}
		visits = append(visits,
			visit{name: "group", c: group, run: toTheEnd, slow: true},
			visit{name: "no time to close a group", c: group, run: closeTooLate, slow: true})
	}
	if traits.Subjects {
		visits = append(visits,
			visit{name: "subjects", c: workload.Case{Subjects: 10}, run: toTheEnd},
			visit{name: "subjects alone", c: workload.Case{Subjects: 10, NoSubscribers: true}, run: toTheEnd, slow: true},
			visit{name: "interrupted subjects", c: workload.Case{Subjects: 10, Rate: longRate}, run: interruptedIn(runplan.PhaseMeasure), slow: true})
	}
	if traits.Crowds {
		crowded := workload.Case{Rate: longRate, IdleConns: 4, Churn: 20}
		visits = append(visits,
			visit{name: "check of a crowd", c: workload.Case{IdleConns: 4, Churn: 20}, run: checkOnly, slow: true},
			visit{name: "crowd", c: crowded, run: briefly, slow: true},
			visit{name: "interrupted crowd", c: crowded, run: interruptedIn(runplan.PhaseMeasure), slow: true})
	}
	if traits.KeepsBacklog() {
		visits = append(visits, visit{name: "backlog", c: workload.Case{Rate: 500, Backlog: 200_000}, run: briefly, slow: true})
	}
	return visits
}

// aim points a small trial at a user's server.
func aim(s *runplan.Spec, server *runplan.External) {
	s.Case.Topology, s.Case.SystemSet, s.External = workload.TopologyExternal, runplan.WithTLSOff(nil), server
	s.Sizes.Total, s.Sizes.Warmup = 32, 1
}

func toTheEnd(t *testing.T, c workload.Case, server *runplan.External) {
	trialtest.MustBeComplete(t, trialtest.Run(t, c, func(s *runplan.Spec) { aim(s, server) }))
}

// briefly is toTheEnd for a case that takes no number of messages. It may be too short to be valid.
func briefly(t *testing.T, c workload.Case, server *runplan.External) {
	r := trialtest.Run(t, c, func(s *runplan.Spec) {
		aim(s, server)
		s.Sizes.Total, s.Sizes.Duration = 0, 100*time.Millisecond
	})
	if r.Counts.Delivered == 0 {
		t.Errorf("nothing was delivered: %q", r.Reasons)
	}
}

func checkOnly(t *testing.T, c workload.Case, server *runplan.External) {
	spec := runplan.Spec{Case: c, Stderr: os.Stderr, AllowUnchecked: true} // as in trialtest.Try
	aim(&spec, server)
	p, err := target.Resolve(spec)
	must(t, err)
	_, err = trial.Check(t.Context(), p)
	must(t, err)
}

func interruptedIn(phase string) func(*testing.T, workload.Case, *runplan.External) {
	return func(t *testing.T, c workload.Case, server *runplan.External) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		r, err := trialtest.Try(ctx, c, func(s *runplan.Spec) {
			aim(s, server)
			s.Sizes.Total, s.Sizes.Duration = 0, hangTimeout
			if phase == runplan.PhaseWarmup {
				s.Sizes.WarmupTime = hangTimeout
			}
			s.Progress = func(p runplan.Progress) {
				if p.Phase == phase {
					interrupt()
				}
			}
		})
		if must(t, err); !r.Interrupted {
			t.Errorf("the run ended before its interrupt: %q", r.Reasons)
		}
	}
}

// closeTooLate subscribes, and closes with a context that is done, as after an interrupt while clients connect.
func closeTooLate(t *testing.T, c workload.Case, server *runplan.External) {
	c, err := c.Resolve()
	must(t, err)
	d, tr := driver.Find(c.System), &driver.Trial{Case: c, UsersServer: true}
	tr.Set, err = driver.Configure(d, c.Policy, nil)
	must(t, err)
	s := &driver.Server{Addr: server.Addr, Streams: []string{server.Stream}, StreamsNamed: server.StreamNamed, TrialID: "late"}
	ctx, interrupt := context.WithTimeout(t.Context(), hangTimeout)
	defer interrupt()
	if preparer, ok := d.(driver.Preparer); ok {
		var remove func(context.Context) error
		if s.Streams, remove, err = preparer.Prepare(ctx, tr, s); remove != nil {
			defer func() { must(t, remove(t.Context())) }()
		}
		must(t, err)
	}
	subs, err := d.Subscribers(ctx, tr, s)
	must(t, err)
	var running sync.WaitGroup
	for i := range c.SubscribersPerStream() {
		sub, err := subs.Subscribe(ctx, 0, i)
		must(t, err)
		running.Go(func() { _ = sub.Run(ctx, func([][]byte) {}) }) // until the interrupt
	}
	must(t, sut.Settle(ctx, subs))
	interrupt()
	running.Wait()
	_ = subs.Close(ctx) // it may well fail
}
