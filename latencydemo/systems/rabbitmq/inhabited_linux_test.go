package rabbitmq

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestInhabitedRabbitMQ(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	t.Run("installed", testInhabited)
	t.Run("4", func(t *testing.T) {
		prefix := os.Getenv("RABBITMQ4_PREFIX")
		if prefix == "" {
			t.Skip("RabbitMQ 4 is not tested without RABBITMQ4_PREFIX=$(scripts/rabbitmq4)")
		}
		t.Setenv("RABBITMQ_HOME", filepath.Join(prefix, "lib", "rabbitmq"))
		t.Setenv("PATH", filepath.Join(prefix, "bin")+":"+os.Getenv("PATH"))
		testInhabited(t)
	})
}

func testInhabited(t *testing.T) {
	m := startManaged(t)
	o := m.owner(t)
	o.call("PUT", "users/reader", `{"password": "reader", "tags": ""}`)
	o.call("PUT", "permissions/%2F/reader", `{"configure": "latencydemo", "write": ".*", "read": ".*"}`)
	t.Run("contract", func(t *testing.T) { testHarmsNothing(t, m.owner(t)) })
	t.Run("memory", func(t *testing.T) { testTellsItsMemory(t, m) })
	t.Run("far queues", func(t *testing.T) { testFarQueues(t, m) })
	t.Run("stranger", func(t *testing.T) { testStranger(t, m.owner(t)) })
	t.Run("work", func(t *testing.T) { testWorkAtAQuorumQueue(t, m.owner(t)) })
	t.Run("auto-delete", func(t *testing.T) { testAutoDelete(t, m.owner(t)) })
	t.Run("length limits", func(t *testing.T) { testLengthLimits(t, m) })
	t.Run("unread messages", func(t *testing.T) { testUnreadMessages(t, m.owner(t)) })
	t.Run("foreign use", func(t *testing.T) { testForeignUse(t, m.owner(t)) })
	t.Run("doubts", func(t *testing.T) { testNamesItsDoubts(t, m) })
	t.Run("limited stream", func(t *testing.T) { testLimitedStream(t, m.owner(t)) })
	t.Run("leftovers", func(t *testing.T) { testLeftoversOfTheBench(t, m.owner(t)) })
	t.Run("large orders", func(t *testing.T) { testLargeOrders(t, m.owner(t)) })
	t.Run("charge", func(t *testing.T) { testOnlyTheBacklogIsCharged(t, m.owner(t)) })
	t.Run("alarms", func(t *testing.T) { testAlarms(t, m.owner(t)) })
}

// wantRun checks that a run and --check succeed or, given a refusal, that neither begins.
func (o *owner) wantRun(r rights, from, to, refusal string) *runrecord.Record {
	o.t.Helper()
	checked := o.check(r, from, to)
	record, err := o.run(r, from, to)
	if refusal != "" {
		systemtest.WantUsageError(o.t, checked, refusal, "")
		systemtest.WantUsageError(o.t, err, refusal, "")
		return nil
	}
	must(o.t, checked)
	must(o.t, err)
	trialtest.MustBeComplete(o.t, record)
	return record
}

func (o *owner) wantStock(queue string, want stock) {
	o.t.Helper()
	if diff := cmp.Diff(want, o.takeStock(queue)); diff != "" {
		o.t.Errorf("queue %s (-want +got)\n%s", queue, diff)
	}
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

var quorum = amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 1}

