package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/small/optional"
)

// This file has the list of the groups whose topics can be told. Any other group may read every topic, and may not have committed
// yet. docs/reference/servers-in-use.md tells the list to users.

type groupType string

const (
	classicGroup  groupType = "classic"
	consumerGroup groupType = "consumer"
	shareGroup    groupType = "share"
	streamsGroup  groupType = "streams"
)

const stateEmpty, stateStable, stateDead = "Empty", "Stable", "Dead"

// listedStates has the states of each type. While a classic group rebalances, its members name no topic.
var listedStates = map[groupType][]string{
	classicGroup:  {stateEmpty, stateStable},
	consumerGroup: {stateEmpty, stateStable, "Assigning", "Reconciling"},
	shareGroup:    {stateEmpty, stateStable},
	streamsGroup:  {stateEmpty, stateStable, "Assigning", "Reconciling", "NotReady"},
}

// coordinatingProtocols are those of the classic groups in which the workers of Kafka Connect and the nodes of a schema registry
// share out their work. They read no topic as these groups.
var coordinatingProtocols = []string{"connect", "sr"}

// typeOf takes a group without a type for a classic one, which is all that a server has that tells none.
func typeOf(g kadm.ListedGroup) groupType {
	return cmp.Or(groupType(strings.ToLower(g.GroupType)), classicGroup)
}

// checkListed notes a group that is off the list by its type or its state. It reports whether its members are worth asking for.
func (r *readers) checkListed(g kadm.ListedGroup) (describe bool) {
	switch kind := typeOf(g); {
	case listedStates[kind] == nil:
		r.offList[g.Group] = fmt.Sprintf("the group %s has the type %s, which the bench does not know to be safe", g.Group, g.GroupType)
		return false
	case g.State == stateDead || kind == classicGroup && slices.Contains(coordinatingProtocols, g.ProtocolType):
		return false
	}
	return g.State == "" || r.checkState(g, g.State) // an old server tells the state only with the members
}

func (r *readers) checkState(g kadm.ListedGroup, state string) (listed bool) {
	if listed = slices.Contains(listedStates[typeOf(g)], state); !listed {
		r.offList[g.Group] = fmt.Sprintf("the group %s has the state %s, which the bench does not know to be safe", g.Group, state)
	}
	return listed
}

// whyOffList names a group that may read any topic, or returns "".
func (r *readers) whyOffList() string {
	if len(r.offList) == 0 {
		return ""
	}
	return r.offList[slices.Min(slices.Collect(maps.Keys(r.offList)))]
}

// members is what the description of a group tells.
type members struct {
	state  string
	count  int
	topics []string
	untold bool // a member may read other topics
}

// noteMembers takes the description of a group, or the error that has come in its place.
func (r *readers) noteMembers(g kadm.ListedGroup, m members, err error) {
	r.noteError(err)
	for _, topic := range m.topics {
		r.note(topic, g.Group).active = m.count > 0
	}
	switch {
	case errors.Is(err, kerr.GroupIDNotFound) || err == nil && m.state == stateDead: // it may have changed its type since the list
		m.untold = g.State != stateEmpty && g.State != ""
	case err != nil || !r.checkState(g, m.state):
		return
	}
	if m.untold {
		r.offList[g.Group] = "the members of the group " + g.Group + " do not tell which topics they read"
	}
}

func classicMembers(g kadm.DescribedGroup) members {
	namesNoTopic := func(m kadm.DescribedGroupMember) bool {
		joined, isConsumer := m.Join.AsConsumer()
		return !isConsumer || len(joined.Topics) == 0
	}
	return members{state: g.State, count: len(g.Members), topics: g.JoinTopics(), untold: slices.ContainsFunc(g.Members, namesNoTopic)}
}

// consumerMembers knows the topics of a pattern once the server has assigned some to a member that has it.
func consumerMembers(g kadm.DescribedConsumerGroup) members {
	resolved := map[string]bool{}
	for _, m := range g.Members {
		if pattern := optional.OrZero(m.SubscribedTopicRegex); pattern != "" && len(m.TargetAssignment) > 0 {
			resolved[pattern] = true
		}
	}
	isUntold := func(m kadm.ConsumerGroupMember) bool {
		if pattern := optional.OrZero(m.SubscribedTopicRegex); pattern != "" {
			return !resolved[pattern]
		}
		return len(m.SubscribedTopics) == 0
	}
	topics := append(g.SubscribedTopics(), g.TargetPartitions().Topics()...)
	return members{state: g.State, count: len(g.Members), topics: topics, untold: slices.ContainsFunc(g.Members, isUntold)}
}

func shareMembers(g kadm.DescribedShareGroup) members {
	namesNoTopic := func(m kadm.ShareGroupMember) bool { return len(m.SubscribedTopicNames) == 0 }
	return members{state: g.GroupState, count: len(g.Members), topics: g.SubscribedTopics(), untold: slices.ContainsFunc(g.Members, namesNoTopic)}
}

// streamsMembers counts the changelogs too, from which a member restores its state without ever committing.
func streamsMembers(g kmsg.StreamsGroupDescribeResponseGroup) members {
	m := members{state: g.State, count: len(g.Members)}
	parts := optional.OrZero(g.Topology).Subtopologies
	untold := len(parts) == 0
	for _, part := range parts {
		untold = untold || len(part.SourceTopics)+len(part.RepartitionSourceTopics) == 0
		m.topics = append(m.topics, part.SourceTopics...)
		for _, internal := range slices.Concat(part.RepartitionSourceTopics, part.StateChangelogTopics) {
			m.topics = append(m.topics, internal.Topic)
		}
	}
	m.untold = untold && m.count > 0
	return m
}
