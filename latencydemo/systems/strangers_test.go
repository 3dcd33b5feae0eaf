package systems_test

import (
	"cmp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/client"
	"felix/client/endpoint"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

func strangerOfFelix(t *testing.T, s *runplan.Spec, payload []byte) error {
	ctx, x := t.Context(), s.External
	trust, err := endpoint.ClientTLS(endpoint.ClientTLSOptions{CAPEM: s.Login.CAPEM})
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, client.Config{Addr: x.Addr, TLS: trust, Tenant: x.Tenant, Token: s.Login.Token, PublishConnPool: 1})
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	pub, err := c.NewPublisher(ctx)
	if err != nil {
		return err
	}
	ack, err := pub.Publish(ctx, client.Scope{Tenant: x.Tenant, Namespace: x.Namespace, Stream: x.Stream}, [][]byte{payload}, client.AckPerBatch)
	if err != nil {
		return err
	}
	return ack.Wait(ctx)
}

func subjectOfStranger(s *runplan.Spec) string {
	if s.Case.Subjects > 0 {
		return s.External.Stream + cmp.Or(s.Case.System.Traits().Separator, ".") + "1"
	}
	return s.External.Stream
}

func strangerOfNATS(_ *testing.T, s *runplan.Spec, payload []byte) error {
	conn, err := nats.Connect(s.External.Addr, nats.Timeout(time.Minute))
	if err != nil {
		return err
	}
	defer conn.Close()
	if s.Case.System == workload.SystemJetStream {
		_, err = conn.Request(subjectOfStranger(s), payload, time.Minute)
		return err
	}
	// A responder that answered this would show among the replies of the first publisher.
	if err := conn.PublishRequest(subjectOfStranger(s), s.External.Stream+".reply.0", payload); err != nil {
		return err
	}
	return conn.Flush()
}

func strangerOfRedis(t *testing.T, s *runplan.Spec, payload []byte) error {
	conn := systemtest.RedisClient(t, s.External.Addr)
	defer conn.Close()
	if s.Case.System == workload.SystemRedis {
		return conn.Do(t.Context(), "PUBLISH", subjectOfStranger(s), string(payload)).Err
	}
	return conn.Do(t.Context(), "XADD", s.External.Stream, "*", "payload", string(payload)).Err
}

func strangerOfMQTT(t *testing.T, s *runplan.Spec, payload []byte) error {
	connect := &packets.Connect{ProtocolName: "MQTT", ProtocolVersion: 5, CleanStart: true, ClientID: "stranger"}
	mqttExchange(t, s.External.Addr, connect, &packets.Publish{Topic: subjectOfStranger(s), Payload: payload}, &packets.Pingreq{})
	return nil
}

func TestStrangersOnFelix(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	systemtest.Cross(t, workload.SystemFelix, systemtest.Shared(felixHabit("shared", "ack_on_commit=true"), strangerOfFelix)...)
}

func TestStrangersOnOurOwnStreamAreMisaddressed(t *testing.T) {
	t.Parallel()
	own := systemtest.Disturbed(felixHabit("own", "ack_on_commit=true"), strangerOfFelix)
	own.Skips = func(c *workload.Case) bool { return c.Fanout < 2 }
	failures := systemtest.Failures(t, workload.SystemFelix, own)
	for _, run := range []string{"several subscribers", "replies"} {
		if err := failures[run]; err == nil || !strings.Contains(err.Error(), "misaddressed") {
			t.Errorf("%s: %v, want misaddressed messages", run, err)
		}
	}
}

