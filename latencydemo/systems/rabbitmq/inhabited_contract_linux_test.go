package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

// No run creates an object under a name of the user's, so testForeignUse stands for the Uses of the commands.
func testHarmsNothing(t *testing.T, o *owner) {
	o.queue("orders", false, amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 0, "x-max-length": 21}, 20)
	o.queue("pending", true, nil, 20)
	o.queue("neighbour", false, amqp.Table{"x-max-length": 1}, 0)
	_, _, err := o.ch.Get("pending", false)
	must(t, err)
	o.leaveMemory(200 << 20)
	defer o.leaveMemory(1 << 30)

	neighbour := o.owner(t)
	blocked := neighbour.conn.NotifyBlocked(make(chan amqp.Blocking, 100))
	in := drivertest.Inhabited{
		Addr: o.Addr, Admin: o.api, Existing: "orders", TooMany: 20_000, // classic queues write these to disk, so only testAlarms reaches a limit
		Take: func(t *testing.T) []string {
			return append(listOf(o.Server)(t), fmt.Sprint(o.counts("orders"), o.counts("pending")))
		},
		Write: func(context.Context) error {
			confirm, err := neighbour.ch.PublishWithDeferredConfirm("", "neighbour", false, false, amqp.Publishing{Body: []byte(order)})
			if err == nil && (!confirm.Wait() || len(blocked) > 0) {
				err = errors.New("it was refused or blocked")
			}
			return err
		},
	}
	t.Run("commands", systemtest.Inhabited{
		Inhabited: in, Flags: []string{"--broker", "amqp://" + o.Addr, "--broker-admin", o.api.String()},
		Published: func(t *testing.T, stream string) bool {
			return slices.ContainsFunc(listOf(o.Server)(t), func(name string) bool { return strings.HasPrefix(name, stream+"-") })
		},
	}.CommandsHarmNothing)
	t.Run("runs", func(t *testing.T) { drivertest.HarmsNothing(t, "rabbitmq", in) })
	o.wantStock("orders", stock{Orders: 20})
}
