package kafka

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

const lifted = "; the bench has changed its retention.bytes from LIMIT to -1"

func TestRemove(t *testing.T) {
	t.Parallel()
	_, n := startFake(t)
	n.testRemove(t)
}

// mustRemove wants the trial's topic to be gone, or to stay for the given reason.
func (n *neighbour) mustRemove(t *testing.T, trial *driver.Trial, s *driver.Server, want string) {
	t.Helper()
	must(t, system{}.Remove(t.Context(), trial, s))
	var got string
	for _, spared := range s.Own().Spared() {
		got += strings.Replace(spared.Why, "from "+spared.Limit+" ", "from LIMIT ", 1)
	}
	if diff := cmp.Diff(want, got); diff != "" || len(s.Own().All()) > 0 {
		t.Fatalf("still listed: %v; why the topic stays (-want +got)\n%s", s.Own(), diff)
	}
	eventually(t, "only a spared topic exists", func(context.Context) bool { return n.has(t, s.Streams[0]) == (want != "") })
}

// A run deleted whatever had the name of a topic that it had created, with the messages and offsets of others.
func (n *neighbour) testRemove(t *testing.T) {
	commit := func(t *testing.T, topic string) { n.commit(t, "billing", topic, 1) }
	limitOf := func(t *testing.T, topic string) string {
		configs, err := n.admin.DescribeTopicConfigs(t.Context(), topic)
		must(t, err)
		return property(configs[0], retentionBytes)
	}
	for _, tt := range []struct {
		topic     string
		end       driver.End
		meanwhile func(t *testing.T, topic string)
		want      string
		limit     string // of a topic that stays; "" is none
	}{
		{topic: "unused"},
		{topic: "limited", want: "it has the group billing; it keeps the retention.bytes=5000000 that somebody else has set", limit: "5000000",
			meanwhile: func(t *testing.T, topic string) {
				commit(t, topic)
				_, err := n.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: retentionBytes, Value: new("5000000")}}, topic)
				must(t, err)
				eventually(t, "the limit holds", func(context.Context) bool { return limitOf(t, topic) == "5000000" })
			}},
		{topic: ""},
		{topic: "deleted", meanwhile: n.deleteTopic},
		{topic: "mirrored", end: driver.FarEnd, want: "it is an end of the path"},
		{topic: "committed", meanwhile: commit, want: "it has the group billing" + lifted},
		{topic: "", meanwhile: commit, want: "it has the group billing" + lifted},
		{topic: "joined", want: "it has the group audit" + lifted, meanwhile: func(t *testing.T, topic string) { n.join(t, "audit", topic) }},
		{topic: "assigned", want: "it has the group modern" + lifted, meanwhile: func(t *testing.T, topic string) {
			n.join(t, "modern", topic, kgo.ServerSideBalancer())
		}},
		{topic: "shared", want: "it has the group workers" + lifted, meanwhile: func(t *testing.T, topic string) {
			n.client(t, kgo.ShareGroup("workers"), kgo.ConsumeTopics(topic))
			eventually(t, "the worker has joined", func(ctx context.Context) bool {
				groups, err := n.admin.DescribeShareGroups(ctx, "workers")
				return err == nil && len(groups.SubscribedTopics()) > 0
			})
		}},
		{topic: "written", want: "it has messages of others" + lifted, meanwhile: func(t *testing.T, topic string) {
			n.write(t, topic, theirs, 1, 10)
			n.write(t, topic, ours, 10, 1000)
		}},
		{topic: "replaced", want: "it is not the one that the run has created", meanwhile: func(t *testing.T, topic string) {
			n.deleteTopic(t, topic)
			n.addTopic(t, topic, 1, "")
		}},
	} {
		t.Run(tt.topic, func(t *testing.T) {
			trial := trialOf(t, caseWith(t, ""))
			trial.End, trial.Case.GroupSize = tt.end, 2
			s := n.prepare(t, trial, tt.topic)
			topic, ownGroup := s.Streams[0], groupName(s, s.Streams[0], 0)
			n.write(t, topic, ours, 500, 1000)
			n.commit(t, ownGroup, topic, 500)
			if tt.meanwhile != nil {
				tt.meanwhile(t, topic)
			}
			n.mustRemove(t, trial, s, tt.want)
			if limit := phrase.Either(tt.limit == "", "-1", tt.limit); tt.want != "" {
				eventually(t, "the run's limit is gone", func(context.Context) bool { return limitOf(t, topic) == limit })
			}
			if groups, err := n.admin.ListGroups(t.Context()); err != nil || slices.Contains(groups.Groups(), ownGroup) {
				t.Errorf("groups %v, %v; want that of the run gone", groups.Groups(), err)
			}
		})
	}
}

func TestRemoveWithoutRights(t *testing.T) {
	t.Parallel()
	noGroups := answers(kmsg.ListGroups, kerr.GroupAuthorizationFailed, always)
	for _, tt := range []struct {
		topic  string
		denial kfake.Fault
		want   string
	}{
		{"", noGroups, ""},
		{"orders", noGroups, "others may use it, and the user may not describe all groups" + lifted},
		{"orders", answers(kmsg.Fetch, kerr.TopicAuthorizationFailed, always), "others may use it, and the user may not read it" + lifted},
	} {
		c, n := startFake(t)
		trial := trialOf(t, caseWith(t, ""))
		s := n.prepare(t, trial, tt.topic)
		n.write(t, s.Streams[0], ours, 1, 100)
		c.Fault(tt.denial)
		n.mustRemove(t, trial, s, tt.want)
	}
}
