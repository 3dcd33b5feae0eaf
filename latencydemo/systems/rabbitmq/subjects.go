package rabbitmq

import (
	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// keyStem begins the routing keys of a stream that is spread over subjects.
const keyStem = "subject"

// routing returns the kind of a stream's exchange, and the key with which its queues are bound.
func (o *options) routing() (kind, bindingKey string) {
	if o.spread.Wide() {
		return amqp.ExchangeTopic, o.spread.Filter(keyStem, "*")
	}
	return amqp.ExchangeFanout, ""
}

func (o *options) routingKey(payload []byte) string {
	if o.spread.Wide() {
		return o.spread.Subject(keyStem, payload)
	}
	return ""
}

// addressed returns the payload of d if it has come through the exchange, and with its routingKey.
func (o *options) addressed(d *amqp.Delivery, exchange string) []byte {
	if _, onPath := routeOf(exchange); onPath { // the middle has chosen both
		return d.Body
	}
	if o.spread.Wide() && d.Exchange == exchange {
		return o.spread.Addressed(d.Body, []byte(d.RoutingKey), keyStem)
	}
	return driver.Addressed(d.Body, d.Exchange, exchange)
}
