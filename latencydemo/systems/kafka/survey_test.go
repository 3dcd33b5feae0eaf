package kafka

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kadm"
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

// topicRoom is what matters of a room of a topic.
type topicRoom struct {
	FreeMB     float64
	Frees      bool
	Overflowed int64
}

type topicRooms map[driver.Overflow]topicRoom

func wantRooms(t *testing.T, look driver.Look, want topicRooms) {
	t.Helper()
	got := topicRooms{}
	for _, r := range look.Rooms {
		if r.WhenFull != driver.RefusesWrites {
			got[r.WhenFull] = topicRoom{float64(r.Free) / 1e6, r.Frees, r.Overflowed}
		}
	}
	const headersMB = 0.1
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, headersMB)); diff != "" || len(look.Doubts) > 0 {
		t.Errorf("doubts %q; rooms (-want +got)\n%s", look.Doubts, diff)
	}
}

func TestRoomsOfTopics(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.testRoomsOfTopics(t)
	n.testUnevenMessages(t)
	n.testAudit(t)
}

const keepsFourMB = "retention.bytes=4000000 segment.bytes=1048576"

func (n *neighbour) testRoomsOfTopics(t *testing.T) {
	const read, unread = driver.DropsRead, driver.DropsUnread
	const noGroup, atLarge, atEnd = -1, 1000, 1100
	type written struct {
		whose byte
		count int // of 10 kB
	}
	for _, tt := range []struct {
		topic, properties string
		committed         int64
		member            bool
		then              []written
		cutAt             int64
		thenCommitted     int64
		want              topicRooms
	}{
		{topic: "unlimited", properties: "retention.bytes=-1", want: topicRooms{}},
		{topic: "no-group", committed: noGroup, want: topicRooms{read: {FreeMB: 2}}},
		{topic: "all-unread", want: topicRooms{unread: {FreeMB: 2}}},
		{topic: "large-unread", committed: atLarge, want: topicRooms{read: {FreeMB: 2}, unread: {FreeMB: 3}}},
		{topic: "being-read", member: true, want: topicRooms{unread: {FreeMB: 2, Frees: true}}},
		{topic: "one-segment", properties: "segment.bytes=50000000 max.message.bytes=1000000 segment.ms=604800000", want: topicRooms{unread: {FreeMB: 2}}},
		{topic: "beyond-the-end", committed: 2 * atEnd, want: topicRooms{unread: {FreeMB: 2}}},
		{topic: "loaded", committed: atLarge, then: []written{{ours, 150}}, want: topicRooms{read: {FreeMB: 0.5}, unread: {FreeMB: 1.5}}},
		{
			topic: "only-ours-unread", committed: atEnd, then: []written{{ours, 150}},
			want: topicRooms{read: {FreeMB: 0.5}, unread: {FreeMB: 4, Frees: true}},
		},
		{
			topic: "theirs-among-ours", committed: atEnd, then: []written{{ours, 100}, {theirs, 1}, {ours, 49}},
			want: topicRooms{read: {FreeMB: 0.5}, unread: {FreeMB: 2.5}}, // the growth between two looks counts as a whole
		},
		{
			topic: "overflowed", committed: 30, then: []written{{ours, 240}}, cutAt: 100,
			want: topicRooms{read: {Overflowed: 30}, unread: {Overflowed: 70}},
		},
		{
			topic: "overflowed-and-reset", committed: 30, then: []written{{ours, 240}}, cutAt: 100, thenCommitted: 100,
			want: topicRooms{read: {Overflowed: 30}, unread: {Overflowed: 70}},
		},
		{topic: "purged-by-others", cutAt: 10, want: topicRooms{unread: {FreeMB: 2}}},
	} {
		t.Run(tt.topic, func(t *testing.T) {
			n.addTopic(t, tt.topic, 1, keepsFourMB+" "+tt.properties)
			n.write(t, tt.topic, theirs, atLarge, 1000)
			n.write(t, tt.topic, theirs, atEnd-atLarge, 10_000)
			n.commit(t, groupName(&driver.Server{TrialID: "killed"}, tt.topic, 0), tt.topic, 0)
			if tt.committed != noGroup {
				n.commit(t, "slow-"+tt.topic, tt.topic, tt.committed)
				n.commit(t, "fast", tt.topic, atEnd)
			}
			if tt.member {
				n.join(t, "slow-"+tt.topic, tt.topic)
			}
			trial := trialOf(t, caseWith(t, ""))
			trial.Case.Payload = 10_000
			look := surveyOf(t, trial, n.prepare(t, trial, tt.topic))
			look()
			for _, w := range tt.then {
				n.write(t, tt.topic, w.whose, w.count, trial.Case.Payload)
			}
			if tt.cutAt > 0 {
				answers, err := n.admin.DeleteRecords(t.Context(), kadm.Offsets{tt.topic: {0: {Topic: tt.topic, At: tt.cutAt}}})
				must(t, errors.Join(err, answers.Error()))
			}
			if tt.thenCommitted > 0 {
				n.commit(t, "slow-"+tt.topic, tt.topic, tt.thenCommitted)
			}
			wantRooms(t, look(), tt.want)
		})
	}
}

