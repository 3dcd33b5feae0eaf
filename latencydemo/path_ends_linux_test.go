package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// A stream that was read under another name passed for a path.
func TestPathWithoutAMiddle(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	js, keys := servertest.Start(t, "jetstream", openServer), servertest.Start(t, "redis", openServer)
	createStreams(t, js, jetstream.StreamConfig{Name: "A", Subjects: []string{"a.>", "in", "out"}})
	alias := func(s *servertest.Server) string {
		return "--broker " + s.URL + " --sub-broker " + strings.Replace(s.URL, "127.0.0.1", "localhost", 1)
	}
	for _, flags := range []string{
		"--system jetstream --stream a.x --sub-stream A --broker " + js.URL,
		"--system jetstream --stream A --sub-stream a.latencydemo --check " + alias(js),
		"--system nats --stream b --sub-stream b " + alias(js),
		"--system redis-streams --stream b --sub-stream b " + alias(keys) + "/0",
	} {
		if _, said := start(t, strings.Fields(flags)...).finish(t, exit.Usage); !strings.Contains(said, "nothing lies between") {
			t.Errorf("%s: %s\nwant that nothing lies between", flags, said)
		}
	}
	start(t, append(relay(t, js, passAll), "--check")...).finish(t, 0) // between two subjects of one stream
}

var oneLostTwoOwed = passage{
	Delivered: 197, Missing: 1, Owed: 2, NearHolds: exactly(3), FarHolds: exactly(0), Faults: []string{"path: path-missing"},
}

// Messages that a killed relay had not acknowledged were called lost, although they came after the ack_wait.
func TestPathAwaitsWhatTheNearEndOwes(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		ackWait time.Duration
		drops   []int // which the relay acknowledges
		want    passage
	}{
		"soon":     {3 * time.Second, nil, passage{Delivered: 200, Reordered: 2}},
		"too late": {time.Hour, []int{3}, oneLostTwoOwed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := servertest.Start(t, "jetstream", openServer)
			js := createStreams(t, s, jetstream.StreamConfig{Name: "in"}, jetstream.StreamConfig{Name: "out"})
			_, err := js.CreateConsumer(t.Context(), "in", jetstream.ConsumerConfig{Durable: "abandoned"})
			must(t, err)
			consumer, err := js.CreateConsumer(t.Context(), "in", jetstream.ConsumerConfig{Durable: "relay", AckWait: tt.ackWait})
			must(t, err)
			consuming, err := consumer.Consume(func(m jetstream.Msg) {
				if about, _ := m.Metadata(); about.NumDelivered == 1 && at(drop, 50, 51).of(m.Data()) == nil {
					return
				}
				for _, payload := range at(drop, tt.drops...).of(m.Data()) {
					_ = js.Conn().Publish("out", payload) // the run misses it
				}
				_ = m.Ack() // or it comes twice
			})
			must(t, err)
			defer consuming.Stop()
			wantPassage(t, runOnPath(t, s.Flags(), smallRun, strings.Fields("--stream in --sub-stream out --idle-timeout 2s")), tt.want)
		})
	}
}

// What the near broker dropped from the queue of its bridge was lost without a cause.
func TestPathNamesTheDropsOfTheNearBroker(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	hub := servertest.Start(t, "mqtt", openServer)
	edge := servertest.Start(t, "mqtt", servertest.Options{NoTLS: true, NoLogin: true, Config: fmt.Sprintf(
		"max_queued_messages 100\nconnection hub\naddress %s\nnotifications false\ntopic # out 1 plant/ hub/", hub.Addr)})
	r := runOnPath(t, edge.Flags(), strings.Fields("--stream plant/7 --sub-stream hub/7 --rate 200 --warmup 10 --allow-unchecked"),
		[]string{"--system-set", "ping_timeout=30s"}, // a subscriber that left the frozen hub would miss more
		[]string{"--sub-broker", hub.URL, "--fault", fmt.Sprintf("at=1s,run=kill -STOP %d; sleep 1.5; kill -CONT %[1]d", hub.Pid)})
	if diff := cmp.Diff([]int64{r.Counts.Lost, 0}, []int64{r.Path.Near.Dropped, r.Path.Far.Dropped}); diff != "" || r.Counts.Lost == 0 {
		t.Errorf("%d lost; drops at both ends (-want +got)\n%s", r.Counts.Lost, diff)
	}
}
