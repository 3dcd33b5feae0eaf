package rabbitmq

import (
	"context"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// This file follows the messages from the ends of a path to the queues that they reach.

// hop is the arrival of a stream's messages at a queue or an exchange.
type hop struct {
	kind     driver.ObjectKind
	name     string
	key      string
	keyKnown bool // the middle chooses the key at the far end
	surely   bool // otherwise it depends on something unknown
}

// followEnd notes the queues that the messages of one stream reach.
func (v *survey) followEnd(ctx context.Context, r route) error {
	far := v.trial.End == driver.FarEnd
	first := hop{kind: kindExchange, name: r.exchange, key: r.key, surely: true}
	first.keyKnown = !far || r.key != "" && !strings.ContainsAny(r.key, "*#")
	if r.isUsersQueue() {
		first = hop{kind: kindQueue, name: r.key, surely: true}
	}
	hops := []hop{first}
	if far && r.isUsersQueue() { // the middle may write to any exchange that feeds it
		bindings, err := v.management.bindingsTo(ctx, r.key)
		if isUntold(err) {
			doubt(&v.always, "the load overfills a queue that shares an exchange with queue "+r.key, err)
		} else if err != nil {
			return err
		}
		for _, b := range bindings {
			if b.Source != defaultExchange {
				hops = append(hops, hop{kind: kindExchange, name: b.Source, key: b.Key, keyKnown: !strings.ContainsAny(b.Key, "*#")})
			}
		}
	}
	seen, shared := map[hop]bool{}, map[string]bool{}
	for ; len(hops) > 0; hops = hops[1:] {
		h, follow := hops[0], v.followExchange
		if h.kind == kindQueue {
			follow = v.followQueue
		}
		if seen[h] || h != first && strings.Contains(h.name, ownPrefix) {
			continue
		}
		seen[h] = true
		next, err := follow(ctx, h, far && h == first)
		if err != nil {
			return err
		}
		if hops = append(hops, next...); h.kind == kindQueue && !shared[h.name] {
			shared[h.name] = true
			v.reached[h.name].share += v.shareOfStream()
		}
	}
	return nil
}

func (v *survey) shareOfStream() float64 { return 1 / float64(len(v.server.Streams)) }

// followQueue returns where messages go that expire in the queue, or that its consumer rejects.
func (v *survey) followQueue(ctx context.Context, h hop, subscribed bool) (next []hop, err error) {
	q := v.reached[h.name]
	if q == nil {
		q = &reachedQueue{name: h.name}
		v.reached[h.name] = q
		if subscribed {
			q.declaration, err = v.conn.describeFarQueue(ctx, v.management, h.name)
		} else {
			q.declaration, err = v.conn.describe(ctx, v.management, kindQueue, h.name)
		}
	}
	q.surely, q.subscribed = q.surely || h.surely, q.subscribed || subscribed
	exchange, deadLetters := q.value("dead-letter-exchange")
	switch key, keyKnown := q.value("dead-letter-routing-key"); {
	case !deadLetters:
	case v.management == nil:
		doubt(&v.always, "the load overfills a queue that gets the dead letters of queue "+h.name, errNoManagement)
	case exchange != defaultExchange:
		next = []hop{{kind: kindExchange, name: exchange, key: key, keyKnown: keyKnown}}
	case keyKnown:
		next = []hop{{kind: kindQueue, name: key}}
	}
	return next, err
}

func (v *survey) followExchange(ctx context.Context, h hop, subscribed bool) (next []hop, err error) {
	var d declaration
	if subscribed || v.management != nil {
		if d, err = v.conn.describe(ctx, v.management, kindExchange, h.name); err != nil {
			return nil, err
		}
	}
	if subscribed && d.untold != nil {
		doubt(&v.always, "exchange "+h.name+" is auto-delete, and goes with the run's queue", d.untold)
	}
	bindings, err := v.management.bindingsFrom(ctx, h.name)
	if isUntold(err) {
		doubt(&v.always, "the load overfills a queue that is bound to exchange "+h.name, err)
		return nil, nil
	}
	routed := subscribed
	for _, b := range bindings {
		if possibly, surely := h.passes(d.Type, b.Key); possibly {
			next = append(next, hop{b.Kind, b.Destination, h.key, h.keyKnown, h.surely && surely})
			routed = routed || surely
		}
	}
	if alternate, given := d.value("alternate-exchange"); given && !routed {
		next = append(next, hop{kindExchange, alternate, h.key, h.keyKnown, h.surely && len(next) == 0})
	}
	return next, err
}

// passes reports whether an exchange routes the messages along a binding.
func (h hop) passes(exchangeType, bindingKey string) (possibly, surely bool) {
	switch {
	case exchangeType == amqp.ExchangeFanout, exchangeType == amqp.ExchangeTopic && bindingKey == "#":
		surely = true
	case h.keyKnown && exchangeType == amqp.ExchangeDirect:
		surely = h.key == bindingKey
	case h.keyKnown && exchangeType == amqp.ExchangeTopic:
		surely = topicMatches(bindingKey, h.key)
	default:
		return true, false
	}
	return surely, surely
}

// topicMatches takes a pattern in which * stands for one word of the key, and # for any number.
func topicMatches(pattern, key string) bool {
	split := func(text string) []string {
		if text == "" {
			return nil
		}
		return strings.Split(text, ".")
	}
	words := split(key)
	covers := make([]bool, len(words)+1) // whether the pattern so far matches that many words
	covers[0] = true
	for _, part := range split(pattern) {
		next := make([]bool, len(covers))
		next[0] = covers[0] && part == "#"
		for i, word := range words {
			if part == "#" {
				next[i+1] = covers[i+1] || next[i]
			} else {
				next[i+1] = covers[i] && (part == "*" || part == word)
			}
		}
		covers = next
	}
	return covers[len(words)]
}
