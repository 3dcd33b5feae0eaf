package kafka

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/machine/subprocess"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
)

// threeNodes is a cluster on 127.0.0.1, without TLS. Each node is a broker and a controller, and has Kafka's own timeouts.
type threeNodes struct {
	nodes map[int32]*node // by their IDs, 1 to 3

	published atomic.Int64 // by the trial of withFault
}

type node struct {
	addr    string
	login   string // the address at which alice logs in
	dir     string
	command driver.Command
	process *subprocess.Process
}

// clusterProperties follow those of a single node, and so replace them. Clients without a login may do everything, and so
// may alice, until a test adds ACLs.
const clusterProperties = `node.id=%d
controller.quorum.voters=%s
offsets.topic.replication.factor=3
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
allow.everyone.if.no.acl.found=true
auto.leader.rebalance.enable=false
listeners=CLIENTS://%s,LOGIN://%s,INTERNAL://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d
listener.security.protocol.map=CLIENTS:PLAINTEXT,LOGIN:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
listener.name.login.sasl.enabled.mechanisms=PLAIN
listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="of-alice";
`

// startThreeNodes returns when all nodes serve clients. They end with the test.
func startThreeNodes(t *testing.T) *threeNodes {
	if _, err := findInstallation(); err != nil {
		racetest.Missing(t, "Kafka: "+installHint)
	}
	t.Setenv("KAFKA_HEAP_OPTS", "-Xms400M -Xmx400M")
	t.Setenv("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	var ports []int
	for len(ports) < 12 {
		if port := servertest.FreePort(t); !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	voters := fmt.Sprintf("1@127.0.0.1:%d,2@127.0.0.1:%d,3@127.0.0.1:%d", ports[3], ports[4], ports[5])
	c := &threeNodes{nodes: map[int32]*node{}}
	for i := range int32(3) {
		at := driver.Listen{Host: "127.0.0.1", Port: ports[i], Dir: t.TempDir()}
		n := &node{addr: fmt.Sprintf("127.0.0.1:%d", at.Port), dir: at.Dir, command: system{}.Serve(new(driver.Trial), at)}
		n.login = fmt.Sprintf("127.0.0.1:%d", ports[9+i])
		properties := n.command.Files["server.properties"] + fmt.Sprintf(clusterProperties, i+1, voters, n.addr, n.login, ports[6+i], ports[3+i])
		must(t, os.WriteFile(filepath.Join(at.Dir, "server.properties"), []byte(properties), 0o600))
		c.nodes[i+1] = n
		t.Cleanup(n.kill)
	}
	c.heal(t)
	return c
}

func (n *node) start(t *testing.T) {
	output, err := os.Create(filepath.Join(n.dir, "output"))
	must(t, err)
	defer output.Close()
	cmd := exec.Command(n.command.Args[0], n.command.Args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = n.dir, append(os.Environ(), n.command.Env...), output, output
	n.process, err = subprocess.Start(cmd)
	must(t, err)
}

func (n *node) running() bool { return n.process != nil && !n.process.HasExited() }

func (n *node) kill() {
	if n.running() {
		n.process.Kill()
	}
}

// heal starts the nodes that do not run, and waits until each says that there are three brokers, with all replicas in sync.
func (c *threeNodes) heal(t *testing.T) {
	t.Helper()
	for _, n := range c.nodes {
		if !n.running() {
			n.start(t)
		}
	}
	client := c.client(t)
	for id, n := range c.nodes {
		eventually(t, fmt.Sprintf("node %d sees a whole cluster", id), func(ctx context.Context) bool {
			if !n.running() {
				output, _ := os.ReadFile(filepath.Join(n.dir, "output"))
				t.Fatalf("node %d has ended:\n%s", id, output[max(0, len(output)-4096):])
			}
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[id-1])
			return err == nil && len(metadata.Brokers) == 3 && !slices.ContainsFunc(metadata.Topics, lacksReplicas)
		})
	}
}

func lacksReplicas(topic kmsg.MetadataResponseTopic) bool {
	return slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) < len(p.Replicas) })
}

// client returns a new client, whose seeds are the nodes in the order of their IDs.
func (c *threeNodes) client(t *testing.T) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.nodes[1].addr, c.nodes[2].addr, c.nodes[3].addr), kgo.MetadataMinAge(50*time.Millisecond))
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func (c *threeNodes) admin(t *testing.T) *kadm.Client { return kadm.NewClient(c.client(t)) }

// createTopic creates a topic with a partition for each list of replicas, whose first is the leader. It has a name of its own.
func (c *threeNodes) createTopic(t *testing.T, replicas ...[]int32) string {
	t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = strings.Replace(newPrefix(), ownPrefix, "users-", 1)+"topic", -1, -1
	for partition, ids := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(partition), Replicas: ids})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(t.Context(), c.client(t))
	must(t, err)
	must(t, kerr.ErrorForCode(answer.Topics[0].ErrorCode))
	admin := c.admin(t)
	eventually(t, "the topic has its leaders", func(ctx context.Context) bool {
		ends, err := admin.ListEndOffsets(ctx, topic.Topic)
		return err == nil && ends.Error() == nil && len(ends[topic.Topic]) == len(replicas)
	})
	return topic.Topic
}

// at makes a trial use the cluster through one seed. If topic is "", the trial creates its own.
func (c *threeNodes) at(spec *runplan.Spec, seed int32, topic string) {
	spec.Case.Topology, spec.Case.SystemSet = workload.TopologyExternal, runplan.WithTLSOff(spec.Case.SystemSet)
	spec.External = &runplan.External{Addr: c.nodes[seed].addr, Stream: "latency"}
	if topic != "" {
		spec.External.Stream, spec.External.StreamNamed = topic, true
	}
}
