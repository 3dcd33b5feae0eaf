package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
)

// newcomer is a group that has a member, and has yet to commit.
type newcomer string

const (
	streamsApp       newcomer = "streams"
	awaitsAssignment newcomer = "CompletingRebalance"
	awaitsMembers    newcomer = "PreparingRebalance"
)

// arrive adds a group, which stays as it is until the test ends.
func (n *neighbour) arrive(t *testing.T, kind newcomer, group, topic string) {
	if kind == streamsApp {
		n.joinStreams(t, group, topic)
		return
	}
	join := n.joinByHand(t, group, "consumer", (&kmsg.ConsumerMemberMetadata{Topics: []string{topic}}).AppendTo(nil))
	must(t, join())
	if kind == awaitsMembers {
		go join() //nolint:errcheck // waits for the first member, which never joins again
	}
	eventually(t, "the group rebalances", func(ctx context.Context) bool {
		described, err := n.admin.DescribeGroups(ctx, group)
		return err == nil && described[group].State == string(kind)
	})
}

// joinByHand returns a function that adds a member to a classic group. That never asks for its assignment.
func (n *neighbour) joinByHand(t *testing.T, group, protocolType string, metadata []byte) func() error {
	client, janitor := n.client(t), n.client(t) // a join that waits blocks its connection
	t.Cleanup(func() { n.deleteGroup(t, group, func(ctx context.Context) { expelMembers(ctx, janitor, group) }) })
	return func() error {
		const patience = 5 * time.Minute
		request := kmsg.NewPtrJoinGroupRequest()
		request.Group, request.ProtocolType = group, protocolType
		request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = int32(patience.Milliseconds()), int32(patience.Milliseconds())
		request.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}}
		for {
			answer, err := request.RequestWith(t.Context(), client)
			if err != nil {
				return err
			}
			if request.MemberID = answer.MemberID; answer.ErrorCode != kerr.MemberIDRequired.Code {
				return kerr.ErrorForCode(answer.ErrorCode)
			}
		}
	}
}

// deleteGroup calls leave until the group can be deleted.
func (n *neighbour) deleteGroup(t *testing.T, group string, leave func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	must(t, await(ctx, func() (bool, error) {
		leave(ctx)
		answers, err := n.admin.DeleteGroups(ctx, group)
		return answers[group].Err == nil || errors.Is(answers[group].Err, kerr.GroupIDNotFound), err
	}))
}

// joinStreams does what Kafka Streams does with group.protocol=streams, on a server of one node.
func (n *neighbour) joinStreams(t *testing.T, group, topic string) {
	client := n.client(t)
	coordinator := client.SeedBrokers()[0]
	request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	request.Group, request.MemberID, request.ProcessID, request.RebalanceTimeoutMillis = group, "member", new("process"), 300_000
	request.ActiveTasks, request.StandbyTasks, request.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	request.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{topic}}},
	}
	eventually(t, "the member has joined", func(ctx context.Context) bool {
		n.admin.FindGroupCoordinators(ctx, group) // which creates the topic of the offsets
		answer, err := request.RequestWith(ctx, coordinator)
		must(t, err)
		if err := kerr.ErrorForCode(answer.ErrorCode); !kerr.IsRetriable(err) {
			must(t, err)
		}
		return answer.ErrorCode == 0
	})
	t.Cleanup(func() {
		const leaving = -1
		leave := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		leave.Group, leave.MemberID, leave.MemberEpoch = group, request.MemberID, leaving
		n.deleteGroup(t, group, func(ctx context.Context) { _, _ = leave.RequestWith(ctx, coordinator) }) // the deletion tells whether it worked
	})
}

// caughtUpTopic adds a topic with messages that the group billing has read. It returns a function that tells why they count as unread.
func (n *neighbour) caughtUpTopic(t *testing.T, topic string) (whyUnread func() string) {
	n.addTopic(t, topic, 1, keepsFourMB)
	n.write(t, topic, theirs, 100, 10_000)
	n.commit(t, "billing-"+topic, topic, 100)
	trial := trialOf(t, caseWith(t, ""))
	look := surveyOf(t, trial, n.prepare(t, trial, topic))
	return func() string {
		for _, r := range look().Rooms {
			if r.WhenFull != driver.DropsUnread {
				continue
			}
			if allRead := r.Free == r.Size; allRead != (r.Unseen == "") {
				t.Errorf("%+v: want a reason if and only if there are unread messages", r)
			}
			return r.Unseen
		}
		return "there is no room of unread messages"
	}
}