// Each trial handed the messages of a quorum queue back twice, until they were dropped, and --check deleted an auto-delete queue.
func testFarQueues(t *testing.T, m managed) {
	all := []rights{overAMQP, withAdmin, noConfigure}
	for name, tt := range map[string]struct {
		args       amqp.Table
		autoDelete bool
		orders     int
		rights     []rights
		refusal    string
	}{
		"classic":      {nil, false, 20, all[1:2], ""},
		"any-policy":   {nil, false, 20, []rights{overAMQP, noConfigure}, "cannot tell how much room"},
		"empty":        {nil, false, 0, all, ""},
		"quorum":       {quorum, false, 20, all, "delivery limit"},
		"by-default":   {amqp.Table{"x-queue-type": "quorum"}, false, 20, all[:1], "delivery limit"},
		"empty-quorum": {quorum, false, 0, all, ""},
		"one-delivery": {amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 0}, false, 0, all[:2], "limit of 0"},
		"auto-delete":  {nil, true, 20, all[:2], "auto-delete"},
		"stream":       {amqp.Table{"x-queue-type": "stream"}, false, 20, all[1:2], ""},
		"empty-stream": {amqp.Table{"x-queue-type": "stream", "x-max-length-bytes": 2_000_000}, false, 0, all, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := m.owner(t)
			o.queue(name, tt.autoDelete, tt.args, tt.orders)
			o.await("queues/%2F/"+name, "effective_policy_definition")
			for _, r := range tt.rights {
				o.wantRun(r, "amq.direct/"+name, name, tt.refusal)
			}
			if !strings.HasSuffix(name, "stream") { // from which nothing can be taken
				o.wantStock(name, stock{Orders: int64(tt.orders)})
			}
		})
	}
}

// duringLoad runs a long trial, calls disturb once its load has begun, and returns why it was invalid.
func (o *owner) duringLoad(key, to string, disturb func()) string {
	tap, err := o.ch.QueueDeclare("", false, false, true, false, nil)
	must(o.t, err)
	must(o.t, o.ch.QueueBind(tap.Name, key, "amq.direct", false, nil))
	c := caseWith(o.t)
	c.Load, c.Rate, c.GroupSize = driver.LoadOpen, 200, 2
	outcome := make(chan string, 1)
	go func() {
		r, err := tryAsUsers(o.t, o.Server, c, func(spec *runplan.Spec) {
			o.spec(overAMQP, "amq.direct/"+key, to)(spec)
			spec.Sizes.Total, spec.Sizes.Duration = 0, time.Minute
		})
		outcome <- firstLine(r, err)
	}()
	eventually(o.t, "the load begins", func() bool { return len(outcome) > 0 || o.counts(tap.Name).Messages > 100 })
	disturb()
	return <-outcome
}

func firstLine(r *runrecord.Record, err error) string {
	if r != nil && len(r.Reasons) > 0 {
		return r.Reasons[0]
	}
	return fmt.Sprint(err)
}

func testStranger(t *testing.T, o *owner) {
	o.queue("late", false, quorum, 0)
	wantText(t, o.duringLoad("late", "late", func() { o.send("late", 1) }), "a message of others has arrived")
	o.wantRun(overAMQP, "amq.direct/late", "late", "delivery limit")
	o.wantStock("late", stock{Orders: 1, Deliveries: 1})
}

// Without a prefetch, the subscribers acknowledged each message on arrival, and not after the time of --slow.
func testWorkAtAQuorumQueue(t *testing.T, o *owner) {
	o.queue("chores", false, quorum, 0)
	for setting, refused := range map[string]bool{"prefetch=auto": true, "prefetch=0": true, "prefetch=10": false} {
		c := caseWith(t, setting)
		must(t, c.Slow.Set("*:1ms"))
		c.Load, c.Rate = driver.LoadOpen, 200
		r, err := tryAsUsers(t, o.Server, c, o.spec(overAMQP, "amq.direct/chores", "chores"))
		if refused {
			systemtest.WantUsageError(t, err, "before its time", "")
			continue
		}
		must(t, err)
		trialtest.MustBeComplete(t, r)
	}
	o.wantStock("chores", stock{})
}

