package rabbitmq

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// shovel moves messages from the queue "in", which the exchange amq.direct feeds, to the exchange amq.topic.
const shovel = `[{rabbitmq_shovel, [{shovels, [{path, [
	{source, [{protocol, amqp091}, {uris, ["amqp://"]}, {queue, <<"in">>}, {declarations, [
		{'queue.declare', [{queue, <<"in">>}, durable]},
		{'queue.bind', [{queue, <<"in">>}, {exchange, <<"amq.direct">>}, {routing_key, <<"new">>}]}]}]},
	{destination, [{protocol, amqp091}, {uris, ["amqp://"]},
		{publish_fields, [{exchange, <<"amq.topic">>}, {routing_key, <<"orders.checked">>}]}]},
	{ack_mode, on_confirm}, {reconnect_delay, 1}]}]}]}].
`

func TestPathThroughAShovel(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	m := startManaged(t, func(files map[string]string) {
		files["enabled_plugins"], files["advanced.config"] = "[rabbitmq_management, rabbitmq_shovel].\n", shovel
	})
	s := m.Server
	var admin *url.URL
	try := func(from, to string, fanout int) (*runrecord.Record, error) {
		c := caseWith(t)
		c.Fanout, c.SubConns = fanout, 0
		return tryAsUsers(t, s, c, func(spec *runplan.Spec) {
			systemtest.WithStream(from)(spec)
			spec.External.Admin, spec.Path = admin, &runplan.Path{Stream: to}
		})
	}
	for _, names := range [][2]string{{"in", "amq.topic"}, {"amq.direct/new", "amq.topic/orders.*"}} {
		r, err := try(names[0], names[1], 2)
		must(t, err)
		trialtest.MustBeComplete(t, r)
	}

	// The far queue holds more messages of other people than a usual prefetch.
	const others = 500
	ch := adminChannel(t, s)
	_, err := ch.QueueDeclare("out", true, false, false, false, nil)
	must(t, err)
	must(t, ch.QueueBind("out", "#", "amq.topic", false, nil))
	for range others {
		must(t, ch.Publish("", "out", false, false, amqp.Publishing{Body: []byte("an order")}))
	}
	m.owner(t).await("queues/%2F/out", `"messages_ready":500`)
	_, err = try("in", "out", 1)
	systemtest.WantUsageError(t, err, "cannot tell how much room queue out has", "--broker-admin")
	admin = m.api
	r, err := try("in", "out", 1)
	must(t, err)
	trialtest.MustBeComplete(t, r)
	var left int64
	for d, got, _ := ch.Get("out", true); got; d, got, _ = ch.Get("out", true) {
		if string(d.Body) == "an order" {
			left++
		}
	}
	if diff := cmp.Diff([]int64{others, others}, []int64{r.Path.Others, left}); diff != "" {
		t.Errorf("other people's messages, as counted and as left in the queue (-want +got)\n%s", diff)
	}

	// A service that reads messages may join one of the run's with those of others.
	file := filepath.Join(t.TempDir(), "order.json")
	must(t, os.WriteFile(file, []byte(`{"id": "{stamp}"}`), 0o600))
	tryText := func(to string) (*runrecord.Record, error) {
		c := caseWith(t)
		must(t, c.PayloadFile.Set(file))
		return tryAsUsers(t, s, c, func(spec *runplan.Spec) {
			systemtest.WithStream("in")(spec)
			spec.Path = &runplan.Path{Stream: to}
		})
	}
	_, err = tryText("out")
	systemtest.WantUsageError(t, err, "may also hold the data of others", "exchange")
	r, err = tryText("amq.topic")
	must(t, err)
	trialtest.MustBeComplete(t, r)

	// A stream refuses a consumer without a prefetch.
	_, err = ch.QueueDeclare("log", true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeStream})
	must(t, err)
	must(t, ch.QueueBind("log", "#", "amq.topic", false, nil))
	r, err = try("in", "log", 2)
	must(t, err)
	trialtest.MustBeComplete(t, r)

	// Nobody has read the far queue meanwhile, so as a near end it would owe all of that.
	s.Streams = []string{route{key: "out"}.String()}
	if debt, err := (rabbitMQ{}).Owed(t.Context(), nil, s, 0); err != nil || debt.Messages < r.Counts.Published {
		t.Errorf("Owed() = %+v, %v, want at least %d messages", debt, err, r.Counts.Published)
	}

	for _, tt := range []struct {
		from, to   string
		fanout     int
		text, hint string
	}{
		{"in", "out", 2, "hands each message out once", "--group-size"},
		{"out", "in", 1, "queue in has a consumer", "exchange"},
		{"amq.topic/a", "amq.topic", 1, "nothing lies between", "--sub-stream"},
		{"in", "typo", 1, "no queue or exchange typo", "EXCHANGE/KEY"},
	} {
		_, err := try(tt.from, tt.to, tt.fanout)
		systemtest.WantUsageError(t, err, tt.text, tt.hint)
	}
}