// A load destroyed what a group of Kafka Streams, or one that was rebalancing, had yet to read.
func (n *neighbour) testGroupsOnTheList(t *testing.T) {
	n.addTopic(t, "elsewhere", 1, "")
	for topic, tt := range map[string]struct {
		arrive func(t *testing.T, group, topic string)
		want   string
	}{
		"streams":           {n.joinStreams, "the group of-streams has not committed how far it has read"},
		"streams-elsewhere": {func(t *testing.T, group, _ string) { n.joinStreams(t, group, "elsewhere") }, ""},
		"streams-caught-up": {func(t *testing.T, group, topic string) {
			n.joinStreams(t, group, topic)
			n.commitAsStreams(t, group, topic, 100)
		}, ""},
		"completing": {
			func(t *testing.T, group, topic string) { n.arrive(t, awaitsAssignment, group, topic) },
			"the group of-completing has the state CompletingRebalance, which the bench does not know to be safe",
		},
		"preparing": {
			func(t *testing.T, group, topic string) { n.arrive(t, awaitsMembers, group, topic) },
			"the group of-preparing has the state PreparingRebalance, which the bench does not know to be safe",
		},
		"connect": {func(t *testing.T, group, _ string) { must(t, n.joinByHand(t, group, "connect", nil)()) }, ""},
	} {
		t.Run(topic, func(t *testing.T) {
			whyUnread := n.caughtUpTopic(t, topic)
			before := whyUnread()
			tt.arrive(t, "of-"+topic, topic)
			if diff := cmp.Diff([]string{"", tt.want}, []string{before, whyUnread()}); diff != "" {
				t.Errorf("why messages are unread before and after (-want +got)\n%s", diff)
			}
		})
	}
}

// commitAsStreams commits for the member of joinStreams.
func (n *neighbour) commitAsStreams(t *testing.T, group, topic string, offset int64) {
	client := n.client(t)
	describe := kmsg.NewPtrStreamsGroupDescribeRequest()
	describe.Groups = []string{group}
	described, err := describe.RequestWith(t.Context(), client.SeedBrokers()[0])
	must(t, err)
	topics, err := n.admin.ListTopics(t.Context(), topic)
	must(t, err)
	member, request := described.Groups[0].Members[0], kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.MemberID, request.Generation = group, member.MemberID, member.MemberEpoch
	request.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	answer, err := request.RequestWith(t.Context(), client)
	must(t, err)
	must(t, kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode))
}

// The fake server tells of one more group than it has.
func TestGroupsOffTheList(t *testing.T) {
	t.Parallel()
	const untold = "the members of the group odd do not tell which topics they read"
	type listed = kmsg.ListGroupsResponseGroup
	for name, tt := range map[string]struct {
		group listed
		want  string
	}{
		"type":     {listed{GroupType: "Queue", GroupState: "Empty"}, "the group odd has the type Queue, which the bench does not know to be safe"},
		"state":    {listed{GroupType: "Consumer", GroupState: "Paused"}, "the group odd has the state Paused, which the bench does not know to be safe"},
		"vanished": {listed{GroupType: "Consumer", GroupState: "Stable"}, untold},
		"dead":     {listed{GroupType: "Classic", GroupState: "Dead"}, ""},
		"registry": {listed{GroupType: "Classic", GroupState: "Stable", ProtocolType: "sr"}, ""},
	} {
		c, n := startFake(t)
		whyUnread := n.caughtUpTopic(t, "orders")
		tt.group.Group = "odd"
		c.ControlKey(kmsg.ListGroups.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			response := r.ResponseKind().(*kmsg.ListGroupsResponse)
			response.Groups = []listed{{Group: "billing-orders", GroupType: "Classic", GroupState: "Empty"}, tt.group}
			return response, nil, true
		})
		if diff := cmp.Diff([]string{tt.want, ""}, []string{whyUnread(), whyUnread()}); diff != "" {
			t.Errorf("%s: why messages are unread with the group and after it (-want +got)\n%s", name, diff)
		}
	}
}

