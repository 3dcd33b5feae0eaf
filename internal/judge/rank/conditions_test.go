package rank_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/rank"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/show/ranks"
	"felix/internal/testkit/casetest"
)

func TestUnequalConditionsAreShown(t *testing.T) {
	on := func(cpus string) edit {
		return func(r *runrecord.Record) { r.Processes[0].Name, r.Processes[0].CPUs = "broker", &cpus }
	}
	changed := func(settings ...string) edit { return func(r *runrecord.Record) { r.Config.Changed = settings } }
	running := func(r *runrecord.Record) { r.Case.Topology = workload.TopologyExternal }
	slack := func(r *runrecord.Record) { r.Case.TimerSlack = workload.TimerSlack(time.Millisecond) }
	gogc := func(r *runrecord.Record) { r.Env = map[string]string{"GOGC": "400"} }
	awake := func(r *runrecord.Record) { r.Host.AwakeBy = new("kernel") }
	threads := func(n int) edit { return casetest.Threads(n) }
	nats := func(r *runrecord.Record) { r.Method, r.Case.System = runrecord.CurrentMethod, workload.SystemNATS }
	olderNATS := func(r *runrecord.Record) {
		r.Method, r.Case.System, r.Processes[0].GOMAXPROCS = runrecord.MethodShippedThreads, workload.SystemNATS, new(1)
	}
	for _, tt := range []struct {
		a, b []edit
		want []string
	}{
		{[]edit{on("0"), slack, awake}, []edit{on("1"), slack, awake}, nil},
		{[]edit{on("0")}, []edit{running}, nil},
		{[]edit{on("0")}, []edit{on("0-7"), running}, []string{"unequal CPUs: 1 for a; 8 for b"}},
		{[]edit{slack}, []edit{slack, running}, []string{"unequal timer slack: 1ms for a; its own for b"}},
		{[]edit{threads(1)}, []edit{threads(2)}, []string{"unequal server threads: 1 for a; 2 for b"}},
		{[]edit{threads(1)}, []edit{threads(2), nats}, nil},
		{[]edit{awake}, nil, []string{"unequal idle CPUs: kept awake for a; left to halt for b"}},
		{[]edit{gogc}, []edit{gogc}, []string{"only a server in Go that the bench starts has GOGC=400"}},
		{nil, []edit{olderNATS}, []string{"an older bench has fixed the threads of b"}},
		{[]edit{changed("x=1", "y=2")}, []edit{changed("z=3")},
			[]string{"settings that are not as shipped: 2 of a and 1 of b (-v lists them)", "a: x=1 y=2. b: z=3"}},
	} {
		servers := []server{at("a", 100, tt.a...), at("b", 200, tt.b...)}
		ranking := rank.Of(experiment(servers...), play(8, servers...))
		d := ranks.Document(ranking)
		got := append([]string(nil), block[doc.List](d)[:len(ranking.Conditions)]...)
		for _, f := range slices.Concat(block[doc.Facts](d), block[doc.Facts](block[doc.Details](d).Blocks)) {
			if f.Label == "changed" || f.Label == "settings" {
				got = append(got, f.Text)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestRankingHasTheThreadsOfTheServers(t *testing.T) {
	onTwoCPUs := func(r *runrecord.Record) { r.Processes[0].Name, r.Processes[0].CPUs = "broker", new("0-1") }
	servers := []server{at("a", 100, casetest.Threads(1)), at("b", 200, casetest.ChosenThreads(4, 0.5)), at("c", 400, onTwoCPUs), at("d", 800)}
	got := map[string][]string{}
	table := block[doc.Table](ranks.Document(rank.Of(experiment(servers...), play(8, servers...))))
	for _, row := range table.Rows {
		for k, c := range table.Columns {
			got[c.Heading] = append(got[c.Heading], row[k])
		}
	}
	if diff := cmp.Diff([]string{"1", "1-4", "<=2", "-"}, got["threads"]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// block returns the first block of a type.
func block[B doc.Block](d doc.Document) (first B) {
	for _, b := range d {
		if found, ok := b.(B); ok {
			return found
		}
	}
	return first
}
