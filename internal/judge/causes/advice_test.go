package causes_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/causes"
	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

func TestAdviceCanBeFollowed(t *testing.T) {
	asRecorded, elsewhere := func(*runrecord.Record) {}, func(r *runrecord.Record) { askAway(r) }
	offBy := func(setting, variable string) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Config.Transport = map[string]runrecord.Setting{"gso": {Value: setting}}
			r.Env = map[string]string{"QUIC_GO_DISABLE_GSO": variable}
		}
	}
	oneInFlight := func(r *runrecord.Record) {
		r.Case.Load, r.Case.Rate, r.Case.Arrival = workload.LoadClosed, 0, workload.NewCase().Arrival
	}
	topFunction := func(name string) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.TopFunctions = &runrecord.TopFunctions{Samples: 5000, Functions: []runrecord.FunctionShare{{Name: name, Share: 0.9}}}
		}
	}
	overflows := func(r *runrecord.Record) {
		r.Case.Link.Rate = 50e6
		r.Case.Link.Loss, r.Link.Up.DroppedQueue, r.Link.Up.DroppedLoss, r.Link.Down.DroppedLoss = 0, r.Link.Up.DroppedLoss, 0, 0
	}
	for _, tt := range []struct {
		plant  string
		change func(*runrecord.Record)
		want   string
	}{
		{"server-cpu/redis-burn", asRecorded, "--pprof cpu --broker-pprof perf --out DIR for a profile"},
		{"server-cpu/mqtt-long-acl", topFunction("acl__check"), "less work in acl__check, which has 90 % of the profile"},
		{"server-cpu/mqtt-long-acl", topFunction("[unknown in mosquitto]"), "a build of mosquitto with symbols, without which 90 % of the profile has no name"},
		{"server-cpu/redis-burn", elsewhere, "a profiler on the server's machine"},
		{"network-delay/felix-distance", asRecorded, "--link rtt=1ms"},
		{"network-delay/felix-distance", oneInFlight, "--inflight 16, for a higher rate at the same latency; or --link rtt=1ms"},
		{"client-window/felix-stream-window", asRecorded, "--transport-set stream_recv_window=1MiB"},
		{"client-window/jetstream-prefetch", asRecorded, "--system-set prefetch=160"},
		{"clients/kafka-fetch-min", asRecorded, "the run without --system-set fetch_min"},
		{"lead/nats-lead", asRecorded, "--lead 512KiB"},
		{"server-warmup/kafka-cold", asRecorded, "--warmup 60s"},
		{"network-loss/felix-loss", asRecorded, "--link rtt=10ms, without the loss; or --streams 4 --publishers 4 --pub-conns 4 --sub-conns 4"},
		{"network-loss/felix-loss", overflows, "--link rtt=10ms,rate=50mbit,queue=1MiB, because the queue overflows; or --streams 4 --publishers 4 --pub-conns 4 --sub-conns 4"},
		{"network-packets/felix-no-gso", offBy("off", "false"), "--transport-set gso=on"},
		{"network-packets/felix-no-gso", offBy("auto", "true"), "segmentation offload: unset QUIC_GO_DISABLE_GSO"},
		{"network-packets/felix-no-gso", offBy("on", "1"), "segmentation offload: unset QUIC_GO_DISABLE_GSO"},
		{"network-packets/felix-no-gso", offBy("off", "true"), "--transport-set gso=on, and unset QUIC_GO_DISABLE_GSO"},
		{"network-packets/felix-no-gso", offBy("auto", ""), "a kernel and a network device with segmentation offload (Linux 5 or later), or a larger MTU"},
		{"clients/probe-raw", asRecorded, "more CPUs and publishers"},
		{"clients/probe-raw", func(r *runrecord.Record) { r.Activity.CPUs = 8 }, "--procs 2"},
		{"clients/probe-raw", func(r *runrecord.Record) { r.Rates.WindowNs, r.Case.Total = 1e7, new(int64(1000)) }, "the run without --total"},
		{"clients/felix-slow-reader", asRecorded, "the run without --slow"},
		{"clients/felix-stalled-reader", asRecorded, "the run without --stall"},
	} {
		r := recorded(t, tt.plant)
		tt.change(r)
		if diff := cmp.Diff(tt.want, optional.OrZero(bottleneckOf(r)).Try); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.plant, diff)
		}
	}
}

