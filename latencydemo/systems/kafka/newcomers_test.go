package kafka

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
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
