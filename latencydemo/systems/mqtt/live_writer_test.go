package mqtt_test

import (
	"fmt"
	"strings"
	"sync/atomic"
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

// ordersWithWorker has a subscriber with QoS 1 that takes a time for each message.
func ordersWithWorker(t *testing.T, readEvery time.Duration) systemtest.UsersStream {
	addr := mqtt.StartMosquitto(t, "", "").Addr
	worker, shop := addDevice(t, addr, "orders"), connectNeighbour(t, addr, "shop")
	var hurry atomic.Bool
	handled := make(chan []string, 1)
	go func() {
		var orders []string
		defer func() { handled <- orders }()
		for p, err := packets.ReadPacket(worker); err == nil; p, err = packets.ReadPacket(worker) {
			m, ok := p.(*packets.PublishPacket)
			if !ok {
				continue
			}
			if text := string(m.Payload); text == "end" {
				return
			} else if strings.HasPrefix(text, "order") {
				orders = append(orders, text)
			}
			if !hurry.Load() {
				time.Sleep(readEvery)
			}
			// If this fails, so does the next read.
			_ = (&packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: m.MessageID}).Write(worker)
		}
	}()
	write := func(payload string) error {
		header := packets.FixedHeader{MessageType: packets.Publish, Qos: 1}
		err := (&packets.PublishPacket{FixedHeader: header, MessageID: 1, TopicName: "orders", Payload: []byte(payload)}).Write(shop)
		for acked := false; err == nil && !acked; {
			var p packets.ControlPacket
			p, err = packets.ReadPacket(shop)
			_, acked = p.(*packets.PubackPacket)
		}
		return err
	}
	return systemtest.UsersStream{Addr: addr, Write: write, Kept: func() []string {
		for hurry.Store(true); ; { // a full queue drops the end too
			if err := write("end"); err != nil {
				t.Fatal(err)
			}
			select {
			case orders := <-handled:
				return orders
			case <-time.After(100 * time.Millisecond):
			}
		}
	}}
}

// The load filled the queue of a subscriber that kept up with its own writer, and a valid run cost it a fifth of its messages.
func TestMQTTSparesALiveWriter(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	d := systemtest.Traffic{Earlier: true, WriteEvery: time.Second / 20, ReadEvery: time.Second / 100, Load: workload.Case{Rate: 1000}}
	d.MustSpare(t, workload.SystemMQTT, ordersWithWorker(t, d.ReadEvery))
	tryDrawnWriters(t, 2)
}

func TestMQTTSparesDrawnWriters(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	tryDrawnWriters(t, 24)
}

func tryDrawnWriters(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := systemtest.DrawTraffic(seed)
			d.MustSpare(t, workload.SystemMQTT, ordersWithWorker(t, d.ReadEvery))
		})
	}
}

// The load began right after one count, and the run ended as valid before the next.
func TestMQTTVerdictWaitsForTheCountOfDrops(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, c := range []workload.Case{{}, {NoSubscribers: true}} {
		t.Run(c.Outcome(), func(t *testing.T) {
			t.Parallel()
			addr := mqtt.StartMosquitto(t, "sys_interval 5\nmax_queued_messages 100", "").Addr
			addDevice(t, addr, "#")
			c.Rate = 1000
			spec := specOn(addr, c)
			spec.Sizes.Total = 300
			r := trialtest.Run(t, c, func(s *runplan.Spec) { *s = spec })
			if r.MainFinding().Code != finding.CodeHarmed {
				t.Errorf("reasons %q, warnings %q; want harm", r.Reasons, r.Warnings)
			}
		})
	}
}

func TestMQTTRefusesTheNameOfAGroup(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	err := systemtest.Check(t, mqtt.StartMosquitto(t, "", "").Addr, "", workload.Case{System: workload.SystemMQTT}, func(s *runplan.Spec) {
		s.External.StreamNamed, s.Path = true, &runplan.Path{Stream: "$share/billing/orders"}
	})
	systemtest.WantUsageError(t, err, "would take the messages of that group", "without its group")
}