func TestStrangersOnOtherSystems(t *testing.T) {
	racetest.Heavy(t)
	startNATS := configured("nats-server", "-c", "listen: \"127.0.0.1:%d\"\njetstream { store_dir: store }\n", nil)
	startRedis := configured("redis-server", "", "bind 127.0.0.1\nport %d\nsave \"\"\n", nil)
	for _, tt := range []struct {
		system   string
		start    func(*testing.T) string
		stranger systemtest.Stranger
	}{
		{"nats", startNATS, strangerOfNATS},
		{"jetstream", startNATS, strangerOfNATS},
		{"mqtt", configured("mosquitto", "-c", openMosquitto+"set_tcp_nodelay true\nsys_interval 1\n", nil), strangerOfMQTT},
		{"redis", startRedis, strangerOfRedis},
		{"redis-streams", startRedis, strangerOfRedis},
	} {
		var system workload.System
		if err := system.UnmarshalText([]byte(tt.system)); err != nil {
			t.Fatal(err)
		}
		systemtest.Cross(t, system, systemtest.Shared(systemtest.Habit{Name: tt.system, Start: tt.start}, tt.stranger)...)
	}
}

// keepPublishing lets somebody else publish until the test ends.
func keepPublishing(t *testing.T, s runplan.Spec, publish systemtest.Stranger) {
	stop := make(chan struct{})
	var publishing sync.WaitGroup
	t.Cleanup(func() { close(stop); publishing.Wait() })
	publishing.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(50 * time.Millisecond):
				if err := publish(t, &s, []byte("order")); err != nil {
					t.Errorf("the stranger: %v", err)
				}
			}
		}
	})
}

// No middle runs here, since the refusal must come before a message is sent through the path.
func TestStreamOnWhichOthersPublishIsRefused(t *testing.T) {
	racetest.Heavy(t)
	startNATS := configured("nats-server", "-c", "listen: \"127.0.0.1:%d\"\n", nil)
	startRedis := configured("redis-server", "", "bind 127.0.0.1\nport %d\nsave \"\"\n", nil)
	for name, tt := range map[string]struct {
		c        workload.Case
		to, hint string
		path     *runplan.Path
	}{
		"latency":          {to: "orders", hint: "leave out --stream"},
		"publishing alone": {c: workload.Case{NoSubscribers: true}, to: "orders", hint: "leave out --stream"},
		"a further stream": {c: workload.Case{Streams: 3}, to: "orders-2", hint: "leave out --stream"},
		"a subject":        {c: workload.Case{Subjects: 3}, to: "orders", hint: "leave out --stream"},
		"a near end":       {path: &runplan.Path{Stream: "out"}, to: "orders", hint: "that nobody else writes"},
	} {
		for system, server := range map[workload.System]struct {
			start    func(*testing.T) string
			stranger systemtest.Stranger
		}{workload.SystemNATS: {startNATS, strangerOfNATS}, workload.SystemRedis: {startRedis, strangerOfRedis}} {
			t.Run(name+", "+system.String(), func(t *testing.T) {
				c, addr := tt.c, server.start(t)
				c.System = system
				keepPublishing(t, runplan.Spec{Case: c, AllowUnchecked: true, External: &runplan.External{Addr: addr, Stream: tt.to}}, server.stranger)
				err := systemtest.Check(t, addr, "", c, systemtest.WithStream("orders"), func(s *runplan.Spec) { s.Path = tt.path })
				systemtest.WantUsageError(t, err, "somebody else publishes to "+tt.to, tt.hint)
			})
		}
	}
}

func TestRefusalBesideAWriterNamesTheTwin(t *testing.T) {
	racetest.Heavy(t)
	addr := configured("nats-server", "-c", "listen: \"127.0.0.1:%d\"\njetstream { store_dir: store }\n", nil)(t)
	conn, err := nats.Connect(addr)
	must(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	must(t, err)
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", MaxMsgs: 1e6})
	must(t, err)
	c := workload.Case{System: workload.SystemJetStream}
	keepPublishing(t, runplan.Spec{Case: c, AllowUnchecked: true, External: &runplan.External{Addr: addr, Stream: "orders"}}, strangerOfNATS)
	err = systemtest.Check(t, addr, "", c, systemtest.WithStream("orders"))
	systemtest.WantUsageError(t, err, "somebody else publishes to orders", "its twin with --system-set max_msgs=1000000")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
