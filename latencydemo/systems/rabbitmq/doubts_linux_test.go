package rabbitmq

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func testNamesItsDoubts(t *testing.T, m managed) {
	drivertest.NamesItsDoubts(t, "rabbitmq", drivertest.Rights{
		Each: []string{"api", "monitoring", "configure", "read"}, TooMany: 500,
		Without: func(t *testing.T, right string) drivertest.Endangered {
			o, short, far := m.owner(t), "short-"+rand.Text(), "far-"+rand.Text()
			o.queue(short, false, amqp.Table{"x-max-length": 200}, 20)
			o.queue(far, false, nil, 0)
			must(t, o.ch.QueueBind(far, short, "amq.direct", false, nil))
			o.await("queues/%2F/"+short, `"messages_ready":20`, "effective_policy_definition")
			o.await("queues/%2F/"+far, "effective_policy_definition")
			o.call("PUT", "users/bench", fmt.Sprintf(`{"password": "pw", "tags": %q}`, phrase.Either(right == "monitoring", "management", "monitoring")))
			o.call("PUT", "permissions/%2F/bench", fmt.Sprintf(`{"configure": %q, "write": ".*", "read": %q}`,
				phrase.Either(right == "configure", "latencydemo", ".*"), phrase.Either(right == "read", far, ".*")))
			e := drivertest.Endangered{
				Addr: m.Addr, Token: "bench:pw", Stream: "amq.direct/" + short, SubStream: far,
				Intact: func(*testing.T) bool { return o.takeStock(short).Orders == 20 },
			}
			if right != "api" {
				e.Admin = m.api
			}
			return e
		},
	})
}

// A stream was taken for empty, although any load can remove the oldest messages of a full one.
func testLimitedStream(t *testing.T, o *owner) {
	o.queue("log", false, amqp.Table{"x-queue-type": "stream", "x-max-length-bytes": 2_000_000}, 20)
	o.await("queues/%2F/log", "effective_policy_definition")
	c := caseWith(t)
	c.Payload = 10_000
	r, err := tryAsUsers(t, o.Server, c, func(spec *runplan.Spec) {
		o.spec(withAdmin, "amq.direct/log", "log")(spec)
		spec.Sizes.Total, spec.Sizes.Warmup = 20, 0
	})
	systemtest.WantOutcome(t, r, err, systemtest.Refused)

	// A quiet second passed for the end of a stream without messages of others.
	o.queue("quiet", false, amqp.Table{"x-queue-type": "stream", "x-max-length-bytes": 2_000_000}, 0)
	o.await("queues/%2F/quiet", "effective_policy_definition")
	_, err = tryAsUsers(t, o.Server, c, func(spec *runplan.Spec) {
		o.spec(withAdmin, "amq.direct/quiet", "quiet")(spec)
		trialtest.Checked(spec)
	})
	systemtest.WantUsageError(t, err, "AMQP does not tell where a stream ends", "no right or setting settles")
}

// Without the management API, a policy may limit the queue. That matters only to the messages of others.
func testLeftoversOfTheBench(t *testing.T, o *owner) {
	o.queue("leftovers", false, nil, 0)
	must(t, o.ch.Publish("", "leftovers", false, false, amqp.Publishing{Body: measure.Marker(0)}))
	eventually(t, "the marker waits", func() bool { return o.counts("leftovers").Messages == 1 })
	o.wantRun(overAMQP, "amq.direct/leftovers", "leftovers", "")
}

// Messages that the statistics lacked, or whose size only the management API tells, were taken to have no size.
func testLargeOrders(t *testing.T, o *owner) {
	const orders, size = 20, 100_000
	for name, tt := range map[string]struct {
		rights  rights
		limit   int
		refusal string
	}{
		"full":           {withAdmin, orders*size + 1000, "push out"},
		"full-unweighed": {overAMQP, orders*size + 1000, "cannot see how much"},
		"half-full":      {withAdmin, 2 * orders * size, ""},
	} {
		o.queue(name, false, amqp.Table{"x-max-length-bytes": tt.limit}, 0)
		o.queue(name+"-far", false, nil, 0)
		must(t, o.ch.QueueBind(name+"-far", name, "amq.direct", false, nil))
		for range orders {
			must(t, o.ch.Publish("", name, false, false, amqp.Publishing{Body: make([]byte, size)}))
		}
		o.send(name, 1)
		from := phrase.Either(tt.rights == withAdmin, "amq.direct/"+name, name)
		if o.wantRun(tt.rights, from, name+"-far", tt.refusal); o.counts(name).Messages <= orders {
			t.Errorf("queue %s has lost orders", name)
		}
	}
}

// All messages since the node's latest statistics were charged, although the subscribers had long acknowledged them.
func testOnlyTheBacklogIsCharged(t *testing.T, o *owner) {
	defer o.leaveMemory(1 << 30)
	for name, tt := range map[string]struct {
		edit func(*driver.Case)
		want systemtest.Outcome
	}{
		"read":            {func(*driver.Case) {}, systemtest.Complete},
		"read by a group": {func(c *driver.Case) { c.GroupSize = 2 }, systemtest.Complete},
		"one of two stalls": {
			func(c *driver.Case) { c.Fanout, c.Overload, c.Stall = 2, true, levels.Stalls{{For: 10 * time.Second}} }, systemtest.Stopped,
		},
		"persistent":    {func(c *driver.Case) { c.SystemSet = map[string]string{deliveryMode: "persistent"} }, systemtest.Stopped},
		"kept in a log": {func(c *driver.Case) { c.SystemSet = map[string]string{queueType: "quorum"} }, systemtest.Stopped},
	} {
		t.Run(name, func(t *testing.T) {
			o.leaveMemory(246e6)
			c := driver.Case{System: caseWith(t).System, Rate: 500, Payload: 64 << 10, Awake: workload.AwakeOff}
			tt.edit(&c)
			r, err := tryAsUsers(t, o.Server, c, func(spec *runplan.Spec) {
				o.spec(withAdmin, "", "")(spec)
				spec.Sizes.Total = 5000
			})
			systemtest.WantOutcome(t, r, err, tt.want)
		})
	}
}
