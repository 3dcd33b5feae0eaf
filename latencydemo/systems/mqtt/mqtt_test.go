package mqtt_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/mqtt"
)

func TestMain(m *testing.M) { os.Exit(systemtest.Main(m, "../../..")) }

// An ACL without $SYS, which is the default of EMQX, once made a complete run invalid.
func TestMQTTWithoutSYS(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	r := systemtest.MustRunOn(t, mqtt.StartMosquitto(t, "", "topic readwrite latency"), "", workload.Case{System: workload.SystemMQTT})
	trialtest.MustBeComplete(t, r)
	if !r.Valid || r.Counts.Dropped.Subscriber != nil || r.Versions.Server != nil {
		t.Errorf("valid %v, drops %v, version %v: want a valid run with unknown drops and version",
			r.Valid, r.Counts.Dropped.Subscriber, r.Versions.Server)
	}
	if r.Promise.SlowReader != runrecord.SlowUnknown {
		t.Errorf("promise %v of a server that has not told its name", r.Promise)
	}
	if !slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, "drops are unknown") }) {
		t.Errorf("warnings %q: want one about the drops", r.Warnings)
	}
}

// A run that misses nothing needs no fresh count. Each trial of a gate once waited seconds for one.
func TestMQTTWithStaleCount(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := mqtt.StartMosquitto(t, "sys_interval 50", "")
	for _, alone := range []bool{false, true} {
		r := systemtest.MustRunOn(t, s, "", workload.Case{System: workload.SystemMQTT, NoSubscribers: alone})
		trialtest.MustBeComplete(t, r)
		if strings.Contains(strings.Join(r.Warnings, "\n"), "drops") {
			t.Errorf("warnings %q: want none about drops", r.Warnings)
		}
	}
}

// The count of a running server includes what it dropped in earlier runs.
func TestMQTTAsksUsersServer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := mqtt.StartMosquitto(t, "max_inflight_messages 7\nmax_queued_messages 10", "")
	slow := workload.Case{System: workload.SystemMQTT, Batch: 50, Acks: workload.AcksPerBatch, SystemSet: map[string]string{"max_inflight_messages": "1"}}
	if err := slow.Slow.Set("0:3000"); err != nil { // a hundred messages a second
		t.Fatal(err)
	}
	r := systemtest.MustRunOn(t, s, "", slow)
	missing := r.Counts.Expected - r.Counts.Delivered
	if dropped := r.Counts.Dropped.Subscriber; missing == 0 || dropped == nil || *dropped != missing {
		t.Errorf("%d messages are missing, and the drops are %v: want the same number, above 0; reasons %q", missing, dropped, r.Reasons)
	}

	r = systemtest.MustRunOn(t, s, "", workload.Case{System: workload.SystemMQTT, SystemSet: map[string]string{"max_inflight_messages": "200"}})
	missing = r.Counts.Expected - r.Counts.Delivered
	if dropped := r.Counts.Dropped.Subscriber; dropped == nil || *dropped != missing {
		t.Errorf("in the next run %d messages are missing, and the drops are %v", missing, dropped)
	}
	if got := r.Config.System["receive_maximum"]; fmt.Sprint(got.Value) != "7" || got.From != "server" {
		t.Errorf("receive_maximum is %+v, want 7 from the server", got)
	}
	if !r.Promise.SlowReaderAssumed {
		t.Errorf("promise %v: MQTT cannot ask for the length of the queue", r.Promise)
	}
	if v := r.Versions; v.Server == nil || !strings.HasPrefix(*v.Server, "mosquitto 2.") {
		t.Errorf("the server's version is %v, want mosquitto 2.x", v.Server)
	}
}

// What a server forbids must end the run before it begins, with the server's reason.
func TestMQTTRefusals(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		name, conf, acl string
		c               workload.Case
		want            string
	}{
		{"publish", "", "topic read latency", workload.Case{}, "not authorized (reason code 0x87)"},
		{"publish with QoS 0", "", "topic read latency", workload.Case{Acks: workload.AcksNone}, "not authorized (reason code 0x87)"},
		{"second topic", "", "topic readwrite latency", workload.Case{Streams: 2, Publishers: 2}, "topic latency-1: "},
		{"last of many topics", "", "topic readwrite #\ntopic deny latency-69", workload.Case{Streams: 70, Publishers: 70}, "latency-69"},
		{"read", "", "topic write latency", workload.Case{}, "delivered nothing"},
		{"publish with 3.1.1", "", "topic read latency", workload.Case{SystemSet: map[string]string{"version": "3.1.1"}}, "delivered nothing"},
		{"login", "allow_anonymous false", "", workload.Case{}, "refused the login: Not authorized"},
		{"QoS", "max_qos 0", "", workload.Case{}, "grants QoS 0, and the run needs QoS 1"},
		{"size", "max_packet_size 1000", "", workload.Case{Payload: 1000}, "at most 1000 bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.c.System = workload.SystemMQTT
			tt.c.Topology, tt.c.SystemSet = workload.TopologyExternal, runplan.WithTLSOff(tt.c.SystemSet)
			_, err := trialtest.Try(t.Context(), tt.c, func(s *runplan.Spec) {
				s.External = &runplan.External{Addr: mqtt.StartMosquitto(t, tt.conf, tt.acl).Addr, Stream: "latency", StreamNamed: tt.c.Streams > 2}
				s.Sizes.IdleTimeout = 0 // for which the check waits for its message
			})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want an error with %q", err, tt.want)
			}
		})
	}
}

