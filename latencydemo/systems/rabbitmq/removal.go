package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// leavingTime is how long a server may take to notice that the run's own clients are gone.
const leavingTime = 2 * time.Second

// Remove implements driver.Remover. The name of each object has a random part, which is its identity.
func (rabbitMQ) Remove(ctx context.Context, _ *driver.Trial, s *driver.Server) error {
	c, err := dial(ctx, s, nil)
	if err != nil {
		return err
	}
	r := removal{conn: c, server: s, management: managementOf(s), patientUntil: time.Now().Add(leavingTime)}
	if err = r.each(ctx, kindQueue, r.sightQueue, deleteQueue); err == nil { // or the run's own bindings would pass for those of others
		err = r.each(ctx, kindExchange, r.sightExchange, deleteExchange)
	}
	return cmp.Or(err, c.close(ctx))
}

type removal struct {
	conn         *conn
	server       *driver.Server
	management   *management
	patientUntil time.Time
}

type sighter func(ctx context.Context, name string) (driver.Sighting, error)

func (r *removal) each(ctx context.Context, kind driver.ObjectKind, sight sighter, remove func(*amqp.Channel, string) error) error {
	const pause = 50 * time.Millisecond
	atOnce := min(16, int(r.conn.Config.ChannelMax)) // each deletion waits for the disk, on a channel of its own
	return clients.RemoveEach(ctx, r.server, kind, atOnce, func(o driver.Object) error {
		look := func() (driver.Sighting, error) {
			for ; ; time.Sleep(pause) {
				late := time.Now().After(r.patientUntil)
				if seen, err := sight(ctx, o.Name); seen.UsedBy == "" || late {
					return seen, err
				}
			}
		}
		return r.server.Own().Delete(o, look, func() error {
			return r.request(ctx, func(ch *amqp.Channel) error { return remove(ch, o.Name) })
		})
	})
}

// request makes a deletion. RabbitMQ accepts the name of an object that does not exist, and other servers refuse it.
func (r *removal) request(ctx context.Context, deletion func(*amqp.Channel) error) error {
	err := r.conn.onChannel(ctx, deletion)
	neverDeclared := refusedAs(err, amqp.AccessRefused)
	if neverDeclared || refusedAs(err, amqp.NotFound) && !r.conn.toRabbitMQ() {
		return nil
	}
	return err
}

func (r *removal) sightQueue(ctx context.Context, name string) (driver.Sighting, error) {
	switch q, err := r.conn.lookUp(ctx, route{key: name}); {
	case refusedAs(err, amqp.NotFound), refusedAs(err, amqp.AccessRefused): // the deletion tells if its node is only down
		return driver.Sighting{}, nil
	case err != nil:
		return driver.Sighting{}, err
	case q.Consumers > 0:
		return driver.Sighting{UsedBy: "a consumer"}, nil
	}
	bindings, err := r.management.bindingsTo(ctx, name)
	if err != nil {
		return driver.Sighting{Unasked: err.Error()}, nil
	}
	sources := map[string]bool{}
	for _, b := range bindings {
		sources[b.Source] = true
	}
	if delete(sources, defaultExchange); len(sources) > 1 { // the run binds a queue to one exchange
		return driver.Sighting{UsedBy: "a binding of others"}, nil
	}
	return driver.Sighting{}, nil
}

// sightExchange deletes an exchange if nothing is bound to it, which is the only way in which AMQP tells that.
func (r *removal) sightExchange(ctx context.Context, name string) (driver.Sighting, error) {
	err := r.request(ctx, func(ch *amqp.Channel) error { return deleteUnusedExchange(ch, name) })
	if refusedAs(err, amqp.PreconditionFailed) {
		return driver.Sighting{UsedBy: "a binding that others may need"}, nil
	}
	return driver.Sighting{Gone: true}, err
}

func deleteQueue(ch *amqp.Channel, name string) error {
	const ifUnused, ifEmpty, noWait = false, false, false // a quorum queue knows neither condition
	_, err := ch.QueueDelete(name, ifUnused, ifEmpty, noWait)
	return err
}

func deleteExchange(ch *amqp.Channel, name string) error {
	return ch.ExchangeDelete(name, false, false)
}

func deleteUnusedExchange(ch *amqp.Channel, name string) error {
	return ch.ExchangeDelete(name, true, false)
}

func refusedAs(err error, code int) bool {
	refusal, refused := errors.AsType[*amqp.Error](err)
	return refused && refusal.Code == code
}
