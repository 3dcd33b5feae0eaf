package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/paho"
	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver/drivertest"
)

func TestPathsIntoKafka(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	addr := drivertest.ShareServer(t, "kafka").Addr
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ProducerLinger(0), kgo.ConsumeTopics("orders"))
	must(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	for topic, partitions := range map[string]int32{"readings": 3, "orders": 2, "checked": 3} {
		_, err := admin.CreateTopic(t.Context(), partitions, 1, nil, topic)
		must(t, err)
	}
	passOn := func(topic string, payloads [][]byte) {
		for _, payload := range payloads {
			client.Produce(context.Background(), &kgo.Record{Topic: topic, Value: payload}, nil) // the run misses what fails
		}
	}
	run := func(t *testing.T, want passage, flags ...string) {
		r := runOnPath(t, flags, smallRun)
		want.Reordered = r.Counts.Reordered // between the partitions
		wantPassage(t, r, want)
	}

	t.Run("from MQTT", func(t *testing.T) {
		edge := servertest.Start(t, "mqtt", openServer)
		conn, err := net.Dial("tcp", edge.Addr)
		must(t, err)
		defer conn.Close()
		subscriber := paho.NewClient(paho.ClientConfig{Conn: conn})
		subscriber.AddOnPublishReceived(func(m paho.PublishReceived) (bool, error) {
			passOn("readings", [][]byte{m.Packet.Payload})
			return true, nil
		})
		_, err = subscriber.Connect(t.Context(), &paho.Connect{ClientID: "relay", CleanStart: true})
		must(t, err)
		_, err = subscriber.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: "plant/7", QoS: 1}}})
		must(t, err)
		flags := append(edge.Flags(), "--stream", "plant/7", "--sub-broker", "kafka://"+addr, "--sub-stream", "readings", "--allow-unchecked")
		run(t, passage{Delivered: 200}, flags...)
		run(t, passage{Delivered: 200}, append(flags, "--group-size", "2")...)
	})

	t.Run("from Kafka, with drops", func(t *testing.T) {
		go func() {
			for t.Context().Err() == nil {
				client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { passOn("checked", at(drop, 3, 50).of(r.Value)) })
			}
		}()
		run(t, passage{
			Delivered: 198, Missing: 2, Faults: []string{"path: path-missing"},
			NearHolds: &runrecord.Holding{Deliveries: 2, Exact: true}, FarHolds: &runrecord.Holding{Exact: true},
		}, "--broker", "kafka://"+addr, "--stream", "orders", "--partitions", "2", "--sub-stream", "checked")
	})

	topics, err := admin.ListTopics(t.Context())
	must(t, err)
	if diff := cmp.Diff([]string{"checked", "orders", "readings"}, slices.Sorted(slices.Values(topics.Names()))); diff != "" {
		t.Errorf("topics (-want +got)\n%s", diff)
	}

	t.Run("order", func(t *testing.T) { testOrderThroughKafka(t, addr) })
	t.Run("transactions", func(t *testing.T) { testTransactionsOfARelay(t, addr) })
	t.Run("a group that stops", func(t *testing.T) { testGroupThatStops(t, addr) })
}

// kafkaRelay creates two topics, calls handle for each record of the first, and returns the flags for that path. What its client
// produces goes to the second.
func kafkaRelay(t *testing.T, addr string, near, far int32, handle func(*kgo.Client, *kgo.Record), options ...kgo.Opt) (flags []string) {
	in, out := "in-"+rand.Text(), "out-"+rand.Text()
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(addr), kgo.ProducerLinger(0), kgo.DefaultProduceTopic(out), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(in), kgo.MetadataMinAge(100*time.Millisecond))...)
	must(t, err)
	t.Cleanup(client.Close)
	for topic, partitions := range map[string]int32{in: near, out: far} {
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 1, nil, topic)
		must(t, err)
	}
	client.ForceMetadataRefresh()
	go func() {
		for t.Context().Err() == nil {
			client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { handle(client, r) })
		}
	}()
	return []string{"--broker", "kafka://" + addr, "--stream", in, "--sub-stream", out, "--partitions", fmt.Sprint(near), "--idle-timeout", "10s"}
}

// Messages of different partitions were counted as out of order.
func testOrderThroughKafka(t *testing.T, addr string) {
	keys := []string{"--keys", "20"}
	for name, tt := range map[string]struct {
		near, far int32
		flags     []string
		middle    middle
		reordered int64
	}{
		"keeps the partitions":   {4, 4, keys, passAll, 0},
		"the same without keys":  {4, 4, []string{"--system-set", "partitioner=round_robin"}, passAll, 0},
		"merges them":            {4, 1, keys, passAll, 0},
		"swaps within a key":     {4, 4, []string{"--keys", "1"}, swapping(10, 20), 2},
		"swaps in one partition": {1, 1, nil, swapping(10, 20), 2},
	} {
		t.Run(name, func(t *testing.T) {
			flags := kafkaRelay(t, addr, tt.near, tt.far, func(client *kgo.Client, r *kgo.Record) {
				for _, payload := range tt.middle.of(r.Value) {
					client.Produce(t.Context(), &kgo.Record{Key: r.Key, Value: payload, Partition: r.Partition % tt.far}, nil)
				}
			})
			wantPassage(t, runOnPath(t, flags, tt.flags, smallRun), passage{Delivered: 200, Reordered: tt.reordered})
		})
	}
}

// The messages of aborted transactions counted as delivered.
func testTransactionsOfARelay(t *testing.T, addr string) {
	flags := kafkaRelay(t, addr, 1, 1, func(client *kgo.Client, r *kgo.Record) {
		_ = client.BeginTransaction() // the run misses what fails
		client.ProduceSync(t.Context(), &kgo.Record{Value: r.Value})
		_ = client.EndTransaction(t.Context(), at(drop, 3, 10, 29).of(r.Value) != nil)
	}, kgo.TransactionalID("relay"))
	flags = append(flags, "--rate", "20", "--total", "30", "--warmup", "2")
	wantPassage(t, runOnPath(t, flags), passage{
		Delivered: 27, Missing: 3, NearHolds: exactly(3), FarHolds: exactly(0), Faults: []string{"path: path-missing"},
	})
	wantPassage(t, runOnPath(t, flags, []string{"--system-set", "isolation.level=read_uncommitted"}), passage{Delivered: 30})
}

func testGroupThatStops(t *testing.T, addr string) {
	flags := kafkaRelay(t, addr, 1, 1, func(client *kgo.Client, r *kgo.Record) {
		for _, payload := range at(drop, 3, 198, 199).of(r.Value) {
			client.Produce(t.Context(), &kgo.Record{Value: payload}, nil)
		}
		if at(drop, 100).of(r.Value) == nil {
			_ = client.CommitRecords(t.Context(), r) // or more is owed
		}
	}, kgo.ConsumerGroup("relay"), kgo.DisableAutoCommit())
	wantPassage(t, runOnPath(t, flags, smallRun), oneLostTwoOwed)
}
