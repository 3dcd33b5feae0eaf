package unvaried_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/unvaried"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	_ "felix/internal/testkit/hermetic"
)

type edit = func(*runrecord.Record)

func trials(n int, c workload.Case, edits ...edit) (records []*runrecord.Record) {
	for range n {
		records = append(records, casetest.Record(c, 100, edits...))
	}
	return records
}

func TestFind(t *testing.T) {
	flood := func(edits ...edit) []*runrecord.Record { return trials(6, casetest.Flood, edits...) }
	with := func(change func(*workload.Case), edits ...edit) []*runrecord.Record {
		c := casetest.Flood
		change(&c)
		return trials(6, c, edits...)
	}
	fixed, chosen := casetest.Threads, casetest.ChosenThreads
	on := func(cpus string) edit {
		return func(r *runrecord.Record) { r.Processes[0].Name, r.Processes[0].CPUs = "broker", &cpus }
	}
	clients := func(n int) edit {
		return func(r *runrecord.Record) {
			r.Processes = append(r.Processes, runrecord.Process{Name: "clients", GOMAXPROCS: &n})
		}
	}
	variable := func(r *runrecord.Record) { r.Env["GOMAXPROCS"] = "2" }
	otherHost := func(r *runrecord.Record) { r.Host.Fingerprint = "other" }
	running := func(c *workload.Case) { c.Topology = workload.TopologyExternal }
	const threads = "unequal server threads: 1 for a; 2 for b"
	for _, tt := range []struct {
		name    string
		a, b    []*runrecord.Record
		want    []string
		imposed bool
	}{
		{"one thread, fixed or chosen", flood(fixed(1)), flood(chosen(2, 0.01)), nil, false},
		{"the server chose", flood(chosen(2, 0)), flood(chosen(2, 1)), []string{threads}, false},
		{"the bench chose", flood(fixed(1)), flood(chosen(2, 1)), []string{threads}, true},
		{"a switch", flood(chosen(2, 1)), flood(chosen(2, 0.7)),
			[]string{"unequal thread switching: no switch for a; a switch while measuring for b"}, false},
		{"a stray trial", flood(chosen(2, 0)), append(flood(chosen(2, 0)), trials(1, casetest.Flood, chosen(2, 1))...), nil, false},
		{"half of the trials", flood(chosen(2, 0)), append(flood(chosen(2, 0)), flood(chosen(2, 1))...),
			[]string{"unequal server threads: 1 for a; 1 in 6 trials and 2 in 6 trials for b"}, false},
		{"unknown threads", flood(), flood(fixed(2)), nil, false},
		{"no trials", nil, flood(fixed(2)), nil, false},
		{"--procs", flood(fixed(1), on("0")), with(func(c *workload.Case) { c.Procs = 2 }, fixed(2), on("0-1")), nil, false},
		{"GOMAXPROCS", flood(fixed(1)), flood(fixed(2), variable), nil, false},
		{"another host", flood(fixed(1), on("0-1")), flood(fixed(7), on("0-7"), otherHost), nil, false},
		{"clients", flood(clients(1)), flood(clients(2)), []string{"unequal client threads: 1 for a; 2 for b"}, true},
		{"binding", flood(on("0")), flood(on("0-1")), []string{"unequal CPUs: 1 for a; 2 for b"}, true},
		{"a running server", with(running, fixed(1)), with(running, fixed(2)), []string{threads}, false},
		{"--load", flood(), with(func(c *workload.Case) { c.Load = workload.LoadSaturate }), nil, false},
		{"another system", flood(fixed(1)), with(func(c *workload.Case) { c.System = workload.SystemRedis }, fixed(2)),
			[]string{"unequal kinds of load: flood for a; saturate for b"}, true},
	} {
		found := unvaried.Find(unvaried.SideOf("a", tt.a), unvaried.SideOf("b", tt.b))
		if diff := cmp.Diff([]any{tt.want, tt.imposed}, []any{found.Sentences(), len(found.Imposed()) > 0}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// Whatever their number and order, sides are named exactly if they do not all have the same threads in use.
func TestDrawnSides(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var sides []unvaried.Side
		var inUse []int
		for range 2 + random.IntN(3) {
			n := 1 + random.IntN(2)
			ways := []edit{casetest.Threads(n), casetest.ChosenThreads(2, 0.95*float64(n-1)+0.05*random.Float64())}
			sides = append(sides, unvaried.SideOf("side", trials(1+random.IntN(5), casetest.Flood, ways[random.IntN(len(ways))])))
			inUse = append(inUse, n)
		}
		want := ""
		if slices.Min(inUse) < slices.Max(inUse) {
			want = "unequal server threads"
		}
		if diff := cmp.Diff(want, unvaried.Find(sides...).Brief()); diff != "" {
			t.Fatalf("threads %v (-want +got):\n%s", inUse, diff)
		}
	}
}
