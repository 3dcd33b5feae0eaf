package redis_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/redis/resp"
)

// inhabit starts a server of which about 9 MB are free. Its stream orders has an entry that is pending, and one that is unread.
func inhabit(t *testing.T, policy string) (*driver.Server, *resp.Client, drivertest.Inhabited) {
	s := startRedis(t, "maxmemory 64mb\nmaxmemory-policy "+policy)
	admin, value := redisAdmin(t, s), strings.Repeat("x", 10_000)
	var sets [][]string
	for i := range 5500 {
		sets = append(sets, []string{"SET", fmt.Sprint("key", i), value})
	}
	for _, reply := range admin.Pipeline(t.Context(), sets...) {
		must(t, reply.Err)
	}
	addOrders(t, admin)
	do(t, admin, "XREADGROUP", "GROUP", "billing", "a", "STREAMS", "orders", ">")
	do(t, admin, "XADD", "orders", "*", "payload", string(measure.Marker(0)))
	must(t, addEntry(t.Context(), admin, "invoices"))
	return s, admin, drivertest.Inhabited{
		Addr: s.Addr, Existing: "orders", TooMany: 20_000,
		Write: func(ctx context.Context) error { return addEntry(ctx, admin, "invoices") },
		Take:  func(t *testing.T) []string { return ordersAndKeys(t, admin, 2) },
	}
}

func addEntry(ctx context.Context, c *resp.Client, stream string) error {
	return c.Do(ctx, "XADD", stream, "*", "item", "rice").Err
}

func TestStreamsHarmNothing(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	_, _, in := inhabit(t, "allkeys-lru")
	drivertest.HarmsNothing(t, "redis-streams", in)
}

func TestStreamsHarmNothingWithoutEviction(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	s, admin, in := inhabit(t, "noeviction")
	write := func(t *testing.T, stream string) { must(t, addEntry(t.Context(), admin, stream)) }
	remove := func(t *testing.T, stream string) {
		if do(t, admin, "DEL", stream).Text != "1" {
			t.Errorf("%s is gone", stream)
		}
	}
	systemtest.Inhabited{
		Inhabited: in, Flags: []string{"--system", "redis-streams", "--broker", "redis://" + s.Addr}, Delete: remove,
		Published: func(t *testing.T, stream string) bool {
			length, _ := admin.Do(t.Context(), "XLEN", stream).Int()
			return length > 2
		},
		Uses: map[string]func(*testing.T, string){
			"replaced": func(t *testing.T, stream string) { remove(t, stream); write(t, stream) },
			"a string": func(t *testing.T, stream string) { do(t, admin, "SET", stream, "1") },
			"written":  write,
			"read":     func(t *testing.T, stream string) { do(t, admin, "XGROUP", "CREATE", stream, "audit", "0") },
		},
	}.CommandsHarmNothing(t)
	drivertest.HarmsNothing(t, "redis-streams", in)
}

// Each of these loads evicted keys, most of them through something else than stored entries.
func TestLoadKeepsWithinWhatIsFree(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	s, _, in := inhabit(t, "allkeys-lru")
	const complete, refused, stopped = "complete", "refused", "stopped"
	longStall := levels.Stalls{{For: 5 * time.Second}}
	for _, tt := range []struct {
		name, stream string
		c            workload.Case
		total        int64
		want         string
	}{
		{"trimmed", "", workload.Case{Payload: 4096, Load: workload.LoadSaturate, Lead: 64 << 10}, 4000, complete},
		{"trimmed under a name", "new", workload.Case{Payload: 4096, Load: workload.LoadSaturate, Lead: 4096}, 3000, complete},
		{"the user's stream", "orders", workload.Case{Payload: 4096, Rate: 2000}, 4000, refused},
		{"replies to many readers", "", workload.Case{Payload: 20_000, Fanout: 20, Backlog: 2e6}, 0, complete},
		{"connections", "", workload.Case{Fanout: 500}, 100, refused},
		{"output buffers", "", workload.Case{System: workload.SystemRedis, Payload: 100_000, Rate: 1000, Stall: longStall, Overload: true}, 1000, stopped},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in.Outlives(t, func() {
				r, err := tryStreams(t, s, tt.c, func(spec *runplan.Spec) {
					if spec.Sizes.Total = tt.total; tt.stream != "" {
						systemtest.WithStream(tt.stream)(spec)
					}
					if tt.c.System == workload.SystemRedis {
						spec.Case.System = tt.c.System
					}
				})
				got := complete
				switch {
				case finding.CodeOf(err) == finding.CodeNoRoom:
					got = refused
				case err != nil:
					t.Fatal(err)
				case !r.Valid && r.MainFinding().Code == finding.CodeNoRoom:
					got = stopped
				default:
					trialtest.MustBeComplete(t, r)
				}
				if diff := cmp.Diff(tt.want, got); diff != "" {
					t.Errorf("%v (-want +got):\n%s", err, diff)
				}
			})
		})
	}
}

// The mean size of a mix let one of its large messages go where only small ones fitted.
func TestLargestMessageEvictsNothing(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	s, admin, _ := inhabit(t, "allkeys-lru")
	c := workload.Case{Load: workload.LoadSaturate}
	must(t, c.PayloadMix.Set("100:98%,3MB:2%"))
	r, err := tryStreams(t, s, c, systemtest.WithStream("orders"), func(spec *runplan.Spec) { spec.Sizes.Total, spec.Sizes.Duration = 0, time.Minute })
	systemtest.WantOutcome(t, r, err, systemtest.Stopped)
	if diff := cmp.Diff("0", evicted(t, admin)); diff != "" {
		t.Errorf("evicted keys (-want +got):\n%s", diff)
	}
}