// mosquitto drops nothing while its limit of messages in flight is 0, unless the client sends a Receive Maximum.
func TestMQTTQueueLimit(t *testing.T) {
	racetest.Heavy(t)
	for name, acks := range map[string]workload.Acks{"QoS 0": workload.AcksNone, "QoS 1": workload.AcksPerMessage} {
		t.Run(name, func(t *testing.T) {
			drivertest.SlowReader(t, workload.Case{System: workload.SystemMQTT, Acks: acks, SystemSet: map[string]string{"max_queued_messages": "500"}})
		})
		t.Run(name+" of 3.1.1", func(t *testing.T) {
			set := map[string]string{"max_queued_messages": "500", "version": "3.1.1"}
			drivertest.SlowReader(t, workload.Case{System: workload.SystemMQTT, Acks: acks, SystemSet: set})
		})
	}
}

// On the MQTT port of nats-server, which speaks only 3.1.1, a run ended with "subscriber 0.0: EOF".
func TestMQTTFallsBack(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	addr := fmt.Sprintf("127.0.0.1:%d", servertest.FreePort(t))
	conf := fmt.Sprintf("server_name: one\nauthorization { token: open-sesame }\nmqtt { listen: %q }", addr)
	nats := servertest.Start(t, "jetstream", servertest.Options{NoTLS: true, NoLogin: true, Config: conf})
	servertest.WaitFor(t, addr)
	s := &driver.Server{Addr: addr, Pid: nats.Pid}
	for _, tt := range []struct {
		acks     workload.Acks
		qos, ack string
	}{
		{workload.AcksNone, "1", runrecord.AckNone},
		{workload.AcksPerBatch, "1", runrecord.AckReceived},
		{workload.AcksPerBatch, "2", runrecord.AckOnce},
	} {
		set := map[string]string{"qos": tt.qos, "max_queued_messages": "0"}
		r := systemtest.MustRunOn(t, s, "open-sesame", workload.Case{System: workload.SystemMQTT, Batch: 50, Fanout: 2, Acks: tt.acks, SystemSet: set})
		trialtest.MustBeComplete(t, r)
		systemtest.WantSettings(t, r, map[string]string{"protocol": "MQTT 3.1.1, server", "max_inflight_messages": "0, assumed: policy lossless, default 20"})
		if r.Promise.Ack != tt.ack || !r.Promise.SlowReaderAssumed {
			t.Errorf("promise %v, want ack %s, and an assumption about slow readers", r.Promise, tt.ack)
		}
	}
	_, err := systemtest.TryOn(t, s, "open-sesame", workload.Case{System: workload.SystemMQTT, SystemSet: map[string]string{"version": "5"}})
	systemtest.WantUsageError(t, err, "speaks MQTT 3.1.1", "version=3.1.1")
	_, err = systemtest.TryOn(t, s, "open-barley", workload.Case{System: workload.SystemMQTT})
	systemtest.WantUsageError(t, err, "refused the login", "check the password")
}

func TestMQTTVersions(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for version, want := range map[string]string{"auto": "MQTT 5", "5": "MQTT 5", "3.1.1": "MQTT 3.1.1"} {
		set := map[string]string{"version": version, "qos": "2"}
		r := trialtest.Run(t, workload.Case{System: workload.SystemMQTT, Batch: 16, Publishers: 2, Acks: workload.AcksPerBatch, SystemSet: set}, nil)
		trialtest.MustBeComplete(t, r)
		systemtest.WantSettings(t, r, map[string]string{"protocol": want + ", server"})
	}
}

// The clients announced a Receive Maximum of 20, which behind a distance decided the rate.
func TestMQTTRaisesItsWindowOnUsersServer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := mqtt.StartMosquitto(t, "max_keepalive 30", "")
	c := workload.Case{System: workload.SystemMQTT, SystemSet: map[string]string{"max_queued_messages": "0"}}
	systemtest.WantSettings(t, systemtest.MustRunOn(t, s, "", c), map[string]string{
		"max_inflight_messages": "0, policy lossless, default 20", "keep_alive": "60s, default", "server_keep_alive": "30s, server",
	})

	// Here a wider window than the server's would lose messages.
	c.Batch, c.Acks = 100, workload.AcksPerBatch
	c.SystemSet = map[string]string{"max_queued_messages": "0", "version": "3.1.1", "qos": "2", "keep_alive": "30s"}
	trialtest.MustBeComplete(t, systemtest.MustRunOn(t, s, "", c))
}
