package causes_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// askAway moves the server of r to another machine, from which it reports the CPU time that the kernel has seen.
func askAway(r *runrecord.Record) *runrecord.ReportedNode {
	node := runrecord.ReportedNode{Ns: r.Rates.WindowNs}
	if s := r.Activity.Server; s != nil {
		if node.CPUNs = &s.RunNs; r.Case.System == workload.SystemRedis {
			node.MainThreadNs = &s.Threads[0].RunNs
		}
	}
	moveAway(r)
	r.Reported = []runrecord.ReportedNode{node}
	return &r.Reported[0]
}

func TestAServerElsewhere(t *testing.T) {
	type node = runrecord.ReportedNode
	keys := func(share float64) func(*node) {
		return func(n *node) {
			n.Others = []runrecord.OthersWork{{Command: "KEYS", Calls: 9, Ns: int64(share * float64(n.Ns))}}
		}
	}
	const oneThread, sleep = "server-cpu/redis-one-thread", "server-wait/go-sleep"
	for _, tt := range []struct {
		why, plant string
		change     func(*node)
		want       runrecord.BottleneckCode
	}{
		{"its main thread", oneThread, func(*node) {}, runrecord.BottleneckServerCPU},
		{"its trace", "server-cpu/nats-trace", func(*node) {}, runrecord.BottleneckServerCPU},
		{"its work for each message", "server-cpu/redis-burn", func(*node) {}, runrecord.BottleneckServerCPU},
		{"its logins", "server-cpu/nats-bcrypt", func(*node) {}, runrecord.BottleneckServerCPU},
		{"no figure", oneThread, func(n *node) { n.CPUNs, n.MainThreadNs = nil, nil }, runrecord.BottleneckUnknown},
		{"a monitor", oneThread, func(n *node) { n.Monitors = 1 }, runrecord.BottleneckOtherClients},
		{"a monitor of an idle server", sleep, func(n *node) { n.Monitors = 1 }, runrecord.BottleneckUnknown},
		{"much work for others", oneThread, keys(0.6), runrecord.BottleneckOtherClients},
		{"little work for others", oneThread, keys(0.05), runrecord.BottleneckServerCPU},
		{"its expired keys", sleep, func(n *node) { n.ExpiryNs = n.Ns / 2 }, runrecord.BottleneckServerCPU},
		{"a few of them", sleep, func(n *node) { n.ExpiryNs = n.Ns / 20 }, runrecord.BottleneckUnknown},
		{"a slow subscriber", sleep, func(n *node) { n.PausedNs = n.Ns }, runrecord.BottleneckOtherClients},
		{"one that is seldom behind", sleep, func(n *node) { n.PausedNs = n.Ns / 20 }, runrecord.BottleneckUnknown},
		{"one that only waits for a CPU", oneThread, func(n *node) { n.PausedNs = n.Ns }, runrecord.BottleneckServerCPU},
	} {
		r := recorded(t, tt.plant)
		if tt.change(askAway(r)); codeOf(r) != tt.want {
			t.Errorf("%s: got %v, want %s", tt.why, bottleneckOf(r), tt.want)
		}
	}
}

func TestNextStepForEpisodes(t *testing.T) {
	const rankZero = "latencydemo cluster --size 2 --roles lead,pub+sub, with --rank 0 on the server's machine"
	blind := runrecord.Evidence{Unseen: []string{"server"}}
	for _, tt := range []struct {
		evidence runrecord.Evidence
		reported []runrecord.ReportedNode
		want     string
	}{
		{runrecord.Evidence{Sign: runrecord.SignLoss}, nil, ""},
		{runrecord.Evidence{Sign: runrecord.SignExpiry}, nil, "lazyfree-lazy-expire yes for large keys, or fewer keys that expire at once"},
		{runrecord.Evidence{Sign: runrecord.SignSlowReader}, []runrecord.ReportedNode{{PausedNs: 1, SlowReader: "the client with cid 7"}, {}},
			"the server without the client with cid 7, or a subject that it does not read"},
		{blind, nil, "--broker-admin http://HOST:8222, with http_port: 8222 in the server; or " + rankZero},
		{blind, []runrecord.ReportedNode{{}}, "a longer --duration; or " + rankZero},
		{blind, []runrecord.ReportedNode{{CPUNs: new(ms)}}, rankZero},
	} {
		r := &runrecord.Record{Episodes: []runrecord.Episode{{Evidence: tt.evidence}}, Reported: tt.reported}
		r.Case.System, r.Case.Topology = workload.SystemNATS, workload.TopologyExternal
		if diff := cmp.Diff(tt.want, causes.NextStepForEpisodes(r)); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt, diff)
		}
	}
}
