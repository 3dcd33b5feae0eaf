package mqtt_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/mqtt"
)

// neighbour is an independent client with a persistent session.
type neighbour struct {
	net.Conn
	t *testing.T
}

func connectNeighbour(t *testing.T, addr, id string) neighbour {
	conn, err := net.Dial("tcp", addr)
	if err == nil {
		err = conn.SetDeadline(time.Now().Add(2 * time.Minute))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	n := neighbour{conn, t}
	n.send(&packets.ConnectPacket{
		FixedHeader: packets.FixedHeader{MessageType: packets.Connect}, ProtocolName: "MQTT", ProtocolVersion: 4, ClientIdentifier: id,
	})
	return n
}

func (n neighbour) send(p packets.ControlPacket) {
	if err := p.Write(n); err != nil {
		n.t.Fatal(err)
	}
}

func (n neighbour) subscribe(topic string) {
	n.send(&packets.SubscribePacket{
		FixedHeader: packets.FixedHeader{MessageType: packets.Subscribe, Qos: 1}, MessageID: 1, Topics: []string{topic}, Qoss: []byte{1},
	})
}

// await reads up to a message, and acknowledges nothing.
func (n neighbour) await(payload string) {
	n.t.Helper()
	for {
		p, err := packets.ReadPacket(n)
		if err != nil {
			n.t.Fatalf("no message %q: %v", payload, err)
		}
		if m, ok := p.(*packets.PublishPacket); ok && string(m.Payload) == payload {
			return
		}
	}
}

func TestMQTTBesideAnOfflineClient(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	wantDoubt := func(addr, topic string, acks workload.Acks, want string) {
		t.Helper()
		c := workload.Case{System: workload.SystemMQTT, Payload: 256, Rate: 1000, Acks: acks}
		r := trialtest.Run(t, c, func(spec *runplan.Spec) {
			if *spec = specOn(addr, c); topic != "" {
				systemtest.WithStream(topic)(spec)
			}
		})
		trialtest.MustBeComplete(t, r)
		if r.Has(finding.CodeNotRuledOut) != (want != "") || !strings.Contains(fmt.Sprint(r.Warnings), want) {
			t.Errorf("topic %q, acks %v: warnings %q, want the doubt %q", topic, acks, r.Warnings, want)
		}
	}
	addr, silent := mqtt.StartMosquitto(t, "", "").Addr, mqtt.StartMosquitto(t, "", "topic readwrite #").Addr
	watcher := connectNeighbour(t, addr, "watcher")
	watcher.subscribe("$SYS/broker/clients/disconnected")
	watcher.await("0")
	wantDoubt(addr, "orders", workload.AcksPerMessage, "")

	device := connectNeighbour(t, addr, "device")
	device.subscribe("orders")
	device.send(&packets.PublishPacket{
		FixedHeader: packets.FixedHeader{MessageType: packets.Publish, Qos: 1, Retain: true}, MessageID: 2, TopicName: "orders", Payload: []byte("kept"),
	})
	device.await("kept")
	device.Close()
	wantDoubt(silent, "", workload.AcksPerMessage, "")
	addDevice(t, silent, "orders").Close()
	wantDoubt(silent, "orders", workload.AcksPerMessage, "does not tell who subscribes")
	watcher.await("1")
	wantDoubt(addr, "orders", workload.AcksPerMessage, "1 offline session")
	wantDoubt(addr, "orders", workload.AcksNone, "whether they keep up")

	connectNeighbour(t, addr, "device").await("kept") // from its session
	watcher.subscribe("orders")
	watcher.await("kept") // as the retained message
}
