package kafka

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
)

// neighbour is another program that uses a server.
type neighbour struct {
	addr  string
	admin *kadm.Client
}

func neighbourAt(t *testing.T, addr string) *neighbour {
	n := &neighbour{addr: addr}
	n.admin = kadm.NewClient(n.client(t))
	return n
}

// startFake starts a cluster in this process, of one broker unless an option says otherwise.
func startFake(t *testing.T, options ...kfake.Opt) (*kfake.Cluster, *neighbour) {
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(1)}, options...)...)
	must(t, err)
	t.Cleanup(c.Close)
	return c, neighbourAt(t, c.ListenAddrs()[0])
}

func (n *neighbour) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(n.addr), kgo.MetadataMinAge(pollInterval),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000), kgo.ProducerLinger(0))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// addTopic creates a topic with properties such as "retention.ms=1000".
func (n *neighbour) addTopic(t *testing.T, name string, partitions int, properties string) {
	configs := map[string]*string{}
	for key, value := range valuesOf(properties) {
		configs[key] = &value
	}
	_, err := n.admin.CreateTopic(t.Context(), int32(partitions), 1, configs, name)
	must(t, err)
	c := caseWith(t, "")
	c.Partitions = partitions
	_, err = endOffsets(t.Context(), &cluster{admin: n.admin}, trialOf(t, c), []string{name})
	must(t, err)
}

// The bytes of which the payloads of a test consist.
const ours, theirs byte = 'o', 't'

func (n *neighbour) write(t *testing.T, topic string, whose byte, count, size int) {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: bytes.Repeat([]byte{whose}, size)}
	}
	must(t, n.client(t).ProduceSync(t.Context(), records...).FirstErr())
}

func (n *neighbour) commit(t *testing.T, group, topic string, offset int64) {
	offsets := kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1}}}
	must(t, n.admin.CommitAllOffsets(t.Context(), group, offsets))
}

// join adds a member that commits nothing.
func (n *neighbour) join(t *testing.T, group, topic string, options ...kgo.Opt) {
	assigned, onAssigned := context.WithCancel(t.Context())
	defer onAssigned()
	n.client(t, append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { onAssigned() }))...)
	<-assigned.Done()
}

func (n *neighbour) has(t *testing.T, topic string) bool {
	topics, err := n.admin.ListTopics(kadm.WithAuthorizedOps(t.Context())) // which passes by the library's cache
	must(t, err)
	return topics.Has(topic)
}

func (n *neighbour) deleteTopic(t *testing.T, topic string) {
	answer, err := n.admin.DeleteTopic(t.Context(), topic)
	must(t, errors.Join(err, answer.Err))
	must(t, await(t.Context(), func() (bool, error) { return !n.has(t, topic), nil }))
}

// prepare prepares a trial beside the neighbour. Without a topic, the trial makes up a name.
func (n *neighbour) prepare(t *testing.T, trial *driver.Trial, topic string) *driver.Server {
	s := &driver.Server{
		Addr: n.addr, Streams: []string{topic}, StreamsNamed: topic != "", TrialID: "test",
		IsOwnPayload: func(payload []byte) bool { return bytes.HasPrefix(payload, []byte{ours}) },
	}
	trial.InUse = true
	var err error
	s.Streams, _, err = system{}.Prepare(t.Context(), trial, s)
	must(t, err)
	return s
}

// eventually waits until done is true. It gives each call a few seconds.
func eventually(t *testing.T, what string, done func(context.Context) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	err := await(ctx, func() (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return done(ctx), nil
	})
	if err != nil {
		t.Fatalf("wait until %s: %v", what, err)
	}
}
