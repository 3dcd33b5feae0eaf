package usage

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

func TestARunningServerOnLoopbackGetsItsShare(t *testing.T) {
	const cpus, all = 8, 0
	for _, tt := range []struct {
		addr string
		load workload.Load
		want int
	}{
		{"127.0.0.1:1883", workload.LoadOpen, 4},
		{"[::1]:1883", workload.LoadClosed, 4},
		{"localhost:1883", workload.LoadOpen, 4},
		{"localhost:1883", workload.LoadFlood, 4},
		{"broker.example.com:1883", workload.LoadFlood, all},
		{"broker.example.com:1883", workload.LoadOpen, all},
	} {
		var p runplan.Plan
		p.Case, p.External = workload.Case{Topology: workload.TopologyExternal, Load: tt.load}, &runplan.External{Addr: tt.addr}
		if got := autoProcs(&p.Case, 0, cpus, p.SharingWithServer()); got != tt.want {
			t.Errorf("%s under the load %v: GOMAXPROCS %d, want %d", tt.addr, tt.load, got, tt.want)
		}
	}
}

func TestManyClientsOfFelixTakeAllCPUs(t *testing.T) {
	const cpus, all = 8, 0
	for name, tt := range map[string]struct {
		c    workload.Case
		want int
	}{
		"single messages": {workload.Case{Load: workload.LoadSaturate, Batch: 1, Publishers: 16, PubConns: 16}, all},
		"few clients":     {workload.Case{Load: workload.LoadSaturate, Batch: 1, Publishers: 4, PubConns: 4}, 4},
		"batches":         {workload.Case{Load: workload.LoadSaturate, Batch: 64, Publishers: 16, PubConns: 16}, 4},
		"a fixed rate":    {workload.Case{Load: workload.LoadOpen, Batch: 1, Publishers: 16, PubConns: 16}, 4},
	} {
		tt.c.Topology = workload.TopologyProcesses
		if diff := cmp.Diff(tt.want, autoProcs(&tt.c, 0, cpus, 0)); diff != "" {
			t.Errorf("%s: GOMAXPROCS (-want +got):\n%s", name, diff)
		}
	}
}

func TestTheBrokerGetsTheCPUsThatTheClientsLeave(t *testing.T) {
	const chooses = 0
	machines := []int{1, 2, 3, 8}
	for _, tt := range []struct {
		name    string
		c       workload.Case
		sharing int
		want    []int // on each of the machines
	}{
		{"flood", workload.Case{Batch: 64}, 0, []int{1, 1, 2, 4}},
		{"saturating load", workload.Case{Load: workload.LoadSaturate}, 0, []int{1, 1, 2, 4}},
		{"closed loop", workload.Case{Load: workload.LoadClosed}, 0, []int{1, 1, 2, 4}},
		{"lone messages of one publisher", workload.Case{Fanout: 10}, 0, []int{1, 1, 1, 1}},
		{"lone messages of two", workload.Case{Publishers: 2}, 0, []int{1, 1, 2, 4}},
		{"two processes of clients", workload.Case{Batch: 64, Topology: workload.TopologySplit}, 0, []int{1, 1, 1, 4}},
		{"clients that are bound", workload.Case{Batch: 64, CPUs: "pub=0,sub=0"}, 0, []int{1, 1, 2, 7}},
		{"a machine of its own", workload.Case{Batch: 64, Topology: workload.TopologyCluster}, 1, machines},
		{"many clients", workload.Case{Load: workload.LoadSaturate, Publishers: 16, PubConns: 16}, 0, machines},
		{"the relay", workload.Case{Batch: 64, Probe: workload.ProbeRelay}, 0, []int{1, 1, 2, 4}},
		{"fixed rate", workload.Case{Rate: 1000}, 0, []int{chooses, chooses, chooses, chooses}},
		{"another system", workload.Case{Batch: 64, System: workload.SystemNATS}, 0, []int{chooses, chooses, chooses, chooses}},
	} {
		tt.c.Payload = 256
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		var got []int
		for _, cpus := range machines {
			got = append(got, serverProcs(&c, cpus, tt.sharing))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestOnlyTheCPUsInUseAreKeptAwake(t *testing.T) {
	all := []int{0, 1, 2, 3}
	for cpus, want := range map[workload.CPUs][]int{"": all, "broker=0": all, "broker=0,pub=2,sub=2-3": {0, 2, 3}} {
		if got := cpusToKeepAwake(&workload.Case{CPUs: cpus}, all); !slices.Equal(got, want) {
			t.Errorf("--cpus %q: %v, want %v", cpus, got, want)
		}
	}
}
