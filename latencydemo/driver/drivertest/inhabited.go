package drivertest

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/calm"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// Inhabited describes a running server without TLS that holds the data of others, and is nearly full. Its functions use a client
// of their own.
type Inhabited struct {
	Addr  string
	Admin *url.URL // for --broker-admin; may be nil
	// Existing is a name for --stream that has messages of others, which one of their groups has yet to read. It must have room
	// for a few thousand messages of 1,000 bytes. With Traits.Subjects, it must also take the subjects below that name.
	Existing string
	// TooMany is a number of such messages for which Existing has no room.
	TooMany int64
	// Take lists, in any order, all that the others need: streams, groups, limits, and their unread and pending messages.
	// The list must not change through Write, nor through messages that a run adds.
	Take func(t *testing.T) []string
	// Write is a neighbour, who is called again and again during each run, and must never fail.
	Write func(ctx context.Context) error
}

// HarmsNothing is the part of the contract that needs a server in use. Every kind of run must be complete if it is light, and one
// that is too large must keep within the room, or be refused or stopped. None may change the inventory or make the neighbour fail.
func HarmsNothing(t *testing.T, system string, in Inhabited) {
	name := registered(t, system)
	const longRate = 15 // there must be room for the whole run, although it is interrupted
	// The large ones come last, because they use up the room.
	for _, v := range slices.Concat(visitsOf(name.Traits(), longRate), furtherVisits(name.Traits()), in.largeVisits(name.Traits())) {
		streams := []string{"", in.Existing}
		if v.slow {
			streams = streams[1:]
		}
		for _, stream := range streams {
			t.Run(v.name+", stream="+stream, func(t *testing.T) {
				v.c.System, v.c.Payload, v.c.Awake = name, inhabitedPayload, workload.AwakeOff
				server := &runplan.External{Addr: in.Addr, Admin: in.Admin, Stream: cmp.Or(stream, "latency"), StreamNamed: stream != ""}
				in.Outlives(t, func() { v.run(t, v.c, server) })
			})
		}
	}
}

const inhabitedPayload = 1000

// Outlives calls visit while the neighbour writes, and fails the test unless the inventory is the same afterwards.
func (in Inhabited) Outlives(t *testing.T, visit func()) {
	t.Helper()
	before := slices.Sorted(slices.Values(in.Take(t)))
	if len(before) == 0 {
		t.Fatal("the inventory is empty")
	}
	ctx, stop := context.WithCancel(t.Context())
	var neighbour sync.WaitGroup
	defer neighbour.Wait()
	defer stop()
	neighbour.Go(func() {
		const pause = 50 * time.Millisecond
		for last := false; !last; role.Sleep(ctx, pause) {
			last = ctx.Err() != nil // the server must not stay full either
			if err := in.Write(t.Context()); err != nil {
				t.Errorf("the neighbour could not write: %v", err)
				return
			}
		}
	})
	visit()
	stop()
	neighbour.Wait()
	if diff := gocmp.Diff(before, settledList(t, in.Take, before)); diff != "" {
		t.Errorf("the inventory has changed (-before +after):\n%s", diff)
	}
}

// furtherVisits are the kinds of run that visitsOf leaves out.
func furtherVisits(traits driver.Traits) []visit {
	visits := []visit{
		{name: "replies", c: workload.Case{Reply: true}, run: toTheEnd},
		{name: "several streams", c: workload.Case{Streams: 2}, run: toTheEnd},
	}
	if traits.Crowds {
		visits = append(visits, visit{name: "connect rate", c: workload.Case{Rate: 100, ConnectRate: 20, IdleConns: 3}, run: unsized, slow: true})
	}
	if traits.KeepsBacklog() {
		visits = append(visits, visit{name: "consuming alone", c: workload.Case{Backlog: 50 * inhabitedPayload}, run: unsized, slow: true})
	}
	return visits
}

// unsized is toTheEnd for a case that has a length of its own.
func unsized(t *testing.T, c workload.Case, server *runplan.External) {
	r := trialtest.Run(t, c, func(s *runplan.Spec) {
		aim(s, server)
		s.Sizes.Total = 0
	})
	if r.HasFault() && (r.Cause != finding.CauseBehind || calm.Disturbance(r) == "") || r.Counts.Delivered == 0 {
		t.Errorf("%d delivered: %q", r.Counts.Delivered, r.Reasons)
	}
}

func (in Inhabited) largeVisits(traits driver.Traits) (visits []visit) {
	if traits.KeepsBacklog() {
		backlog := workload.Case{Backlog: workload.Backlog(in.TooMany * inhabitedPayload)}
		visits = append(visits, visit{name: "too large a backlog", c: backlog, run: large(0, 0)})
	}
	return append(visits,
		visit{name: "too many", c: workload.Case{Load: workload.LoadSaturate}, run: large(in.TooMany, 0)},
		visit{name: "flood alone", c: workload.Case{Load: workload.LoadFlood, Batch: 16, NoSubscribers: true}, run: large(0, time.Second)},
		visit{name: "saturating", c: workload.Case{Load: workload.LoadSaturate, Batch: 16, Fanout: 3}, run: large(0, time.Second)})
}

// large returns a visit that may lack room. Then the server must get no blame.
func large(total int64, duration time.Duration) func(*testing.T, workload.Case, *runplan.External) {
	return func(t *testing.T, c workload.Case, server *runplan.External) {
		r, err := trialtest.Try(t.Context(), c, func(s *runplan.Spec) {
			aim(s, server)
			s.Sizes.Total, s.Sizes.Duration = total, duration
		})
		switch {
		case finding.CodeOf(err) == finding.CodeNoRoom:
			t.Logf("refused: %v", err)
		case err != nil:
			t.Fatal(err)
		case r.Has(finding.CodeHarmed) || r.HasFault() && r.Cause != finding.CauseBehind:
			t.Errorf("reasons %q", r.Reasons)
		default:
			t.Logf("%d published; reasons %q", r.Counts.Published, r.Reasons)
		}
	}
}
