package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// groupName keeps a run on a topic of the user's from joining the groups of another run. It begins with the topic, so that
// one prefixed ACL covers both.
func groupName(s *driver.Server, topic string, group int) string {
	return fmt.Sprintf("%s-%s%d", topic, clients.TrialPrefix(s), group)
}

// groupOptions make c a member of its group. Heartbeats go on while deliveries are blocked, so a member keeps its partitions
// through any pause. It commits only what it has delivered.
func (c *consumer) groupOptions(starts map[int32]kgo.Offset, config consumerConfig) []kgo.Opt {
	cooperates := config.assignor == assignCooperative // a member then keeps partitions, and is told only of changes
	onAssigned := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		added := int64(len(partitions[c.topic]))
		if !cooperates {
			c.assigned.Store(0)
		}
		if added > 0 {
			c.fetching.Store(false)
		}
		c.assigned.Add(added)
		c.joins.Add(1)
	}
	startUncommitted := func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		for partition, offset := range offsets[c.topic] {
			if start, known := starts[partition]; known && offset.EpochOffset().Offset < 0 {
				offsets[c.topic][partition] = start
			}
		}
		return offsets, nil
	}
	options := append(config.memberOptions(),
		kgo.ConsumerGroup(c.group), kgo.ConsumeTopics(c.topic), kgo.OnPartitionsAssigned(onAssigned), kgo.AdjustFetchOffsetsFn(startUncommitted))
	if !cooperates {
		return options
	}
	onLost := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		c.assigned.Add(-int64(len(partitions[c.topic])))
	}
	onRevoked := func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
		onLost(ctx, client, partitions)
		client.CommitOffsetsSync(ctx, client.UncommittedOffsets(), nil) // in place of the library's own commit
	}
	return append(options, kgo.OnPartitionsRevoked(onRevoked), kgo.OnPartitionsLost(onLost))
}

// heartbeatInterval is short for few consumers, because a member learns of a rebalance from a heartbeat. The heartbeats of many
// are a load of their own, which must not exceed that of Java's consumers.
func heartbeatInterval(consumers int) time.Duration {
	if consumers <= 100 {
		return time.Second
	}
	return 3 * time.Second // heartbeat.interval.ms
}

// groups returns the names of the groups that the consumers have joined.
func (s *subscribers) groups() []string {
	var names []string
	for _, c := range s.consumers {
		if c.group != "" {
			names = append(names, c.group)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// partitionsOfGroup returns how many partitions the topic of one of the trial's groups has.
func (s *subscribers) partitionsOfGroup(name string) int {
	member := slices.IndexFunc(s.consumers, func(c *consumer) bool { return c.group == name })
	return len(s.starts[s.consumers[member].topic])
}

// unstableGroup describes a group that lacks members or is rebalancing. It returns "" if there is none.
func (s *subscribers) unstableGroup(ctx context.Context) (string, error) {
	names := s.groups()
	if len(names) == 0 {
		return "", nil
	}
	groups, err := s.cluster.admin.DescribeGroups(ctx, names...)
	if err = cmp.Or(err, groups.Error()); isDenied(err) {
		return "", fmt.Errorf("groups %s*: %w", ownPrefix, err)
	}
	for _, name := range names {
		g, c := groups[name], &s.trial.Case
		assigned := 0
		g.AssignedPartitions().Each(func(string, int32) { assigned++ })
		if g.State != "Stable" || len(g.Members) != c.Members() || assigned != s.partitionsOfGroup(name) {
			return fmt.Sprintf("group %s, which has %d of %d members, to be stable", name, len(g.Members), c.Members()), nil
		}
	}
	for _, c := range s.consumers { // the coordinator knows of a new generation before its members do
		if c.group == "" {
			continue
		}
		id, _ := c.client.GroupMetadata()
		if int(c.assigned.Load()) != partitionsOf(groups[c.group], id) {
			return "a member of group " + c.group + " to take its partitions", nil
		}
	}
	return "", nil
}

// partitionsOf returns how many partitions the group has assigned to a member.
func partitionsOf(g kadm.DescribedGroup, memberID string) int {
	n := 0
	for _, member := range g.Members {
		if assignment, ok := member.Assigned.AsConsumer(); ok && member.MemberID == memberID {
			for _, topic := range assignment.Topics {
				n += len(topic.Partitions)
			}
		}
	}
	return n
}

// leaveGroups takes the consumers out of their groups. deleteGroups expels a member that stays.
func (s *subscribers) leaveGroups(ctx context.Context) {
	const leaveTimeout = 3 * time.Second // the server may be gone
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	var leaving sync.WaitGroup
	for _, c := range s.consumers {
		if c.group != "" {
			leaving.Go(func() { _ = c.client.LeaveGroupContext(ctx) })
		}
	}
	leaving.Wait()
}

// listGroups notes every group that the trial will form on the topics.
func listGroups(t *driver.Trial, s *driver.Server, topics []string) {
	if t.Case.Members() <= 1 {
		return
	}
	for _, topic := range topics {
		for group := range t.Case.Fanout {
			s.Own().Add(driver.Object{Kind: kindGroup, Name: groupName(s, topic, group)})
		}
	}
}

// deleteGroups empties and deletes those of the listed groups that exist.
func (c *cluster) deleteGroups(ctx context.Context, own *driver.Objects) error {
	objects, names := byName(own, kindGroup)
	if len(names) == 0 {
		return nil
	}
	client, err := c.newClient()
	if err != nil {
		return err
	}
	defer client.Close()
	var cause error
	err = await(ctx, func() (bool, error) {
		answers, err := kadm.NewClient(client).DeleteGroups(ctx, names...)
		names = slices.DeleteFunc(names, func(name string) bool {
			answer, answered := answers[name]
			if errors.Is(answer.Err, kerr.NonEmptyGroup) {
				expelMembers(ctx, client, name)
			}
			gone := answered && (answer.Err == nil || errors.Is(answer.Err, kerr.GroupIDNotFound))
			if gone {
				own.Drop(objects[name])
			} else {
				cause = cmp.Or(answer.Err, err)
			}
			return gone
		})
		return len(names) == 0 || isDenied(cause), nil
	})
	if len(names) > 0 {
		return cmp.Or(cause, err)
	}
	return nil
}

// expelMembers empties a group. After a fault, it may list members under IDs that their clients have given up.
func expelMembers(ctx context.Context, client *kgo.Client, group string) {
	described, _ := kadm.NewClient(client).DescribeGroups(ctx, group) // after any error here, the group is still not empty
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = group
	for _, member := range described[group].Members {
		request.Members = append(request.Members, kmsg.LeaveGroupRequestMember{MemberID: member.MemberID})
	}
	_, _ = request.RequestWith(ctx, client)
}