func testAutoDelete(t *testing.T, o *owner) {
	must(t, o.ch.ExchangeDeclare("events", "fanout", false, true, false, false, nil))
	must(t, o.ch.ExchangeBind("events", "events", "amq.direct", false, nil))
	o.queue("fleeting", true, nil, 20)
	for _, r := range []rights{overAMQP, withAdmin} {
		o.wantRun(r, "amq.direct/events", "events", "auto-delete")
		o.wantRun(r, "events", "", "")
		o.wantRun(r, "fleeting", "", "")
	}
	must(t, o.ch.QueueBind("fleeting", "", "events", false, nil))
	must(t, o.ch.ExchangeBind("amq.fanout", "", "events", false, nil))
	o.wantRun(withAdmin, "amq.direct/events", "events", "")
	o.wantRun(overAMQP, "events", "amq.fanout", "")
	wantText(t, fmt.Sprint(o.wantRun(noConfigure, "amq.direct/events", "events", "").Warnings), "rule out that exchange events is auto-delete")
	must(t, o.ch.ExchangeDeclarePassive("events", "fanout", false, true, false, false, nil))
	o.wantStock("fleeting", stock{Orders: 20})
}

func testLengthLimits(t *testing.T, m managed) {
	m.owner(t).call("PUT", "policies/%2F/short", `{"pattern": "^policy$", "definition": {"max-length": 21}}`)
	for name, tt := range map[string]struct {
		args    amqp.Table
		refusal string
	}{
		"drop-head": {amqp.Table{"x-max-length": 21, "x-message-ttl": 3600_000, "x-single-active-consumer": true}, "push out"},
		"bytes":     {amqp.Table{"x-max-length-bytes": 500}, "push out"},
		"reject":    {amqp.Table{"x-max-length": 21, "x-overflow": "reject-publish", "x-queue-type": "quorum"}, "make the writes of others fail"},
		"policy":    {nil, "push out"},
		"roomy":     {amqp.Table{"x-max-length": 1_000_000}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o, far := m.owner(t), name+"-far"
			o.queue(name, false, tt.args, 20)
			o.queue(far, false, nil, 0)
			must(t, o.ch.QueueBind(far, name, "amq.direct", false, nil))
			o.await("queues/%2F/"+name, `"messages_ready":20`, "effective_policy_definition")
			o.wantRun(withAdmin, "amq.direct/"+name, far, tt.refusal)
			if tt.args != nil && tt.refusal != "" {
				o.wantRun(overAMQP, name, far, tt.refusal)
			}
			o.wantRun(withAdmin, "amq.direct/"+far, far, "") // another key does not reach it
			o.wantStock(name, stock{Orders: 20})
		})
	}
}

// testUnreadMessages needs no management API. A load that would push orders out of a queue must be refused, or stopped in time.
func testUnreadMessages(t *testing.T, o *owner) {
	o.queue("nearly-full", false, amqp.Table{"x-max-length": 21}, 20)
	o.queue("beyond", false, nil, 0)
	o.wantRun(overAMQP, "nearly-full", "beyond", "push out")
	o.wantStock("nearly-full", stock{Orders: 20})
	testStalledMiddle(t, o)
}

// The middle stops reading a limited queue, at whose head orders then wait.
func testStalledMiddle(t *testing.T, o *owner) {
	o.queue("jobs", false, amqp.Table{"x-max-length": 500}, 0)
	o.queue("done", false, nil, 0)
	middle := o.channel()
	must(t, middle.Qos(1, 0, false))
	jobs, err := middle.Consume("jobs", "", false, false, false, false, nil)
	must(t, err)
	go func() {
		defer middle.Close()
		for range 100 {
			if d := <-jobs; middle.Publish("", "done", false, false, amqp.Publishing{Body: d.Body}) != nil || d.Ack(false) != nil {
				return
			}
		}
		for range 20 {
			_ = middle.Publish("", "jobs", false, false, amqp.Publishing{Body: []byte(order)}) // the stock tells
		}
	}()
	c := caseWith(t)
	c.Load, c.Rate = driver.LoadOpen, 200
	r, err := tryAsUsers(t, o.Server, c, func(spec *runplan.Spec) {
		o.spec(overAMQP, "jobs", "done")(spec)
		spec.Sizes.Total, spec.Sizes.IdleTimeout = 5000, 15*time.Second // for which the trial then waits for the middle
	})
	wantText(t, firstLine(r, err), "before it could push out")
	wantText(t, fmt.Sprint(r.Warnings), "others publish to jobs,")
	o.wantStock("jobs", stock{Orders: 20})
}

