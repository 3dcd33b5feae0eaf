package main

import (
	"context"
	"net"
	"slices"
	"testing"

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
		flags := append(edge.Flags(), "--stream", "plant/7", "--sub-broker", "kafka://"+addr, "--sub-stream", "readings")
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
}
