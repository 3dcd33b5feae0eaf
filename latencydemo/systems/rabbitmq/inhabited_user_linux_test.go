package rabbitmq

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// managed is a server with the management plugin.
type managed struct {
	*driver.Server
	api *url.URL
}

func startManaged(t *testing.T, edits ...func(files map[string]string)) managed {
	api := &url.URL{Scheme: "http"}
	s := drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		command := rabbitMQ{}.Serve(trialOf(t, caseWith(t)), at)
		api.Host = fmt.Sprintf("%s:%d", at.Host, at.SparePorts[2])
		command.Files["enabled_plugins"] = "[rabbitmq_management].\n"
		command.Files["rabbitmq.conf"] += fmt.Sprintf(
			"management.tcp.ip = %s\nmanagement.tcp.port = %d\ncollect_statistics_interval = 500\n", at.Host, at.SparePorts[2])
		for _, edit := range edits {
			edit(command.Files)
		}
		return command
	})
	return managed{s, api}
}

// owner is the one whose server it is. It shares no code with the driver.
type owner struct {
	managed
	t    *testing.T
	conn *amqp.Connection
	ch   *amqp.Channel
}

func (m managed) owner(t *testing.T) *owner {
	conn, err := amqp.Dial("amqp://" + m.Addr)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	o := &owner{managed: m, t: t, conn: conn}
	o.ch = o.channel()
	must(t, o.ch.Confirm(false))
	return o
}

func (o *owner) channel() *amqp.Channel {
	ch, err := o.conn.Channel()
	must(o.t, err)
	return ch
}

func (o *owner) call(method, path, body string) []byte {
	page, status := o.request(method, path, body)
	if status >= http.StatusBadRequest {
		o.t.Fatalf("%s %s: status %d %s", method, path, status, page)
	}
	return page
}

func (o *owner) request(method, path, body string) (page []byte, status int) {
	req, err := http.NewRequestWithContext(o.t.Context(), method, o.api.String()+"/api/"+path, strings.NewReader(body))
	must(o.t, err)
	req.SetBasicAuth("guest", "guest")
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	must(o.t, err)
	defer resp.Body.Close()
	page, err = io.ReadAll(resp.Body)
	must(o.t, err)
	return page, resp.StatusCode
}

// await returns when a page of the management API has all the texts. Just after its start, RabbitMQ 4 can answer with status 500.
func (o *owner) await(path string, texts ...string) {
	for _, text := range texts {
		eventually(o.t, path+" has "+text, func() bool {
			page, status := o.request("GET", path, "")
			return status == http.StatusOK && bytes.Contains(page, []byte(text))
		})
	}
}

const order = "an order"

// queue declares one with so many orders, and binds it to amq.direct with its name as the key.
func (o *owner) queue(name string, autoDelete bool, args amqp.Table, orders int) {
	_, err := o.ch.QueueDeclare(name, true, autoDelete, false, false, args)
	must(o.t, err)
	must(o.t, o.ch.QueueBind(name, name, "amq.direct", false, nil))
	o.send(name, orders)
}

func (o *owner) send(queue string, orders int) {
	for range orders {
		confirm, err := o.ch.PublishWithDeferredConfirm("", queue, false, false, amqp.Publishing{Body: []byte(order)})
		if err != nil || !confirm.Wait() {
			o.t.Fatalf("queue %s has not taken an order: %v", queue, err)
		}
	}
}

func (o *owner) counts(queue string) amqp.Queue {
	q, err := o.ch.QueueDeclarePassive(queue, true, false, false, false, nil)
	must(o.t, err)
	return q
}

// stock counts orders, and the deliveries that the server holds against them.
type stock struct{ Orders, Deliveries int64 }

// takeStock empties a queue.
func (o *owner) takeStock(queue string) (s stock) {
	eventually(o.t, "the run's consumers are gone", func() bool { return o.counts(queue).Consumers == 0 })
	for {
		d, got, err := o.ch.Get(queue, true)
		if must(o.t, err); !got {
			return s
		}
		if deliveries, _ := d.Headers["x-delivery-count"].(int64); string(d.Body) == order {
			s.Orders, s.Deliveries = s.Orders+1, s.Deliveries+deliveries
		}
	}
}

// rights says what the bench may ask.
type rights string

const (
	overAMQP    rights = "amqp"
	withAdmin   rights = "admin"
	noConfigure rights = "reader" // also the name and the password of that user
)

// spec gives a run its rights and, unless they are "", the ends of its path.
func (m managed) spec(r rights, from, to string) func(*runplan.Spec) {
	return func(spec *runplan.Spec) {
		switch r {
		case withAdmin:
			spec.External.Admin = m.api
		case noConfigure:
			spec.Login.Token = "reader:reader"
		}
		if from != "" {
			systemtest.WithStream(from)(spec)
		}
		if to != "" {
			spec.Path = &runplan.Path{Stream: to}
		}
	}
}

func (o *owner) run(r rights, from, to string) (*runrecord.Record, error) {
	return tryAsUsers(o.t, o.Server, caseWith(o.t), o.spec(r, from, to))
}

func (o *owner) check(r rights, from, to string) error {
	return systemtest.Check(o.t, o.Addr, "", caseWith(o.t), o.spec(r, from, to))
}