// Among many groups, the survey pauses before it asks for all offsets again. A group that came in that pause went unseen.
func TestNewGroupCountsAtOnceAmongMany(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.addTopic(t, "orders", 1, keepsFourMB)
	n.write(t, "orders", theirs, 100, 10_000)
	for i := range manyGroups + 1 {
		n.commit(t, fmt.Sprint("billing-", i), "orders", 100)
	}
	trial := trialOf(t, caseWith(t, ""))
	v, err := system{}.Survey(t.Context(), trial, n.prepare(t, trial, "orders"))
	must(t, err)
	t.Cleanup(v.Close)
	hasUnread := func() bool {
		look, err := v.Look(t.Context())
		must(t, err)
		return slices.ContainsFunc(look.Rooms, func(r driver.Room) bool { return r.WhenFull == driver.DropsUnread && r.Free < r.Size })
	}
	before := hasUnread()
	v.(*survey).readersUntil = time.Now().Add(time.Hour) // the pause outlasts the test
	n.commit(t, "late", "orders", 1)
	if diff := cmp.Diff([]bool{false, true, true}, []bool{before, hasUnread(), hasUnread()}); diff != "" {
		t.Errorf("unread messages before the group, and in two looks after it (-want +got)\n%s", diff)
	}
}

func TestShareGroupProvesNoPosition(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	whyUnread := n.caughtUpTopic(t, "orders")
	n.client(t, kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
	eventually(t, "the share group counts", func(context.Context) bool {
		return whyUnread() == "the share group workers does not tell which messages it has given up on"
	})
}

func TestMembersWithoutTopicsAreUntold(t *testing.T) {
	type member = kadm.ConsumerGroupMember
	consumers := func(all ...member) members { return consumerMembers(kadm.DescribedConsumerGroup{Members: all}) }
	byName, waiting := member{SubscribedTopics: []string{"a"}}, member{SubscribedTopicRegex: new("a.*")}
	assigned := member{SubscribedTopicRegex: waiting.SubscribedTopicRegex, TargetAssignment: kadm.TopicsSet{"a": {0: {}}}}
	for name, tt := range map[string]struct {
		members members
		want    bool
	}{
		"names":                      {consumers(byName), false},
		"a pattern with partitions":  {consumers(assigned, waiting), false},
		"a pattern without any":      {consumers(byName, waiting), true},
		"no subscription":            {consumers(byName, member{}), true},
		"another protocol":           {classicMembers(kadm.DescribedGroup{Members: make([]kadm.DescribedGroupMember, 1)}), true},
		"a share of nothing":         {shareMembers(kadm.DescribedShareGroup{Members: make([]kadm.ShareGroupMember, 1)}), true},
		"streams without a topology": {streamsMembers(kmsg.StreamsGroupDescribeResponseGroup{Members: make([]kmsg.StreamsGroupDescribeResponseGroupMember, 1)}), true},
		"streams without members":    {streamsMembers(kmsg.StreamsGroupDescribeResponseGroup{}), false},
	} {
		if diff := cmp.Diff(tt.want, tt.members.untold); diff != "" {
			t.Errorf("%s (-want +got)\n%s", name, diff)
		}
	}
}

// Each type of group but the classic one has a heartbeat of its own.
func TestEveryGroupTypeOfTheLibraryIsOnTheList(t *testing.T) {
	want := map[groupType]bool{classicGroup: true}
	for key := range int16(kmsg.MaxKey + 1) {
		if kind, found := strings.CutSuffix(kmsg.NameForKey(key), "GroupHeartbeat"); found {
			want[groupType(strings.ToLower(kind))] = true
		}
	}
	got := map[groupType]bool{}
	for kind := range listedStates {
		got[kind] = true
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-library +list)\n%s", diff)
	}
}
