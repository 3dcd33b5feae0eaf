package kafka

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// inhabitedProperties follow clusterProperties. Alice may do only what a test allows her.
const inhabitedProperties = `offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
allow.everyone.if.no.acl.found=false
auto.create.topics.enable=true
`

func TestInhabited(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	needServer(t)
	u := &usersServer{plain: fmt.Sprintf("127.0.0.1:%d", drivertest.FreePort(t))}
	u.server = drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		c := system{}.Serve(new(driver.Trial), at)
		voter, open := fmt.Sprintf("1@127.0.0.1:%d", at.SparePorts[0]), fmt.Sprintf("127.0.0.1:%d", at.Port)
		c.Files["server.properties"] += fmt.Sprintf(clusterProperties, 1, voter, open, u.plain, at.SparePorts[1], at.SparePorts[0]) + inhabitedProperties
		return c
	})
	u.open, u.neighbour = u.server.Addr, &neighbour{addr: u.server.Addr, admin: adminOf(t, u.server)}

	t.Run("contract", u.testHarmsNothing)
	t.Run("remove", u.testRemove)
	t.Run("rooms of topics", u.testRoomsOfTopics)
	t.Run("few rights", u.testFewRights)
	t.Run("read messages", u.testReadMessages)
	t.Run("used topics", func(t *testing.T) { u.testUsedTopics(t, append(drawTopics(t, 0, 30), hiddenBursts(t))) })
	t.Run("newcomers", func(t *testing.T) { u.testUsedTopics(t, drawNewcomers(t, 4)) })
	t.Run("doubts", u.testNamesItsDoubts)
	t.Run("no groups", u.testLoadNeedsNoGroups)
}

func (u *usersServer) testHarmsNothing(t *testing.T) {
	u.addTopic(t, "orders", 1, "retention.bytes=100000000 segment.bytes=1048576")
	u.write(t, "orders", theirs, 2000, 10_000)
	u.commit(t, "shipping", "orders", 10)
	u.addTopic(t, "invoices", 1, "")
	u.write(t, "invoices", theirs, 100, 100)
	u.commit(t, "accounts", "invoices", 50)
	writer := u.client(t)
	server := drivertest.Inhabited{
		Addr: u.open, Existing: "orders", TooMany: 80_000, Take: u.takeInventory,
		Write: func(ctx context.Context) error {
			return writer.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: []byte("an invoice")}).FirstErr()
		},
	}
	t.Run("runs", func(t *testing.T) { drivertest.HarmsNothing(t, "kafka", server) })
	t.Run("commands", systemtest.Inhabited{
		Inhabited: server, Flags: []string{"--broker", "kafka://" + u.open}, Delete: u.deleteTopic,
		Published: func(t *testing.T, topic string) bool {
			ends, err := u.admin.ListEndOffsets(t.Context(), topic)
			return err == nil && ends[topic][0].Offset > 0
		},
		Uses: map[string]func(*testing.T, string){
			"written": func(t *testing.T, topic string) { u.write(t, topic, theirs, 1, 100) },
			"read":    func(t *testing.T, topic string) { u.commit(t, "accounts", topic, 1) },
			"auto-created": func(t *testing.T, topic string) {
				u.deleteTopic(t, topic)
				consumer := u.client(t, kgo.ConsumeTopics(topic), kgo.AllowAutoTopicCreation())
				defer consumer.Close()
				eventually(t, "the consumer has caused the topic", func(context.Context) bool { return u.has(t, topic) })
			},
		},
	}.CommandsHarmNothing)
}

func (u *usersServer) takeInventory(t *testing.T) []string {
	items := u.list(t)
	starts, err := u.admin.ListStartOffsets(t.Context(), "orders", "invoices")
	must(t, err)
	starts.Each(func(o kadm.ListedOffset) { items = append(items, fmt.Sprint(o.Topic, " starts at ", o.Offset)) })
	for name, group := range u.admin.FetchManyOffsets(t.Context(), "shipping", "accounts") {
		must(t, group.Err)
		group.Fetched.Each(func(o kadm.OffsetResponse) { items = append(items, fmt.Sprint(name, " reads ", o.Topic, " at ", o.At)) })
	}
	configs, err := u.admin.DescribeTopicConfigs(t.Context(), "orders")
	must(t, err)
	return append(items, "orders retains "+property(configs[0], "retention.bytes"))
}

