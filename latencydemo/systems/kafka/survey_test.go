package kafka

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"felix/latencydemo/driver"
)

// surveyOf returns a function that takes a look.
func surveyOf(t *testing.T, trial *driver.Trial, s *driver.Server) func() driver.Look {
	v, err := system{}.Survey(t.Context(), trial, s)
	must(t, err)
	t.Cleanup(v.Close)
	return func() driver.Look {
		look, err := v.Look(t.Context())
		must(t, err)
		return look
	}
}

// topicRoom is what matters of the room of a topic.
type topicRoom struct {
	FreeMB                      float64
	OnlyBench, Unknown, Assumed bool
	Overflowed                  int64
}

func wantRoom(t *testing.T, look driver.Look, want ...topicRoom) {
	t.Helper()
	var got []topicRoom
	for _, r := range look.Rooms {
		if r.WhenFull == driver.DropsOld {
			got = append(got, topicRoom{float64(r.Free) / 1e6, r.OnlyBench, r.Unknown != "", r.Unseen != "", r.Overflowed})
		}
		if last := len(got) - 1; r.Unknown != "" {
			got[last].FreeMB = 0
		}
	}
	const headersMB = 0.1
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, headersMB)); diff != "" {
		t.Errorf("rooms (-want +got)\n%s", diff)
	}
}

func TestRoomsOfTopics(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.testRoomsOfTopics(t)
}

const keepsFourMB = "retention.bytes=4000000 segment.bytes=1048576"

func (n *neighbour) testRoomsOfTopics(t *testing.T) {
	type written []struct {
		whose byte
		count int // of 10 kB
	}
	for _, tt := range []struct {
		topic, properties string
		before, then      written
		committed         int64
		end               driver.End
		alone             bool // the load has no subscribers
		want              []topicRoom
	}{
		{topic: "unlimited", properties: "retention.bytes=-1", before: written{{theirs, 1}}},
		{topic: "no-group", before: written{{theirs, 100}}, want: []topicRoom{{FreeMB: 3}}},
		{topic: "all-read", before: written{{theirs, 100}}, committed: 100, then: written{{ours, 150}}, want: []topicRoom{{FreeMB: 1.5}}},
		{topic: "only-ours", before: written{{ours, 100}}, then: written{{ours, 200}}, want: []topicRoom{{FreeMB: 1, OnlyBench: true}}},
		{topic: "theirs-among-ours", before: written{{ours, 150}, {theirs, 1}, {ours, 49}}, want: []topicRoom{{FreeMB: 2}}},
		{topic: "theirs-come-late", end: driver.FarEnd, then: written{{ours, 250}, {theirs, 1}, {ours, 49}}, want: []topicRoom{{FreeMB: 1}}},
		{topic: "theirs-come-unheard", alone: true, then: written{{ours, 250}, {theirs, 1}, {ours, 49}}, want: []topicRoom{{FreeMB: 1}}},
		{
			topic: "overfilled", properties: "segment.bytes=50000000", before: written{{theirs, 100}}, then: written{{theirs, 302}},
			want: []topicRoom{{Overflowed: 1}},
		},
	} {
		t.Run(tt.topic, func(t *testing.T) {
			write := func(all written) {
				for _, w := range all {
					n.write(t, tt.topic, w.whose, w.count, 10_000)
				}
			}
			n.addTopic(t, tt.topic, 1, keepsFourMB+" "+tt.properties)
			if write(tt.before); tt.committed > 0 {
				n.commit(t, "fast", tt.topic, tt.committed)
			}
			trial := trialOf(t, caseWith(t, ""))
			if trial.End = tt.end; tt.alone {
				trial.Case.NoSubscribers, trial.Case.Fanout = true, 0
			}
			look := surveyOf(t, trial, n.prepare(t, trial, tt.topic))
			look()
			write(tt.then)
			wantRoom(t, look(), tt.want...)
		})
	}
}

