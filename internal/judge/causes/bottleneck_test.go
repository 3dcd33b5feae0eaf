package causes_test

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/machine/waitfor"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	_ "felix/internal/testkit/hermetic"
)

const none runrecord.BottleneckCode = "none"

// recorded reads testdata/CODE/PLANT.json.gz, the record of a plant in latencydemo/testdata/bottlenecks whose true cause is CODE.
func recorded(t *testing.T, name string) (r *runrecord.Record) {
	t.Helper()
	file, err := os.Open(filepath.Join("testdata", name+".json.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// sampled reads the samples beside a record, which are kept if only a part of the run has made its result.
func sampled(t *testing.T, name string) *causes.Observed {
	t.Helper()
	samples, err := store.ReadSamples(os.DirFS(filepath.Join("testdata", name)))
	if err != nil {
		t.Fatal(err)
	}
	return &causes.Observed{Samples: samples}
}

func bottleneckOf(r *runrecord.Record) *runrecord.Bottleneck {
	return causes.Bottleneck(r, &causes.Observed{})
}

func codeOf(r *runrecord.Record) runrecord.BottleneckCode {
	if b := bottleneckOf(r); b != nil {
		return b.Code
	}
	return none
}

// moveAway leaves of r what would be seen of a server on another machine.
func moveAway(r *runrecord.Record) {
	var ours []runrecord.Conn
	for _, c := range r.Conns {
		if c.Peer = nil; c.Role != "broker" {
			ours = append(ours, c)
		}
	}
	r.Conns, r.Activity.Server, r.ServerSet = ours, nil, nil
}

func TestRecordedPlants(t *testing.T) {
	files, _ := filepath.Glob("testdata/*/*.json.gz") // the pattern is well-formed
	if len(files) == 0 {
		t.Fatal("no records")
	}
	for _, file := range files {
		name := strings.TrimSuffix(strings.TrimPrefix(file, "testdata/"), ".json.gz")
		r, want := recorded(t, name), runrecord.BottleneckCode(filepath.Dir(name))
		if got := causes.Bottleneck(r, sampled(t, name)); optional.Or(got, runrecord.Bottleneck{Code: none}).Code != want {
			t.Errorf("%s: got %v", name, got)
		}
		// With less in sight, the cause may be unknown, but never another one.
		for i, hide := range []func(){func() { r.Activity.Server = nil }, func() { moveAway(r) }, func() { r.Activity, r.Conns = nil, nil }} {
			hide()
			if b := bottleneckOf(r); b.Known() && b.Code != want {
				t.Errorf("%s, after hiding %d: got %v", name, i+1, b)
			}
		}
	}
}

func TestBatchThatFillsBeforeItsTime(t *testing.T) {
	for median, ours := range map[time.Duration]bool{300 * time.Millisecond: false, 1500 * time.Millisecond: true, 4 * time.Second: false} {
		r := recorded(t, "clients/kafka-fetch-min") // 59 messages fill a fetch in 2.9 s, of the 10 s that it may wait
		r.Latency.EndToEnd.P50Ns = new(int64(median))
		if got := codeOf(r); (got == runrecord.BottleneckClients) != ours {
			t.Errorf("at a median of %v: got %s", median, got)
		}
	}
}

func TestChangedEvidence(t *testing.T) {
	type record = runrecord.Record
	manyCPUs := func(r *record) { r.Activity.CPUs, r.Activity.Server.CPUs, r.Activity.Clients[0].CPUs = 64, 64, 64 }
	throttledIn := func(periodsPerMessage float64) func(*record) {
		return func(r *record) {
			r.Case.Load, r.Activity, r.Latency.EndToEnd.P50Ns = workload.LoadClosed, nil, new(int64(1e8))
			r.ServerSet = &runrecord.ServerSet{CPUNs: r.Rates.WindowNs / 1000}
			r.ServerSet.Throttling = &runrecord.Throttling{
				LimitCores: 0.001, Periods: int64(periodsPerMessage * float64(r.Counts.Published)), Ns: r.Rates.WindowNs,
			}
		}
	}
	const fsync, oneThread, sleep = "server-disk/redis-streams-fsync", "server-cpu/redis-one-thread", "server-wait/go-sleep"
	for _, tt := range []struct {
		why, plant string
		change     func(*record)
		want       runrecord.BottleneckCode
	}{
		{"one thread among many CPUs", oneThread, manyCPUs, runrecord.BottleneckServerCPU},
		{"one goroutine among many CPUs", "server-cpu/nats-trace", manyCPUs, runrecord.BottleneckServerCPU},
		{"the busy thread handles no message", oneThread, func(r *record) { r.Activity.Server.Threads[0].Background = true; manyCPUs(r) }, runrecord.BottleneckUnknown},
		{"a few long syncs move no median", fsync, func(r *record) { w := &r.Activity.Server.Waits[0]; w.LongNs = w.Ns }, none},
		{"too few samples", fsync, func(r *record) { r.Activity.Server.Waits[0].Looks = 3 }, none},
		{"an idle server may wait for the middle", sleep, func(r *record) { r.Path = &runrecord.Path{} }, runrecord.BottleneckUnknown},
		{"or for its virtual CPU", sleep, func(r *record) { r.Host.Noise.Steal = new(0.2) }, runrecord.BottleneckUnknown},
		{"a quota stops each message of a closed loop", "none/sound-redis", throttledIn(1), runrecord.BottleneckQuota},
		{"or only a few", "none/sound-redis", throttledIn(0.1), none},
		{"a slow machine makes QUIC's round trip long", "network-delay/felix-distance", func(r *record) { r.Link = nil }, none},
		{"without acks, no publisher waits for a round trip", "network-delay/felix-acks-from-afar", func(r *record) {
			r.Case.Acks = workload.AcksNone
		}, runrecord.BottleneckUnknown},
		{"a thin lead fills the CPUs with small sends", "machine/nats-fanout", func(r *record) {
			r.Case.Streams, r.Case.Batch, r.Case.Payload, r.Rates.Lead.MeanBytes, r.Rates.Lead.WaitShare = 80, 1, 256, 12<<10, 0.99
		}, runrecord.BottleneckLead},
		{"a few of many streams wait for their turn", "machine/nats-fanout", stallOfStreams(15), runrecord.BottleneckMachine},
		{"all streams stall", "machine/nats-fanout", stallOfStreams(800), runrecord.BottleneckClients},
		{"nobody waits for a thin lead", "machine/nats-fanout", func(r *record) {
			r.Case.Streams, r.Case.Batch, r.Case.Payload, r.Rates.Lead.MeanBytes, r.Rates.Lead.WaitShare = 80, 1, 256, 12<<10, 0.1
		}, runrecord.BottleneckMachine},
		{"full CPUs lengthen the round trip of the lead", "machine/nats-fanout", func(r *record) { r.Rates.Lead.Limited = true }, runrecord.BottleneckMachine},
		{"idle between stalls of no known cause", "server-disk/mqtt-autosave-behind", func(r *record) {
			for i := range r.Episodes {
				r.Episodes[i].Cause, r.Episodes[i].Evidence = runrecord.EpisodeUnknown, runrecord.Evidence{}
			}
		}, runrecord.BottleneckUnknown},
		{"small writes lie unsent while the path is down", "nagle/mqtt-nagle", func(r *record) {
			r.Episodes = []runrecord.Episode{{DurationNs: 3e8, Cause: runrecord.EpisodeNetwork}}
		}, none},
		{"a short run", oneThread, func(r *record) { r.Rates.WindowNs = 1e7 }, runrecord.BottleneckUnknown},
		{"a crash", oneThread, func(r *record) { r.Error = new("it has ended") }, none},
	} {
		r := recorded(t, tt.plant)
		if tt.change(r); codeOf(r) != tt.want {
			t.Errorf("%s: got %v, want %s", tt.why, bottleneckOf(r), tt.want)
		}
	}
}

func TestNoSecondCauseThatMerelyGoesOnMeanwhile(t *testing.T) {
	for plant, meanwhile := range map[string]string{
		"network-packets/nats-tunnel": "the kernel's threads for our packets, which pass for other programs",
		"quota/kafka-quota-cold":      "the compilers of a JVM",
	} {
		if b := bottleneckOf(recorded(t, plant)); b.Also != nil {
			t.Errorf("beside %s: got %q", meanwhile, b.Lines())
		}
	}
}

func TestARunThatFillsItsCPUsDoesNotWaitForTheirSiblings(t *testing.T) {
	r := recorded(t, "other-programs/felix-backup-job")
	r.Activity.Server.RunNs, r.Activity.Clients[0].RunNs = r.Rates.WindowNs, r.Rates.WindowNs
	if codeOf(r) == runrecord.BottleneckOthers {
		t.Errorf("got %v", bottleneckOf(r))
	}
}

func TestUnknownSaysWhatWasSeen(t *testing.T) {
	r := recorded(t, "server-wait/go-sleep")
	moveAway(r)
	want := []string{
		"unknown", "ruled out: our clients' CPU and packet loss; not seen: the server's threads and the network's windows and queues",
		"try a user who may run INFO and SLOWLOG GET; or latencydemo cluster --size 2 --roles lead,pub+sub, with --rank 0 on the server's machine",
	}
	if diff := cmp.Diff(want, bottleneckOf(r).Lines()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestEvidenceFitsTheResult(t *testing.T) {
	type record = runrecord.Record
	for _, tt := range []struct {
		why, plant string
		change     func(*record)
		want       string
	}{
		{"a window carries no less than the result", "client-window/jetstream-prefetch", func(r *record) {
			r.Rates.DeliveredMsgsPerSec, r.Windows = new(1300.0), []runrecord.Window{{Receiving: true, Messages: 10, Count: 1, RoundTripNs: 10 * ms}}
		}, "1 x 10 messages can carry 1300 msg/s at a round trip of 7692 us"},
		{"one task among many CPUs", "server-cpu/nats-trace", func(r *record) {
			r.Activity.CPUs, r.Activity.Server.CPUs, r.Activity.Server.RunNs, r.Activity.Server.Threads = 8, 8, r.Rates.WindowNs, nil
			r.Activity.Clients[0].RunNs = r.Rates.WindowNs / 10
		}, "it uses 1.00 CPUs, about all that a task can use which runs on one at a time"},
	} {
		r := recorded(t, tt.plant)
		tt.change(r)
		if diff := cmp.Diff(tt.want, bottleneckOf(r).Evidence); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.why, diff)
		}
	}
}

func TestTwoLargeCausesAreBothNamed(t *testing.T) {
	r := recorded(t, "server-cpu/redis-one-thread")
	half, main := r.Rates.WindowNs/2, &r.Activity.Server.Threads[0]
	r.Activity.Server.RunNs, main.RunNs, main.RunQueueNs = half, half, 0
	r.Activity.Server.Waits = []runrecord.Wait{{Kind: waitfor.Disk, Call: "fsync", Ns: half, Looks: 100, Main: true, Threads: 1}}
	r.Reported = []runrecord.ReportedNode{{Ns: r.Rates.WindowNs, ExpiryNs: half}}
	want := []string{
		"the server's disk: its main thread waits in fsync for 50 % of the time", "try appendfsync everysec, or a faster disk",
		"also the server's CPU: it removes expired keys for 50 % of the time, by its own report; " +
			"try lazyfree-lazy-expire yes for large keys, or fewer keys that expire at once",
	}
	if diff := cmp.Diff(want, bottleneckOf(r).Lines()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTheCostOfALoginIsUnknownIfMostFail(t *testing.T) {
	for plant, want := range map[string]bool{"server-cpu/nats-bcrypt": true, "server-cpu/nats-bcrypt-flood": false} {
		if diff := cmp.Diff(want, optional.Finite(runrecord.ServerCPUPerConn.Value(recorded(t, plant)))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", plant, diff)
		}
	}
}

func TestOnlyAMeasurementRulesTheNetworkOut(t *testing.T) {
	r := recorded(t, "network-window/felix-far-cwnd")
	for i := range r.Conns {
		r.Conns[i].CwndMeanBytes = new(10 * optional.OrZero(r.Conns[i].CwndMeanBytes))
	}
	if b := bottleneckOf(r); b.Known() || slices.Contains(b.RuledOut, "the network") {
		t.Errorf("got %q", b.Lines())
	}
}

func TestABacklogHasTheCauseOfItsDrain(t *testing.T) {
	const plant = "redis-streams-sleep-drain"
	got := causes.Bottleneck(recorded(t, plant), sampled(t, plant)).String()
	if diff := cmp.Diff("the server's sleeping or locks: its main thread waits in nanosleep for 86 % of the time", got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// stallOfStreams lets our clients hold up so many of 800 subscribers, each with a stream of its own, for the whole run.
func stallOfStreams(hit int) func(*runrecord.Record) {
	return func(r *runrecord.Record) {
		r.Case.Fanout = 1
		r.Episodes = []runrecord.Episode{{
			DurationNs: r.Rates.WindowNs, Cause: runrecord.EpisodeBench, Evidence: runrecord.Evidence{Sign: runrecord.SignOwnDelay},
			Hit: &runrecord.EpisodeHit{Count: hit, Of: 800},
		}}
	}
}
