package kafka

import (
	"context"
	"crypto/rand"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// grantAllBut gives alice the rights that the manual lists for a topic, but for the named ones. It replaces her earlier rights.
func (u *usersServer) grantAllBut(t *testing.T, topic string, missing ...string) {
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny).Allow().AllowHosts().Deny().DenyHosts()
	awaitRules := func(n int) {
		eventually(t, "the rights hold", func(ctx context.Context) bool {
			found, err := u.admin.DescribeACLs(ctx, all)
			return err == nil && len(found[0].Described) == n
		})
	}
	_, err := u.admin.DeleteACLs(t.Context(), all)
	must(t, err)
	awaitRules(0)
	allow := func(op kadm.ACLOperation) *kadm.ACLBuilder {
		return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").Operations(op)
	}
	rules := map[string]*kadm.ACLBuilder{
		"write": allow(kadm.OpWrite).Topics(topic), "read": allow(kadm.OpRead).Topics(topic), "configs": allow(kadm.OpDescribeConfigs).Topics(topic),
		"cluster": allow(kadm.OpDescribe).Clusters(), "groups": allow(kadm.OpDescribe).Groups("*"),
	}
	for _, right := range missing {
		delete(rules, right)
	}
	for _, rule := range rules {
		_, err := u.admin.CreateACLs(t.Context(), rule)
		must(t, err)
	}
	awaitRules(len(rules))
}

// laggingTopic adds a topic that keeps 400 messages of 10 kB, and has so many that the group billing has yet to read.
func (u *usersServer) laggingTopic(t *testing.T, unread int, missing ...string) drivertest.Endangered {
	topic := "lagging-" + rand.Text()
	u.addTopic(t, topic, 1, keepsFourMB)
	u.write(t, topic, theirs, unread, 10_000)
	u.commit(t, "billing", topic, 0)
	u.grantAllBut(t, topic, missing...)
	return drivertest.Endangered{Addr: u.plain, Token: "alice:of-alice", Stream: topic, Intact: func(t *testing.T) bool {
		ends, err := u.admin.ListEndOffsets(t.Context(), topic)
		must(t, err)
		return unread == 0 || ends[topic][0].Offset < 400
	}}
}

func (u *usersServer) testNamesItsDoubts(t *testing.T) {
	drivertest.NamesItsDoubts(t, "kafka", drivertest.Rights{
		Each: []string{"read", "configs", "cluster", "groups"}, TooMany: 600,
		Without: func(t *testing.T, right string) drivertest.Endangered { return u.laggingTopic(t, 100, right) },
	})
}

func (u *usersServer) testLoadNeedsNoGroups(t *testing.T) {
	for name, tt := range map[string]struct {
		missing []string
		written int
		total   int64
		want    systemtest.Outcome
	}{
		"too many":              {[]string{"groups"}, 100, 600, systemtest.Refused},
		"the load fits":         {[]string{"groups"}, 100, 50, systemtest.Complete},
		"counted":               {[]string{"groups", "cluster"}, 100, 50, systemtest.Doubted},
		"an unknown limit":      {[]string{"configs"}, 100, 50, systemtest.Refused},
		"only earlier runs' go": {[]string{"groups"}, 0, 600, systemtest.Complete},
	} {
		t.Run(name, func(t *testing.T) {
			topic, c := u.laggingTopic(t, tt.written, tt.missing...), caseWith(t, "")
			c.Payload = 10_000
			for range 2 {
				r, err := u.try(t, topic.Addr, c, func(spec *runplan.Spec) {
					systemtest.WithStream(topic.Stream)(spec)
					spec.Login.Token, spec.Sizes.Total = topic.Token, tt.total
				})
				systemtest.WantOutcome(t, r, err, tt.want)
			}
			if !topic.Intact(t) {
				t.Error("the topic is beyond its limit")
			}
		})
	}
}