// A few large messages hold most of the bytes, and a reader has yet to come to them.
func (n *neighbour) testUnevenMessages(t *testing.T) {
	const small, large = 20_000, 200 // messages of 10 B and of 10 kB
	for _, tt := range []struct {
		topic         string
		smallBefore   int
		first, second int64 // what the group has committed at two looks
	}{
		{"large-first", 10, 10, 10},
		{"large-hidden", 10_300, 10, 10},
		{"large-last", small, 10, 10},
		{"large-hidden-approached", 10_300, 0, 10_000},
		{"large-last-approached", small, 0, small - 2000},
	} {
		t.Run(tt.topic, func(t *testing.T) {
			n.addTopic(t, tt.topic, 1, keepsFourMB)
			n.write(t, tt.topic, theirs, tt.smallBefore, 10)
			n.write(t, tt.topic, theirs, large, 10_000)
			n.write(t, tt.topic, theirs, small-tt.smallBefore, 10)
			n.commit(t, "slow-"+tt.topic, tt.topic, tt.first)
			trial := trialOf(t, caseWith(t, ""))
			look := surveyOf(t, trial, n.prepare(t, trial, tt.topic))
			look()
			n.commit(t, "slow-"+tt.topic, tt.topic, tt.second)
			rooms := look().Rooms
			i := slices.IndexFunc(rooms, func(r driver.Room) bool { return r.WhenFull == driver.DropsUnread })
			const besideAll, besideLarge = 1e6, 2e6 // the first allows for the headers of small batches
			if i < 0 || rooms[i].Free < besideAll || rooms[i].Free > besideLarge {
				t.Errorf("want %v to %v bytes free in %+v", besideAll, besideLarge, rooms)
			}
		})
	}
}

// Others fill a topic during the run, and the server has not applied its limit yet.
func (n *neighbour) testAudit(t *testing.T) {
	const old = 100
	for _, tt := range []struct {
		topic     string
		committed int64
		whose     byte
		added     int // of 10 kB
		want      bool
	}{
		{"below-the-limit", 0, theirs, 290, false},
		{"unread-beyond-it", 0, ours, 302, true},
		{"read-beyond-it", old, theirs, 390, false},
		{"ours-beyond-it", old, ours, 410, false},
		{"new-beyond-it", old, theirs, 410, true},
	} {
		t.Run(tt.topic, func(t *testing.T) {
			n.addTopic(t, tt.topic, 1, "retention.bytes=4000000 segment.bytes=50000000")
			n.write(t, tt.topic, theirs, old, 10_000)
			n.commit(t, "slow-"+tt.topic, tt.topic, tt.committed)
			trial := trialOf(t, caseWith(t, ""))
			look := surveyOf(t, trial, n.prepare(t, trial, tt.topic))
			look()
			n.write(t, tt.topic, tt.whose, tt.added, 10_000)
			threat, err := look().Audits[0](t.Context())
			must(t, err)
			if diff := cmp.Diff(tt.want, strings.Contains(threat, "next check can delete unread messages")); diff != "" {
				t.Errorf("%q (-want +got)\n%s", threat, diff)
			}
		})
	}
}

// A topic holds 1 MB that a group has read and 1 MB that it has not, and then gets 1 MB more.
func TestOnlyWhatIsCountedIsRoom(t *testing.T) {
	t.Parallel()
	noSize := answers(kmsg.DescribeLogDirs, kerr.ClusterAuthorizationFailed, always)
	noReading := answers(kmsg.Fetch, kerr.TopicAuthorizationFailed, always)
	for name, tt := range map[string]struct {
		faults []kfake.Fault
		wantMB []float64
	}{
		"all is told": {nil, []float64{3, 2}},
		"no size":     {[]kfake.Fault{noSize}, []float64{3, 2}},
		"no reading":  {[]kfake.Fault{noReading}, []float64{2, 1}},
		"neither":     {[]kfake.Fault{noSize, noReading}, []float64{0, 0}},
		"no groups":   {[]kfake.Fault{answers(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, always)}, []float64{2, 1}},
		"no offsets":  {[]kfake.Fault{answers(kmsg.ListOffsets, kerr.TopicAuthorizationFailed, always)}, []float64{0, 0}},
	} {
		c, n := startFake(t)
		n.addTopic(t, "orders", 1, keepsFourMB)
		n.write(t, "orders", theirs, 1000, 1000)
		n.write(t, "orders", theirs, 100, 10_000)
		n.commit(t, "billing", "orders", 1000)
		trial := trialOf(t, caseWith(t, ""))
		look := surveyOf(t, trial, n.prepare(t, trial, "orders"))
		c.Fault(tt.faults...)
		var got []float64
		for range tt.wantMB {
			for _, r := range look().Rooms {
				if r.WhenFull == driver.DropsUnread {
					got = append(got, float64(r.Free)/1e6)
				}
			}
			n.write(t, "orders", ours, 100, 10_000)
		}
		if diff := cmp.Diff(tt.wantMB, got, cmpopts.EquateApprox(0, 0.1)); diff != "" {
			t.Errorf("%s: MB free (-want +got)\n%s", name, diff)
		}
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
	const disk, topic = "the load fills a disk of the server, because ", "the load pushes unread messages out of topic orders, because "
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
		{4, []kfake.Fault{answers(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, always)}, []string{topic + "the user may not describe all groups"}},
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
		{"named", "retention.ms=-1", "client_id=billing", []string{
			"the load uses up the quota of other clients named billing, because Kafka does not list its clients",
		}},
	} {
		n.addTopic(t, tt.topic, 1, "retention.bytes=-1 "+tt.properties)
		trial := trialOf(t, caseWith(t, tt.settings))
		if diff := cmp.Diff(tt.want, surveyOf(t, trial, n.prepare(t, trial, tt.topic))().Doubts, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.topic, diff)
		}
	}
}