func testForeignUse(t *testing.T, o *owner) {
	o.queue("audit", false, nil, 0)
	for name, tt := range map[string]struct {
		use  func(f *filled) error
		want []driver.ObjectKind
	}{
		"none":              {func(*filled) error { return nil }, nil},
		"a queue of theirs": {func(f *filled) error { return o.ch.QueueBind("audit", "", f.server.Streams[0], false, nil) }, []driver.ObjectKind{kindExchange}},
		"an exchange of theirs": {
			func(f *filled) error { return o.ch.QueueBind(f.queue(), "x", "amq.direct", false, nil) }, []driver.ObjectKind{kindQueue, kindExchange},
		},
		"a consumer": {func(f *filled) error {
			_, err := o.ch.Consume(f.queue(), "", false, false, false, false, nil)
			return err
		}, []driver.ObjectKind{kindQueue, kindExchange}},
	} {
		f := fill(t, &driver.Server{Addr: o.Addr, Admin: o.api}, 0)
		must(t, tt.use(f))
		must(t, rabbitMQ{}.Remove(t.Context(), f.trial, &f.server))
		var named, left []driver.ObjectKind
		for _, spared := range f.server.Own().Spared() {
			named = append(named, spared.Kind)
		}
		if _, err := o.channel().QueueDeclarePassive(f.queue(), true, false, false, false, nil); err == nil {
			left = append(left, kindQueue)
		}
		if o.channel().ExchangeDeclarePassive(f.server.Streams[0], "fanout", true, true, false, false, nil) == nil {
			left = append(left, kindExchange)
		}
		if diff := cmp.Diff([][]driver.ObjectKind{tt.want, tt.want}, [][]driver.ObjectKind{named, left}); diff != "" {
			t.Errorf("%s: named, and left on the server (-want +got)\n%s", name, diff)
		}
	}
}

func testAlarms(t *testing.T, o *owner) {
	wantText(t, fmt.Sprint(o.wantRun(overAMQP, "", "", "").Warnings), "rule out that the load fills the server's memory or disk")
	systemtest.WantUsageError(t, systemtest.Check(t, o.Addr, "reader:reader", caseWith(t), o.spec(withAdmin, "", "")), "monitoring", "tag")

	diskLimit := func(bytes int64) {
		evaluate(t, o.Server, fmt.Sprintf("rabbit_disk_monitor:set_disk_free_limit(%d).", bytes))
		o.await("nodes", fmt.Sprintf(`"disk_free_limit":%d,`, bytes), fmt.Sprintf(`"disk_free_alarm":%t`, bytes > 1))
	}
	diskLimit(1e15)
	o.wantRun(withAdmin, "", "", "disk_free_limit")
	diskLimit(1)

	o.queue("blocked", false, nil, 0)
	wantText(t, o.duringLoad("blocked", "blocked", func() {
		diskLimit(1e15)
		o.await("connections", `"state":"blocked"`)
		diskLimit(1)
	}), "harmed")

	o.leaveMemory(150 << 20)
	c := caseWith(t, "queue_type=quorum")
	c.NoSubscribers, c.Payload, c.Acks = true, 64<<10, driver.AcksPerMessage
	wantText(t, firstLine(tryAsUsers(t, o.Server, c, func(spec *runplan.Spec) {
		o.spec(withAdmin, "", "")(spec)
		spec.Sizes.Total, spec.Sizes.Duration = 0, time.Minute
	})), "before it could make the writes of others fail")
}

// leaveMemory sets the watermark so many bytes above what the server uses.
func (o *owner) leaveMemory(bytes int) {
	limit := evaluate(o.t, o.Server, fmt.Sprintf(`L = vm_memory_monitor:get_process_memory() + %d,
		vm_memory_monitor:set_vm_memory_high_watermark({absolute, L}), integer_to_list(L).`, bytes))
	o.await("nodes", `"mem_limit":`+strings.Split(limit, `"`)[1])
}