// meanwhile lets somebody else act once while a trial measures.
func meanwhile(act func()) func(*runplan.Spec) {
	once := sync.OnceFunc(act)
	return func(spec *runplan.Spec) {
		spec.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseMeasure {
				once()
			}
		}
	}
}

func TestHarmIsTheFirstReason(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "maxmemory 64mb\nmaxmemory-policy volatile-lru")
	admin, want := redisAdmin(t, s), finding.Finding{Code: finding.CodeHarmed}
	r := runStreams(t, s, workload.Case{Rate: 500}, meanwhile(func() {
		admin.Do(t.Context(), "SET", "cached", strings.Repeat("x", 6<<20), "EX", "3600")
		admin.Do(t.Context(), "CONFIG", "SET", "maxmemory", "6mb")
		want.Counts.N = 1
	}))
	first := append(r.Findings.Reasons(), finding.Finding{})[0]
	if diff := cmp.Diff(want, finding.Finding{Code: first.Code, Counts: first.Counts}); diff != "" {
		t.Errorf("reasons %q (-want +got):\n%s", r.Reasons, diff)
	}
}

// The load lengthened a stream whose worker had caught up, so that the MAXLEN of its writer trimmed what the worker had yet to read.
func TestStreamWithEntriesOfOthersIsRefused(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "")
	admin := redisAdmin(t, s)
	addOrders(t, admin)
	for range 2 { // the entries of the bench keep no run away
		trialtest.MustBeComplete(t, runStreams(t, s, workload.Case{}, systemtest.WithStream("orders")))
	}
	must(t, addEntry(t.Context(), admin, "orders"))
	do(t, admin, "XGROUP", "SETID", "orders", "billing", "$")
	before := do(t, admin, "XLEN", "orders").Text
	_, err := tryStreams(t, s, workload.Case{Rate: 1000}, systemtest.WithStream("orders"))
	systemtest.WantUsageError(t, err, "only its writers know their MAXLEN", "leave out --stream, and measure its twin with --system-set maxlen=N")
	_, err = tryStreams(t, s, workload.Case{}, systemtest.WithStream("in"), func(spec *runplan.Spec) { spec.Path = &runplan.Path{Stream: "orders"} })
	systemtest.WantUsageError(t, err, "only its writers know their MAXLEN", "give the path streams of its own")
	if diff := cmp.Diff(before, do(t, admin, "XLEN", "orders").Text); diff != "" {
		t.Errorf("entries (-before +after):\n%s", diff)
	}
}

// The run has created the stream, and would trim and then delete it.
func TestEntryOfOthersKeepsANewStream(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "maxmemory 16mb")
	admin := redisAdmin(t, s)
	r := runStreams(t, s, workload.Case{Payload: 16_000, Rate: 500}, systemtest.WithStream("new"),
		meanwhile(func() { must(t, addEntry(t.Context(), admin, "new")) }))
	var theirs int
	for _, entry := range do(t, admin, "XRANGE", "new", "-", "+").Items {
		if entry.At(1).Field("item").Text != "" {
			theirs++
		}
	}
	got := fmt.Sprint(theirs, do(t, admin, "XINFO", "GROUPS", "new").Items, r.Findings.First(finding.CodeSpared))
	if diff := cmp.Diff("1 [] stream new stays on the server: it has entries of others", got); diff != "" {
		t.Errorf("their entries, groups and warning (-want +got):\n%s", diff)
	}
}

// The middle may wait on either key, or write real messages to the far one.
func TestEndsOfAPathStay(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "")
	admin, middle := redisAdmin(t, s), redisAdmin(t, s)
	var relay sync.WaitGroup
	defer relay.Wait()
	defer middle.Close()
	relay.Go(func() {
		for last := "0"; ; {
			read := middle.Do(t.Context(), "XREAD", "BLOCK", "0", "STREAMS", "in", last)
			if read.Err != nil {
				return
			}
			for _, entry := range read.At(0).At(1).Items {
				middle.Do(t.Context(), "XADD", "out", "*", "payload", entry.At(1).Field("payload").Text)
				last = entry.At(0).Text
			}
		}
	})
	r := runStreams(t, s, workload.Case{}, systemtest.WithStream("in"), func(spec *runplan.Spec) { spec.Path = &runplan.Path{Stream: "out"} })
	trialtest.MustBeComplete(t, r)
	for _, end := range []string{"in", "out"} {
		groups := do(t, admin, "XINFO", "GROUPS", end).Items
		if named := strings.Contains(strings.Join(r.Warnings, "\n"), "stream "+end+" stays"); len(groups) > 0 || !named {
			t.Errorf("%s: groups %v, warnings %q", end, groups, r.Warnings)
		}
	}
}

func TestMissingRightIsSaidBeforeTheLoad(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	var said strings.Builder
	r := runStreams(t, startRedis(t, "user bench on >pw ~* +@all -info"), workload.Case{}, asBench, func(spec *runplan.Spec) { spec.Stderr = &said })
	trialtest.MustBeComplete(t, r)
	if diff := cmp.Diff("latencydemo: note: "+r.Findings.First(finding.CodeNotRuledOut).Text+"\n", said.String()); diff != "" {
		t.Errorf("(-record +stderr):\n%s", diff)
	}
}
