package mqtt_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// isTenth picks one in ten of the measured messages. It spares replies.
func isTenth(topic string, payload []byte) bool {
	stamp, err := stamped.ParseStamp(payload)
	return err == nil && !strings.Contains(topic, "reply") && stamp.Phase == stamped.PhaseMeasure && stamp.Seq%10 == 7
}

// deliverOrShed drops a tenth of the deliveries if the server has that habit.
func (sub *subscription) deliverOrShed(topic string, payload []byte, qos byte) {
	if a := sub.server; a.shedsTenth && isTenth(topic, payload) {
		a.shed++
		return
	}
	sub.deliver(topic, payload, min(qos, sub.qos))
}

// keepTelling sends one of mosquitto's statistics until the client is gone.
func (s *session) keepTelling(topic string, uptime int) {
	a := s.server
	value := map[string]string{
		"$SYS/broker/version": "mosquitto version 2.0.18", "$SYS/broker/uptime": fmt.Sprint(uptime, " seconds"),
		"$SYS/broker/publish/messages/dropped": fmt.Sprint(a.shed), "$SYS/broker/store/messages/count": "0",
	}[topic]
	if value == "" || s.offline {
		return
	}
	s.deliver(topic, []byte(value), 0)
	time.AfterFunc(200*time.Millisecond, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		s.keepTelling(topic, uptime+1)
	})
}

// refuse answers a publish of MQTT 5 with an error if the server has that habit.
func (s *session) refuse(topic string, id, payload []byte) (refused bool) {
	if refused = s.server.refusesTenth && isTenth(topic, payload); refused {
		s.unacked--
		s.send(firstByte(packets.PUBACK), id, []byte{packets.PubackQuotaExceeded})
	}
	return refused
}

func TestFirstLineOfEveryKindHasTheDrops(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	allow := func(c *workload.Case) { c.Policy = workload.PolicyProduction }
	systemtest.LeadsWithDrops(t, workload.SystemMQTT,
		systemtest.Habit{
			Name: "sheds", Start: habits{shedsTenth: true}.addr, Edit: allow,
			Spec: func(_ *testing.T, s *runplan.Spec) { s.Sizes.IdleTimeout = workload.DefaultIdleTimeout },
			// A closed loop of requests cannot go on without its reply.
			Skips: func(c *workload.Case) bool { return c.NoSubscribers || c.Reply && c.Rate == 0 },
		},
		systemtest.Habit{
			Name: "refuses", Start: habits{refusesTenth: true}.addr, Edit: allow,
			Skips: func(c *workload.Case) bool { return !c.NoSubscribers },
		})
}