// A topic holds 1 MB, and then gets 1 MB more.
func TestOnlyWhatIsCountedIsRoom(t *testing.T) {
	t.Parallel()
	noSize := answers(kmsg.DescribeLogDirs, kerr.ClusterAuthorizationFailed, always)
	noReading := answers(kmsg.Fetch, kerr.TopicAuthorizationFailed, always)
	noLimit := answers(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, always)
	for name, tt := range map[string]struct {
		whose  byte
		faults []kfake.Fault
		want   []topicRoom
	}{
		"no size":        {theirs, []kfake.Fault{noSize}, []topicRoom{{FreeMB: 2}}},
		"no groups":      {theirs, []kfake.Fault{answers(kmsg.ListGroups, kerr.GroupAuthorizationFailed, always)}, []topicRoom{{FreeMB: 2}}},
		"no reading":     {ours, []kfake.Fault{noReading}, []topicRoom{{FreeMB: 2, Assumed: true}}},
		"neither":        {ours, []kfake.Fault{noSize, noReading}, []topicRoom{{Unknown: true, Assumed: true}}},
		"no limit":       {theirs, []kfake.Fault{noLimit}, []topicRoom{{Unknown: true}}},
		"no limit, ours": {ours, []kfake.Fault{noLimit}, []topicRoom{{Unknown: true, OnlyBench: true}}},
		"only writing":   {ours, []kfake.Fault{noLimit, noSize, noReading}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := startFake(t)
			n.addTopic(t, "orders", 1, keepsFourMB)
			n.write(t, "orders", tt.whose, 100, 10_000)
			trial := trialOf(t, caseWith(t, ""))
			s := n.prepare(t, trial, "orders")
			c.Fault(tt.faults...)
			look := surveyOf(t, trial, s)
			look()
			n.write(t, "orders", ours, 100, 10_000)
			wantRoom(t, look(), tt.want...)
		})
	}
}

// withDisks gives each broker a volume of which a tenth is free.
func withDisks(c *kfake.Cluster, sizes ...int64) {
	c.ControlKey(kmsg.DescribeLogDirs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		size := sizes[c.CurrentNode()]
		dir := kmsg.DescribeLogDirsResponseDir{Dir: "/data", TotalBytes: size, UsableBytes: size / 10}
		for _, asked := range r.(*kmsg.DescribeLogDirsRequest).Topics {
			topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: asked.Topic}
			for _, partition := range asked.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: partition})
			}
			dir.Topics = append(dir.Topics, topic)
		}
		response := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		response.Dirs = []kmsg.DescribeLogDirsResponseDir{dir, {Dir: "/full", TotalBytes: 1e9}}
		return response, nil, true
	})
}

func TestRoomsOfDisks(t *testing.T) {
	t.Parallel()
	type disk struct {
		Free   int64
		Copies float64
		Frees  bool
	}
	for _, tt := range []struct {
		settings string
		sizes    []int64
		want     []disk
	}{
		{"", []int64{1e9, 2e9, 1e12}, []disk{{1e8, 1, false}, {2e8, 1, false}, {1e11, 1, true}}},
		{"", []int64{1e9, 1e9, 1e9}, []disk{{1e8, 3, false}}},
		{"max_bytes=10MB", []int64{1e9, 1e9, 1e9}, []disk{{1e8, 3, true}}},
	} {
		c, n := startFake(t, kfake.NumBrokers(3))
		withDisks(c, tt.sizes...)
		trial := trialOf(t, caseWith(t, "replicas=3 "+tt.settings))
		trial.Case.Payload, trial.Case.Partitions = 10_000, 4
		look := surveyOf(t, trial, n.prepare(t, trial, ""))
		for range 2 { // the second look names fewer partitions
			var got []disk
			for _, r := range look().Rooms {
				got = append(got, disk{r.Free, math.Round(r.PerMessage / 10_000), r.Frees})
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%q on disks of %v (-want +got)\n%s", tt.settings, tt.sizes, diff)
			}
		}
	}
}