func TestAdviceForAGrid(t *testing.T) {
	r := recorded(t, "client-window/jetstream-prefetch")
	r.Bottleneck = bottleneckOf(r)
	r.Respell(func(advice.Change) advice.Spelling { return advice.AsGrid })
	if diff := cmp.Diff("system.prefetch: 160 in the grid", r.Bottleneck.Try); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLargerBatchOnlyWherePublishesAreTheCost(t *testing.T) {
	for _, tt := range []struct {
		fanout, batch int
		want          bool
	}{{1, 1, true}, {3, 1, true}, {200, 1, false}, {1, 16, false}} {
		r := recorded(t, "machine/mqtt-fanout")
		r.Case.Fanout, r.Case.SubConns, r.Case.Batch = tt.fanout, tt.fanout, tt.batch
		if try := bottleneckOf(r).Try; strings.Contains(try, "--batch") != tt.want {
			t.Errorf("fanout %d, batch %d: try %s", tt.fanout, tt.batch, try)
		}
	}
}

func TestWhatAnUnknownCauseLeavesOpen(t *testing.T) {
	const network = "the network's windows and queues"
	manyCPUs := func(r *runrecord.Record) {
		r.Activity.CPUs = 64
		for i := range r.Processes {
			r.Processes[i].GOMAXPROCS = new(2)
		}
		for i := range r.Activity.Clients {
			c := &r.Activity.Clients[i]
			c.RunNs, c.Threads = r.Rates.WindowNs*4/10, nil
		}
	}
	halfIdle := func(r *runrecord.Record) {
		manyCPUs(r)
		r.Activity.Server.RunNs, r.Activity.Server.RunQueueNs, r.Activity.Server.Threads = r.Rates.WindowNs*3/4, 0, nil
	}
	for _, tt := range []struct {
		plant  string
		change func(*runrecord.Record)
		open   []string
		try    string
	}{
		{"machine/felix-split", halfIdle, []string{"the server's CPU", "our clients' CPU", network},
			"matrix run --grid investigate/suspects --payload 4096 --batch 64 --topology split"},
		{"machine/felix-split", func(r *runrecord.Record) { halfIdle(r); r.Case.Payload, r.Case.Batch = 256, 1 },
			[]string{"the server's CPU", "our clients' CPU", network},
			"matrix run --grid investigate/suspects --payload 256 --batch 1 --acks none --topology split"},
		{"clients/probe-raw", manyCPUs, []string{"our clients' CPU", network}, ""},
	} {
		r := recorded(t, tt.plant)
		tt.change(r)
		want := &runrecord.Bottleneck{Code: runrecord.BottleneckUnknown, Open: tt.open, Try: tt.try}
		b := bottleneckOf(r)
		b.Unseen = slices.DeleteFunc(b.Unseen, func(part string) bool { return part == "the server's disk" }) // of which a short run has few samples
		if diff := cmp.Diff(want, b, cmpopts.IgnoreFields(*want, "Evidence", "RuledOut"), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.plant, diff)
		}
	}
}

func TestNoLongerRunForAServerThatKeepsItsLoadToItself(t *testing.T) {
	const want = "latencydemo cluster --size 2 --roles lead,pub+sub, with --rank 0 on the server's machine"
	for plant, length := range map[string]time.Duration{"nagle/mqtt-nagle": time.Second, "none/sound-nats": time.Minute} {
		r := recorded(t, plant)
		r.Reported, r.Rates.WindowNs = []runrecord.ReportedNode{{}}, int64(length)
		if diff := cmp.Diff(want, causes.ToSeeServer(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", plant, diff)
		}
	}
}

func TestAdviceWithoutLinux(t *testing.T) {
	const (
		admin    = "--broker-admin http://HOST:8080; or "
		rankZero = "latencydemo cluster --size 2 --roles lead,pub+sub, with --rank 0 on the server's machine"
	)
	for _, tt := range []struct {
		facts    string
		topology workload.Topology
		want     string
	}{
		{`{"os": "darwin"}`, workload.TopologyProcesses, "the same run on Linux, which shows the server's threads"},
		{`{"os": "darwin"}`, workload.TopologyExternal, admin + "a run beside the server on Linux, which shows its threads"},
		{`{"os": "linux"}`, workload.TopologyExternal, admin + rankZero},
		{`{}`, workload.TopologyExternal, admin + rankZero},
	} {
		r := &runrecord.Record{Host: runrecord.Host{Facts: []byte(tt.facts)}}
		r.Case.Topology = tt.topology
		if diff := cmp.Diff(tt.want, causes.ToSeeServer(r)); diff != "" {
			t.Errorf("%s, topology %s (-want +got):\n%s", tt.facts, tt.topology, diff)
		}
	}
}
