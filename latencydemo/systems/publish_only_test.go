package systems_test

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// The check subscribed, and so refused the account of a device.
func TestPublishingAloneNeedsOnlyTheRightToPublish(t *testing.T) {
	racetest.Heavy(t)
	const redis = "bind 127.0.0.1\nport %d\nsave \"\"\nuser bench on >secret "
	mosquitto := configured("mosquitto", "-c", openMosquitto+"acl_file acl\n", map[string]string{"acl": "pattern write devices/%u/data\n"})
	for _, tt := range []struct {
		name, system, stream string
		set                  map[string]string
		start                func(*testing.T) string
		silent               bool // the server does not tell that it refuses a message
	}{
		{name: "MQTT 5", system: "mqtt", stream: "devices/bench/data", start: mosquitto},
		{name: "QoS 0", system: "mqtt", stream: "devices/bench/data", start: mosquitto, set: map[string]string{"qos": "0"}},
		{name: "MQTT 3.1.1", system: "mqtt", stream: "devices/bench/data", start: mosquitto, set: map[string]string{"version": "3.1.1"}, silent: true},
		{name: "nats", system: "nats", stream: "data", start: configured("nats-server", "-c", `listen: "127.0.0.1:%d"
			authorization { users: [{user: bench, password: secret, permissions: {publish: "data", subscribe: {deny: ">"}}}] }`, nil)},
		{name: "redis", system: "redis", stream: "data", start: configured("redis-server", "", redis+"&data +publish\n", nil)},
		{name: "streams", system: "redis-streams", stream: "data", start: configured("redis-server", "", redis+"%%W~data +@stream +type\n", nil)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := workload.Case{NoSubscribers: true, Rate: 1000, Topology: workload.TopologyExternal, SystemSet: runplan.WithTLSOff(tt.set)}
			if err := c.System.UnmarshalText([]byte(tt.system)); err != nil {
				t.Fatal(err)
			}
			addr := tt.start(t)
			r := trialtest.Run(t, c, func(s *runplan.Spec) {
				s.External, s.Login.Token = &runplan.External{Addr: addr, Stream: tt.stream, StreamNamed: true}, "bench:secret"
			})
			trialtest.MustBeComplete(t, r)
			want := "cannot rule out that others publish to " + tt.stream + " or that the server discards the load"
			if said := strings.Join(r.Warnings, "\n"); strings.Count(said, want) != 1 || !r.Has(finding.CodeNotRuledOut) {
				t.Errorf("want %q once in\n%s", want, said)
			}
			t.Log(strings.Join(r.Warnings, "\n"))
			if err := systemtest.Check(t, addr, "bench:secret", c, systemtest.WithStream("other")); (err == nil) != tt.silent {
				t.Errorf("without the right to publish: %v", err)
			}
			c.NoSubscribers = false
			if err := systemtest.Check(t, addr, "bench:secret", c, systemtest.WithStream(tt.stream)); err == nil {
				t.Error("a load with subscribers was not refused")
			}
		})
	}
}

// Without subscribers the bench subscribes only to listen, which must not drain a push consumer that it cannot see.
func TestListeningConsumesNothing(t *testing.T) {
	racetest.Heavy(t)
	const stored = 20
	addr := natsWithRights(`"out"`, `">"`)(t)
	conn, err := nats.Connect("root:secret@" + addr)
	must(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	must(t, err)
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders"})
	must(t, err)
	for range stored {
		_, err := js.Publish(t.Context(), "orders", []byte("order"))
		must(t, err)
	}
	billing, err := stream.CreatePushConsumer(t.Context(), jetstream.ConsumerConfig{
		Durable: "billing", DeliverSubject: "out", AckPolicy: jetstream.AckNonePolicy,
	})
	must(t, err)
	must(t, systemtest.Check(t, addr, "bench:secret", workload.Case{System: workload.SystemNATS, NoSubscribers: true}, systemtest.WithStream("out")))
	info, err := billing.Info(t.Context())
	must(t, err)
	if info.NumPending != stored {
		t.Errorf("the consumer has %d messages left, want %d", info.NumPending, stored)
	}
}
