package causes_test

import (
	"errors"
	"testing"

	"github.com/HdrHistogram/hdrhistogram-go"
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
		{"its collector", sleep, func(n *node) { n.CollectorNs = new(n.Ns / 2) }, runrecord.BottleneckCollector},
		{"its expired keys", sleep, func(n *node) { n.ExpiryNs = n.Ns / 2 }, runrecord.BottleneckServerCPU},
		{"a few of them", sleep, func(n *node) { n.ExpiryNs = n.Ns / 20 }, runrecord.BottleneckUnknown},
		{"a slow subscriber", sleep, func(n *node) { n.PausedNs = n.Ns }, runrecord.BottleneckOtherClients},
		{"one that is seldom behind", sleep, func(n *node) { n.PausedNs = n.Ns / 20 }, runrecord.BottleneckUnknown},
		{"one that only waits for a CPU", oneThread, func(n *node) { n.PausedNs = n.Ns }, runrecord.BottleneckServerCPU},
		{"its disk", sleep, func(n *node) { n.DiskNs = new(n.Ns / 2) }, runrecord.BottleneckServerDisk},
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

func TestPausesOfOtherPublishers(t *testing.T) {
	type outcome struct {
		PausedNs int64
		Named    bool
		Blamed   bool
	}
	const claimed = 8 * second
	for name, tt := range map[string]struct {
		slow, slowNs int64 // of 1000 messages, whose others take 94 us
		windowFullNs int64
		want         outcome
	}{
		"none of ours was held":       {},
		"a few were late":             {slow: 5, slowNs: 4 * ms},
		"one stall holds a good part": {slow: 100, slowNs: 101 * ms, want: outcome{claimed, true, false}},
		"our socket was full":         {windowFullNs: 2 * second, want: outcome{2 * second, true, false}},
		"all were held":               {slow: 1000, slowNs: 8 * ms, want: outcome{claimed, true, true}},
	} {
		h := hdrhistogram.New(1, 3600*second, 3)
		err := errors.Join(h.RecordValues(94_000, 1000-tt.slow), h.RecordValues(tt.slowNs, tt.slow))
		text, encodeErr := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
		if err = errors.Join(err, encodeErr); err != nil {
			t.Fatal(err)
		}
		r := &runrecord.Record{Rates: runrecord.Rates{WindowNs: 10 * second}, Counts: runrecord.Counts{Published: 1000, Delivered: 1000}}
		r.Case.Case = workload.Case{System: workload.SystemNATS, Load: workload.LoadOpen, Rate: 100, Fanout: 1, Batch: 1}
		r.Latency = runrecord.Latency{EndToEnd: &runrecord.Distribution{N: 1000, P50Ns: new(h.ValueAtQuantile(50)), HDR: new(string(text))}}
		r.Reported = []runrecord.ReportedNode{{Ns: 10 * second, PausedNs: claimed, SlowReader: "a client"}}
		r.Conns = []runrecord.Conn{{Role: "publisher", TCP: &runrecord.ConnTCP{RwndLimitedNs: tt.windowFullNs}}}
		r.Reported = causes.WithOwnPauses(r.Reported, r)
		got := outcome{r.Reported[0].PausedNs, r.Reported[0].SlowReader != "", codeOf(r) == runrecord.BottleneckOtherClients}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