func TestDoubts(t *testing.T) {
	t.Parallel()
	const disk = "the load fills a disk of the server, because "
	noCluster := answers(kmsg.DescribeLogDirs, kerr.ClusterAuthorizationFailed, always)
	noReading := answers(kmsg.Fetch, kerr.TopicAuthorizationFailed, always)
	for _, tt := range []struct {
		logDirsVersion int16
		denials        []kfake.Fault
		want           []string
	}{
		{-1, nil, []string{disk + "it does not describe its log directories"}},
		{3, nil, []string{disk + "it does not tell its free space, as Kafka does since 3.3"}},
		{4, []kfake.Fault{noReading}, nil},
		{4, []kfake.Fault{noCluster, noReading}, []string{disk + "the user may not describe the cluster"}},
		{4, []kfake.Fault{answers(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, always)}, nil},
		{4, []kfake.Fault{answers(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, always)},
			[]string{"the load pushes out or replaces messages of others in a named topic, because the user may not describe its configuration"}},
	} {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.DescribeLogDirs.Int16(), tt.logDirsVersion)
		c, n := startFake(t, kfake.MaxVersions(versions))
		n.addTopic(t, "orders", 1, keepsFourMB)
		n.write(t, "orders", theirs, 10, 100)
		n.commit(t, "billing", "orders", 5)
		c.Fault(tt.denials...)
		trial := trialOf(t, caseWith(t, ""))
		got := surveyOf(t, trial, n.prepare(t, trial, "orders"))().Doubts
		if diff := cmp.Diff(tt.want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("doubts (-want +got)\n%s", diff)
		}
	}
}

// A mirror keeps the keys of a run, which replaced the customer 42 in a compacted far end.
func TestCompactedFarEnd(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.addTopic(t, "customers", 1, "cleanup.policy=compact")
	for key, whose := range map[string]byte{"alice": theirs, "42": theirs, "7": ours} {
		must(t, n.client(t).ProduceSync(t.Context(), &kgo.Record{Topic: "customers", Key: []byte(key), Value: []byte{whose}}).FirstErr())
	}
	for keys, refused := range map[int]bool{0: false, 10: false, 42: false, 43: true, 100: true, 1000: false} {
		trial := trialOf(t, caseWith(t, ""))
		trial.End, trial.NearKeys = driver.FarEnd, keys
		_, err := system{}.Inspect(t.Context(), trial, n.prepare(t, trial, "customers"))
		if refused != (err != nil) || refused && !strings.Contains(err.Error(), "such as 42") {
			t.Errorf("%d keys: error %v, want one: %t", keys, err, refused)
		}
	}
}

func TestDoubtsOfAgeAndName(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	for _, tt := range []struct {
		topic, properties, settings string
		want                        []string
	}{
		{"week", "retention.ms=604800000", "", nil},
		{"minute", "retention.ms=60000", "", []string{
			"messages of others expire in topic minute while their readers are busy with the load, because its retention.ms is 1m0s",
		}},
		{"named", "retention.ms=-1", "client_id=billing", nil}, // a quota costs no data
	} {
		n.addTopic(t, tt.topic, 1, "retention.bytes=-1 "+tt.properties)
		trial := trialOf(t, caseWith(t, tt.settings))
		if diff := cmp.Diff(tt.want, surveyOf(t, trial, n.prepare(t, trial, tt.topic))().Doubts, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.topic, diff)
		}
	}
}

func TestSharedClientIDIsAWarning(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.addTopic(t, "orders", 1, "retention.bytes=-1")
	trial := trialOf(t, caseWith(t, "client_id=billing"))
	trial.InUse = true
	facts, err := system{}.Inspect(t.Context(), trial, n.prepare(t, trial, "orders"))
	if want := "the load may use up the quota of other clients named billing"; err != nil || !slices.Contains(facts.Warnings, want) {
		t.Errorf("warnings %q, %v; want %q", facts.Warnings, err, want)
	}
}
