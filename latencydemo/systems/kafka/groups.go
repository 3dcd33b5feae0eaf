package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// groupPrefix is the same for all subscribers, which share a process. It keeps a run on a topic of the user's from joining
// the groups of another run.
var groupPrefix = sync.OnceValue(newPrefix)

func groupName(topic string, group int) string {
	return fmt.Sprintf("%s%s-%d", groupPrefix(), topic, group)
}

// groupOptions make c a member of its group. Heartbeats go on while deliveries are blocked, so a member keeps its partitions
// through any pause. It commits, every 5 s, only what it has delivered.
func (c *consumer) groupOptions(starts map[int32]kgo.Offset, heartbeat time.Duration) []kgo.Opt {
	onAssigned := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		c.fetching.Store(false)
		c.assigned.Store(int64(len(partitions[c.topic])))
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
	return []kgo.Opt{
		kgo.ConsumerGroup(c.group),
		kgo.ConsumeTopics(c.topic),
		kgo.Balancers(kgo.RangeBalancer()), // assigns all partitions in one round
		kgo.HeartbeatInterval(heartbeat),
		kgo.OnPartitionsAssigned(onAssigned),
		kgo.AdjustFetchOffsetsFn(startUncommitted),
	}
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
		if g.State != "Stable" || len(g.Members) != c.Members() || assigned != c.PartitionCount() {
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

// dissolveGroups makes the consumers leave, and deletes the groups with their offsets.
func (s *subscribers) dissolveGroups(ctx context.Context) {
	names := s.groups()
	if len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the server may be gone
	defer cancel()
	var leaving sync.WaitGroup
	for _, c := range s.consumers {
		leaving.Go(func() { _ = c.client.LeaveGroupContext(ctx) }) // a member that stays is dropped after its session
	}
	leaving.Wait()
	// A failure does no harm: the server deletes an empty group by itself, once its offsets have expired.
	_, _ = s.cluster.admin.DeleteGroups(ctx, names...)
}
