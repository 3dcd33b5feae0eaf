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

	"felix/latencydemo/driver"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// readers holds the groups of other programs. Kafka knows nothing of a consumer without a group.
type readers struct {
	byTopic map[string]map[string]*reader // by topic and group
	hidden  string                        // why there may be more groups, or ""
	listed  map[string]bool               // all groups, also those that read nothing
	offList map[string]string             // by group: why it may read any topic

	filtered bool // the list has only the groups that the user may describe, and a rule may deny single ones
}

// reader is what a group does with one topic.
type reader struct {
	committed map[int32]int64 // by partition
	active    bool            // a member has subscribed
	shares    bool            // it is a share group, whose offsets also pass a message that has used up its deliveries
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

// keepMissing takes what r lacks from an earlier answer. A group does not end when its coordinator is silent.
func (r *readers) keepMissing(earlier *readers) {
	maps.Copy(r.offList, earlier.offList)
	for topic, groups := range earlier.byTopic {
		for group, was := range groups {
			if is := r.note(topic, group); len(is.committed) == 0 {
				is.committed, is.shares = was.committed, is.shares || was.shares
			}
		}
	}
}

// add takes an answer about further groups.
func (r *readers) add(further *readers) {
	if r.hidden = cmp.Or(r.hidden, further.hidden); further.hidden == "" { // or they are asked for again
		maps.Copy(r.listed, further.listed)
	}
	maps.Copy(r.offList, further.offList)
	for topic, groups := range further.byTopic {
		for group, reader := range groups {
			*r.note(topic, group) = *reader
		}
	}
}

// isGroupOfBench reports whether a name comes from groupName, in this run or another.
func isGroupOfBench(group string) bool { return strings.Contains(group, "-"+ownPrefix) }

// findReaders asks for the offsets and the members of all groups but those to ignore. No request finds the groups of one topic.
func (c *cluster) findReaders(ctx context.Context, ignore func(group string) bool) *readers {
	r := &readers{byTopic: map[string]map[string]*reader{}, listed: map[string]bool{}, offList: map[string]string{}}
	if mayList, told := c.mayDescribeCluster(ctx).Get(); !told || !mayList {
		r.filtered = told
		r.noteError(c.checkGroupsVisible(ctx))
	}
	listed, err := c.admin.ListGroups(ctx)
	r.noteError(err)
	var committing []string
	toDescribe := map[groupType][]string{}
	for name, group := range listed {
		if r.listed[name] = true; ignore(name) {
			continue
		}
		kind := typeOf(group)
		if kind != shareGroup {
			committing = append(committing, name)
		}
		// These two types remember their topics when the last member has left.
		if r.checkListed(group) && (group.State != stateEmpty || kind == shareGroup || kind == streamsGroup) {
			toDescribe[kind] = append(toDescribe[kind], name)
		}
	}
	for name, group := range c.admin.FetchManyOffsets(ctx, committing...) {
		r.noteError(group.Err)
		group.Fetched.Each(func(o kadm.OffsetResponse) { r.noteCommit(o.Topic, name, o.Partition, o.At, o.Err) })
	}
	for name, group := range describeEach(ctx, r, c.admin.DescribeShareGroupOffsets, toDescribe[shareGroup]) {
		r.noteError(group.Err)
		group.Offsets.Each(func(o kadm.ShareOffset) { r.noteCommit(o.Topic, name, o.Partition, o.StartOffset, o.Err) })
	}
	for name, group := range describeEach(ctx, r, c.admin.DescribeGroups, toDescribe[classicGroup]) {
		r.noteMembers(listed[name], classicMembers(group), group.Err)
	}
	for name, group := range describeEach(ctx, r, c.admin.DescribeConsumerGroups, toDescribe[consumerGroup]) {
		r.noteMembers(listed[name], consumerMembers(group), group.Err)
	}
	for name, group := range describeEach(ctx, r, c.admin.DescribeShareGroups, toDescribe[shareGroup]) {
		r.noteMembers(listed[name], shareMembers(group), group.Err)
	}
	for name, group := range c.describeStreamsGroups(ctx, r, listed, toDescribe[streamsGroup]) {
		r.noteMembers(listed[name], streamsMembers(group), kerr.ErrorForCode(group.ErrorCode))
	}
	for _, groups := range r.byTopic {
		for name, reader := range groups {
			reader.shares = typeOf(listed[name]) == shareGroup
		}
	}
	return r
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
