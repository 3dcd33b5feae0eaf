package mqtt_test

import (
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/mqtt"
)

// request sends a packet, and reads up to the first answer of a kind.
func request[Answer packets.ControlPacket](n neighbour, send func()) {
	send()
	for answered := false; !answered; {
		p, err := packets.ReadPacket(n)
		if err != nil {
			n.t.Fatal(err)
		}
		_, answered = p.(Answer)
	}
}

// addDevice returns a subscriber that reads nothing more.
func addDevice(t *testing.T, addr, filter string) neighbour {
	device := connectNeighbour(t, addr, "device")
	request[*packets.SubackPacket](device, func() { device.subscribe(filter) })
	return device
}

// deviceGetsOrder reports whether the queue of the offline device has room for a further message.
func deviceGetsOrder(t *testing.T, addr string) bool {
	shop := connectNeighbour(t, addr, "shop")
	publish := func(payload string) {
		request[*packets.PubackPacket](shop, func() {
			header := packets.FixedHeader{MessageType: packets.Publish, Qos: 1}
			shop.send(&packets.PublishPacket{FixedHeader: header, MessageID: 1, TopicName: "orders", Payload: []byte(payload)})
		})
	}
	publish("order")
	for device := connectNeighbour(t, addr, "device"); ; publish("end") {
		p, err := packets.ReadPacket(device)
		if err != nil {
			t.Fatal(err)
		}
		if m, ok := p.(*packets.PublishPacket); ok {
			if text := string(m.Payload); text == "order" || text == "end" {
				return text == "order"
			}
			device.send(&packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: m.MessageID})
		}
	}
}

// The marker of a refused run took the last place in the queue of an offline session.
func TestRefusedRunLeavesQueuesAlone(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		filter  string
		waiting int
		want    finding.Code
	}{
		"one free place":   {"#", 2, finding.CodeNotRuledOut},
		"of another topic": {filter: "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := mqtt.StartMosquitto(t, "max_queued_messages 3\nmax_inflight_messages 1", "").Addr
			addDevice(t, addr, tt.filter).Close()
			shop := connectNeighbour(t, addr, "shop")
			for range tt.waiting {
				request[*packets.PubackPacket](shop, func() {
					header := packets.FixedHeader{MessageType: packets.Publish, Qos: 1}
					shop.send(&packets.PublishPacket{FixedHeader: header, MessageID: 1, TopicName: "orders", Payload: []byte("earlier")})
				})
			}
			err := systemtest.Check(t, addr, "", workload.Case{System: workload.SystemMQTT}, trialtest.Checked)
			if finding.CodeOf(err) != tt.want || (err == nil) != (tt.waiting == 0) {
				t.Errorf("got %v, want the code %q", err, tt.want)
			}
			if !deviceGetsOrder(t, addr) {
				t.Error("the device has lost an order")
			}
		})
	}
}

const allTopics = "topic readwrite #\n"

func TestMQTTNamesItsDoubts(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	drivertest.NamesItsDoubts(t, "mqtt", drivertest.Rights{
		Each: []string{"#", "version", "uptime", "clients/#", "clients/disconnected", "publish/#"}, TooMany: 1500,
		Without: func(t *testing.T, right string) drivertest.Endangered {
			addr := mqtt.StartMosquitto(t, "", allTopics+"topic read $SYS/broker/#\ntopic deny $SYS/broker/"+right).Addr
			addDevice(t, addr, "#").Close()
			return drivertest.Endangered{Addr: addr, Stream: "orders", Intact: func(t *testing.T) bool { return deviceGetsOrder(t, addr) }}
		},
	})
}

// Each run took the queue of an offline session for empty, so that a few of them filled it.
func TestMQTTRunsAddUp(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	addr := mqtt.StartMosquitto(t, "", "").Addr
	addDevice(t, addr, "#").Close()
	for _, want := range []systemtest.Outcome{systemtest.Doubted, systemtest.Refused} {
		c := workload.Case{Rate: 1000}
		spec := specOn(addr, c)
		spec.Sizes.Total = 600
		r, err := trialtest.Try(t.Context(), c, func(s *runplan.Spec) { *s = spec })
		systemtest.WantOutcome(t, r, err, want)
	}
	if !deviceGetsOrder(t, addr) {
		t.Error("the device has lost a message")
	}
}

// The server's count of drops includes those for the run's own subscribers.
func TestMQTTOwnDropsAreNoHarm(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	addr := mqtt.StartMosquitto(t, "max_queued_messages 10", "").Addr
	logger := connectNeighbour(t, addr, "logger")
	request[*packets.SubackPacket](logger, func() { // with QoS 0, its socket takes the whole load
		header := packets.FixedHeader{MessageType: packets.Subscribe, Qos: 1}
		logger.send(&packets.SubscribePacket{FixedHeader: header, MessageID: 1, Topics: []string{"#"}, Qoss: []byte{0}})
	})
	c := workload.Case{Rate: 100, Overload: true, Stall: levels.Stalls{{For: time.Second}}, SystemSet: map[string]string{"max_inflight_messages": "1"}}
	r := runOn(t, addr, c, func(z *runplan.Sizes) { z.Total = 500 })
	if r.Counts.Delivered == r.Counts.Expected || r.Has(finding.CodeHarmed) || r.Has(finding.CodeNoRoom) {
		t.Errorf("%d of %d delivered, reasons %q; want drops, but no harm", r.Counts.Delivered, r.Counts.Expected, r.Reasons)
	}
}