// Kafka lists only the groups that a user may describe, and gives no error.
func (u *usersServer) testFewRights(t *testing.T) {
	allow := func(acls *kadm.ACLBuilder) {
		_, err := u.admin.CreateACLs(t.Context(), acls.Allow("User:alice").AllowHosts("*"))
		must(t, err)
		eventually(t, "alice has the right", func(ctx context.Context) bool {
			found, err := u.admin.DescribeACLs(ctx, acls)
			return err == nil && len(found[0].Described) > 0
		})
	}
	prepare := func(topic string) (*driver.Trial, *driver.Server) {
		trial := trialOf(t, caseWith(t, ""))
		s := u.prepare(t, trial, topic)
		s.Addr, s.User, s.Password = u.plain, "alice", "of-alice"
		return trial, s
	}
	allow(kadm.NewACLs().Topics("alice-").Groups("alice-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll))
	trial, s := prepare("alice-1")
	want := []string{"the load fills a disk of the server, because the user may not describe the cluster"}
	if diff := cmp.Diff(want, surveyOf(t, trial, s)().Doubts); diff != "" {
		t.Errorf("doubts (-want +got)\n%s", diff)
	}
	u.mustRemove(t, trial, s, "others may use it, and the user may not describe all groups")

	allow(kadm.NewACLs().Groups("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))
	trial, s = prepare("alice-2")
	u.mustRemove(t, trial, s, "")
}

func (u *usersServer) testReadMessages(t *testing.T) {
	const waiting = 100
	u.addTopic(t, "jobs", 1, keepsFourMB)
	u.write(t, "jobs", theirs, waiting, 10_000)
	u.commit(t, "night-shift", "jobs", waiting)
	run := func(load workload.Load, total int64, duration time.Duration) (*runrecord.Record, error) {
		c := caseWith(t, "")
		c.Payload, c.Load = 10_000, load
		return u.try(t, u.open, c, func(spec *runplan.Spec) {
			spec.External.Stream, spec.External.StreamNamed = "jobs", true
			spec.Sizes.Total, spec.Sizes.Duration = total, duration
		})
	}
	_, err := run(workload.LoadClosed, 1000, 0)
	const twin = "replicas=1 --system-set min.insync.replicas=1 --system-set topic_config=retention.bytes=4000000,retention.ms=604800000,segment.bytes=1048576"
	systemtest.WantUsageError(t, err, "push out messages of others", "leave out --stream, and measure its twin with --system-set "+twin)
	c := caseWith(t, strings.ReplaceAll(twin, "--system-set ", ""))
	r, err := u.try(t, u.open, c, func(*runplan.Spec) {})
	systemtest.WantOutcome(t, r, err, systemtest.Complete)

	r, err = run(workload.LoadSaturate, 0, time.Minute)
	if finding.CodeOf(err) != finding.CodeNoRoom && (r == nil || !r.Has(finding.CodeNoRoom)) {
		t.Errorf("a load of unknown size was not stopped: %v", err)
	}
	ends, err := u.admin.ListEndOffsets(t.Context(), "jobs")
	must(t, err)
	if end := ends["jobs"][0].Offset; end <= waiting || end >= 400 {
		t.Fatalf("%d messages were stored, want some of the run, and fewer than the 400 that fit", end)
	}
}

// A group of another topic that rebalanced during the run made it "harmed".
func (u *usersServer) testRebalancingGroup(t *testing.T) {
	u.addTopic(t, "elsewhere", 1, "")
	u.addTopic(t, "ledger", 1, keepsFourMB)
	u.write(t, "ledger", theirs, 100, 10_000)
	u.commit(t, "auditors", "ledger", 100)
	u.arrive(t, awaitsMembers, "restless", "elsewhere")
	c := caseWith(t, "")
	c.Payload = 10_000
	r, err := u.try(t, u.open, c, func(spec *runplan.Spec) {
		systemtest.WithStream("ledger")(spec)
		spec.Sizes.Total, spec.Sizes.Warmup = 200, 0
	})
	systemtest.WantOutcome(t, r, err, systemtest.Complete)
}
