package causes_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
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
	overflows := func(r *runrecord.Record) {
		r.Case.Link.Loss, r.Link.Up.DroppedQueue, r.Link.Up.DroppedLoss, r.Link.Down.DroppedLoss = 0, r.Link.Up.DroppedLoss, 0, 0
	}
	for _, tt := range []struct {
		plant  string
		change func(*runrecord.Record)
		want   string
	}{
		{"server-cpu/redis-burn", asRecorded, "--pprof cpu --broker-pprof perf --out DIR for a profile"},
		{"server-cpu/redis-burn", elsewhere, "a profiler on the server's machine"},
		{"network-delay/felix-distance", asRecorded, "a shorter rtt in --link"},
		{"network-loss/felix-loss", asRecorded, "less loss in --link, or more connections"},
		{"network-loss/felix-loss", overflows, "a larger queue in --link, which overflows"},
		{"network-packets/felix-no-gso", offBy("off", "false"), "segmentation offload (--transport-set gso=on, on Linux), or a larger MTU"},
		{"network-packets/felix-no-gso", offBy("auto", "true"), "segmentation offload: unset QUIC_GO_DISABLE_GSO"},
		{"network-packets/felix-no-gso", offBy("on", "1"), "segmentation offload: unset QUIC_GO_DISABLE_GSO"},
		{"network-packets/felix-no-gso", offBy("off", "true"), "segmentation offload: unset QUIC_GO_DISABLE_GSO, and use --transport-set gso=on"},
		{"network-packets/felix-no-gso", offBy("auto", ""), "a kernel and a network device with segmentation offload (Linux 5 or later), or a larger MTU"},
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
