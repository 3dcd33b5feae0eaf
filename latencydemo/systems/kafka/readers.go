package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// readers holds the groups of other programs. Kafka knows nothing of a consumer without a group.
type readers struct {
	byTopic map[string]map[string]*reader // by topic and group
	hidden  string                        // why there may be more groups, or ""
}

// reader is what a group does with one topic.
type reader struct {
	committed map[int32]int64 // by partition
	active    bool            // a member has subscribed
}

// groupsOf returns the names of the groups that read a topic, in order.
func (r *readers) groupsOf(topic string) []string { return slices.Sorted(maps.Keys(r.byTopic[topic])) }

func (r *readers) note(topic, group string) *reader {
	if r.byTopic[topic] == nil {
		r.byTopic[topic] = map[string]*reader{}
	}
	if r.byTopic[topic][group] == nil {
		r.byTopic[topic][group] = &reader{committed: map[int32]int64{}}
	}
	return r.byTopic[topic][group]
}

func (r *readers) noteCommit(topic, group string, partition int32, offset int64, err error) {
	if r.noteError(err); err == nil && offset >= 0 {
		r.note(topic, group).committed[partition] = offset
	}
}

func (r *readers) noteError(err error) {
	switch {
	case isDenied(err):
		r.hidden = "the user may not describe all groups"
	case err != nil && r.hidden == "" && !errors.Is(err, kerr.GroupIDNotFound):
		r.hidden = "the server has not told of all groups"
	}
}

// isGroupOfBench reports whether a name comes from groupName, in this run or another.
func isGroupOfBench(group string) bool { return strings.Contains(group, "-"+ownPrefix) }

// findReaders asks for the offsets and the members of all groups but those to ignore. No request finds the groups of one topic.
func (c *cluster) findReaders(ctx context.Context, ignore func(group string) bool) *readers {
	r := &readers{byTopic: map[string]map[string]*reader{}}
	if mayList, told := c.mayDescribeCluster(ctx).Get(); !told || !mayList {
		r.noteError(c.checkGroupsVisible(ctx))
	}
	listed, err := c.admin.ListGroups(ctx)
	r.noteError(err)
	const classic, consumer, share, streams = "classic", "consumer", "share", "streams"
	var committing []string
	toDescribe := map[string][]string{}
	for name, group := range listed {
		if ignore(name) {
			continue
		}
		kind := cmp.Or(strings.ToLower(group.GroupType), classic) // which is all that a server has that tells no type
		if kind != share {
			committing = append(committing, name)
		}
		if group.State != "Empty" || kind == share || kind == streams { // these two remember their topics
			toDescribe[kind] = append(toDescribe[kind], name)
		}
	}
	for name, group := range c.admin.FetchManyOffsets(ctx, committing...) {
		r.noteError(group.Err)
		group.Fetched.Each(func(o kadm.OffsetResponse) { r.noteCommit(o.Topic, name, o.Partition, o.At, o.Err) })
	}
	for name, group := range describeEach(ctx, r, c.admin.DescribeShareGroupOffsets, toDescribe[share]) {
		r.noteError(group.Err)
		group.Offsets.Each(func(o kadm.ShareOffset) { r.noteCommit(o.Topic, name, o.Partition, o.StartOffset, o.Err) })
	}
	for name, g := range describeEach(ctx, r, c.admin.DescribeGroups, toDescribe[classic]) {
		r.noteMembers(name, len(g.Members), g.JoinTopics(), g.Err)
	}
	for name, g := range describeEach(ctx, r, c.admin.DescribeConsumerGroups, toDescribe[consumer]) {
		r.noteMembers(name, len(g.Members), append(g.SubscribedTopics(), g.TargetPartitions().Topics()...), g.Err)
	}
	for name, g := range describeEach(ctx, r, c.admin.DescribeShareGroups, toDescribe[share]) {
		r.noteMembers(name, len(g.Members), g.SubscribedTopics(), g.Err)
	}
	for name, g := range c.describeStreamsGroups(ctx, r, listed, toDescribe[streams]) {
		r.noteError(kerr.ErrorForCode(g.ErrorCode))
		for _, part := range optional.OrZero(g.Topology).Subtopologies {
			r.noteMembers(name, len(g.Members), part.SourceTopics, nil)
		}
	}
	return r
}

// noteMembers takes the description of a group, or the error that has come in its place.
func (r *readers) noteMembers(group string, members int, topics []string, err error) {
	r.noteError(err)
	for _, topic := range topics {
		r.note(topic, group).active = members > 0
	}
}

// describeStreamsGroups asks the coordinators, which the library does not find for this request.
func (c *cluster) describeStreamsGroups(
	ctx context.Context, r *readers, listed kadm.ListedGroups, names []string,
) map[string]kmsg.StreamsGroupDescribeResponseGroup {
	byCoordinator := map[int32][]string{}
	for _, name := range names {
		byCoordinator[listed[name].Coordinator] = append(byCoordinator[listed[name].Coordinator], name)
	}
	described := map[string]kmsg.StreamsGroupDescribeResponseGroup{}
	for coordinator, groups := range byCoordinator {
		request := kmsg.NewPtrStreamsGroupDescribeRequest()
		request.Groups = groups
		answer, err := request.RequestWith(ctx, c.client.Broker(int(coordinator)))
		if r.noteError(err); err != nil {
			continue
		}
		for _, group := range answer.Groups {
			described[group.Group] = group
		}
	}
	return described
}

// describeEach makes no request without groups, because the library would then describe all.
func describeEach[T any](ctx context.Context, r *readers, describe func(context.Context, ...string) (T, error), groups []string) (described T) {
	if len(groups) > 0 {
		var err error
		described, err = describe(ctx, groups...)
		r.noteError(err)
	}
	return described
}

// mayDescribeCluster asks for the right without which Kafka leaves groups out of its list, and says nothing of that.
func (c *cluster) mayDescribeCluster(ctx context.Context) driver.Told[bool] {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	described, err := request.RequestWith(ctx, c.client)
	if err != nil || described.ClusterAuthorizedOperations == math.MinInt32 {
		return driver.Unknown[bool]("the server does not tell the user's rights")
	}
	return driver.Known(slices.Contains(kadm.DecodeACLOperations(described.ClusterAuthorizedOperations), kadm.OpDescribe))
}

// checkGroupsVisible returns an error unless the user may describe a group of any name.
func (c *cluster) checkGroupsVisible(ctx context.Context) error {
	// Any broker checks the right before it says that it is not the coordinator. To look for that one could create a topic.
	probe := kmsg.NewPtrDescribeGroupsRequest()
	probe.Groups = []string{rand.Text()}
	answer, err := probe.RequestWith(ctx, c.client.SeedBrokers()[0])
	if err == nil && len(answer.Groups) == 1 && answer.Groups[0].ErrorCode == kerr.GroupAuthorizationFailed.Code {
		return kerr.GroupAuthorizationFailed
	}
	return err
}