// A valid run filled the queue of an offline session, often without a word, and went on while the server dropped messages.
func TestMQTTBesideADevice(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	const expiry = 65 * time.Second // of the statistics before mosquitto 2.0.16
	type settings = map[string]string
	for name, tt := range map[string]struct {
		filter, conf, acl string
		online            bool
		idle              time.Duration
		c                 workload.Case
		want              systemtest.Outcome
	}{
		"offline":                    {filter: "#", want: systemtest.Refused},
		"with the default interval":  {filter: "#", conf: "sys_interval 10", want: systemtest.Refused},
		"after the count's expiry":   {filter: "#", idle: expiry, want: systemtest.Refused},
		"in MQTT 3.1.1":              {filter: "#", c: workload.Case{SystemSet: settings{"version": "3.1.1"}}, want: systemtest.Refused},
		"without $SYS":               {filter: "#", acl: allTopics, want: systemtest.Doubted},
		"online and stuck":           {filter: "#", online: true, want: systemtest.Harmed},
		"online, after the expiry":   {filter: "#", online: true, conf: "max_queued_messages 0", idle: expiry, want: systemtest.Doubted},
		"with QoS 0":                 {filter: "#", c: workload.Case{Acks: workload.AcksNone}, want: systemtest.Doubted},
		"other topics":               {filter: "orders", want: systemtest.Complete},
		"other topics, without $SYS": {filter: "orders", acl: allTopics, want: systemtest.Complete},
		"with replies": {
			filter: "#", c: workload.Case{Reply: true, Fanout: 4, SystemSet: settings{"max_queued_messages": "9000"}}, want: systemtest.Refused,
		},
		"with a long queue": {
			filter: "#", conf: "max_queued_messages 9000", c: workload.Case{SystemSet: settings{"max_queued_messages": "9000"}}, want: systemtest.Doubted,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := mqtt.StartMosquitto(t, tt.conf, tt.acl).Addr
			if device := addDevice(t, addr, tt.filter); !tt.online {
				device.Close()
			}
			role.Sleep(t.Context(), tt.idle)
			tt.c.Rate = 1000
			spec := specOn(addr, tt.c)
			if spec.Sizes.Total = 2000; tt.want == systemtest.Harmed {
				spec.Sizes.Total = 30_000
			}
			r, err := trialtest.Try(t.Context(), tt.c, func(s *runplan.Spec) { *s = spec })
			systemtest.WantOutcome(t, r, err, tt.want)
			if tt.want == systemtest.Harmed && r.Counts.Published >= spec.Sizes.Total {
				t.Error("the drops have not stopped the load")
			}
			if !tt.online && tt.acl == "" && !deviceGetsOrder(t, addr) {
				t.Error("the device has lost a message")
			}
		})
	}
}

// A valid run with the account that the manual recommends cost an offline session all its later messages.
func TestMQTTDoubtsRefuseTheRun(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const account = allTopics + "user bench\ntopic "
	for name, tt := range map[string]struct {
		acl, filter   string
		c             workload.Case
		refusal, hint string
	}{
		"an offline session":       {account + "readwrite bench/#", "#", workload.Case{}, "crowds out", "nobody else subscribes"},
		"an assumed limit":         {account + "readwrite bench/#\ntopic read $SYS/#", "#", workload.Case{}, "offline session", "nobody else subscribes"},
		"a device's account":       {account + "write bench/#", "orders", workload.Case{NoSubscribers: true}, "others publish", "let the user read bench/x"},
		"no right to the topic":    {account + "readwrite other/#", "orders", workload.Case{}, "topic bench/x", "allow the user to read and write"},
		"sessions of other topics": {acl: account + "readwrite bench/#", filter: "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := mqtt.StartMosquitto(t, "", tt.acl).Addr
			addDevice(t, addr, tt.filter).Close()
			r, err := trialtest.Try(t.Context(), tt.c, func(s *runplan.Spec) {
				*s = specOn(addr, tt.c)
				s.Login.Token = "bench:pw"
				systemtest.WithStream("bench/x")(s)
				trialtest.Checked(s)
			})
			if tt.refusal == "" {
				systemtest.WantOutcome(t, r, err, systemtest.Complete)
			} else {
				systemtest.WantUsageError(t, err, tt.refusal, tt.hint)
			}
			if !deviceGetsOrder(t, addr) {
				t.Error("the device has lost a message")
			}
		})
	}
}
