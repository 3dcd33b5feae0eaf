package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

const (
	maxLength      = "max-length"
	maxLengthBytes = "max-length-bytes"
	messageTTL     = "message-ttl"
)

// reachedQueue is a queue in which the messages of the load can meet those of others.
type reachedQueue struct {
	declaration
	name       string
	share      float64 // of all messages of the load
	surely     bool    // see hop
	subscribed bool    // the run's subscribers read it
	own        bool

	first, now amqp.Queue    // the limits count only the messages that no consumer holds, as these do
	age        time.Duration // of now, at most
	unseen     string        // why now does not show what waits for its readers, or ""
	dormant    bool          // it limits the load only once it has grown
	filled     bool          // it has reached a limit since first

	// These are for a limit in bytes.
	weight       driver.Told[weight]
	weighedAt    time.Time
	bytesAtFirst int64
	unweighed    string // why the size of the messages that it had before the run is unknown, or ""
}

func (q *reachedQueue) isRead() bool {
	return q.Type != amqp.QueueTypeStream && (q.subscribed || q.first.Consumers > 0)
}

func (q *reachedQueue) isLimited() bool {
	_, inMessages := q.limit(maxLength)
	_, inBytes := q.limit(maxLengthBytes)
	return inMessages || inBytes
}

// doubtExpiry is for a queue in which the messages of others wait behind the load for a consumer of theirs.
func (v *survey) doubtExpiry(q *reachedQueue) {
	if ms, _ := q.limit(messageTTL); !q.own && q.first.Consumers > 0 {
		clients.DoubtExpiry(&v.always, v.trial, "queue "+q.name, messageTTL, time.Duration(ms)*time.Millisecond)
	}
}

func (q *reachedQueue) rejects() bool {
	overflow, _ := q.value("overflow")
	return strings.HasPrefix(overflow, amqp.QueueOverflowRejectPublish)
}

// findQueues sets v.reached, v.limited and v.always.
func (v *survey) findQueues(ctx context.Context) error {
	for _, stream := range v.server.Streams {
		r, onPath := routeOf(stream)
		if !onPath {
			return nil
		}
		if err := v.followEnd(ctx, r); err != nil {
			return err
		}
		if r.reading == counts {
			v.always.DoubtUnless("a message of others arrives in quorum queue "+r.key+", which ends the run and counts once towards its delivery limit",
				"a consumer cannot choose its messages", exchangeHint)
		}
		// A full queue of the subscribers would have the user's exchange reject the messages of others too.
		for group := range v.trial.Case.Fanout {
			q := &reachedQueue{name: queueOf(stream, group), share: v.shareOfStream(), surely: true, subscribed: true, own: true}
			if q.Arguments = tableOf(amqp.Table(v.arguments)); r.ownStem != "" && q.rejects() {
				v.reached[q.name] = q
			}
		}
	}
	queues := slices.SortedFunc(maps.Values(v.reached), func(a, b *reachedQueue) int { return strings.Compare(a.name, b.name) })
	if err := v.countMessages(ctx, queues); err != nil {
		return err
	}
	for _, q := range queues {
		q.first = q.now
		if err := v.awaitPolicy(ctx, q); err != nil {
			return err
		}
		v.noteUnknownSettings(ctx, q)
		v.doubtExpiry(q)
		if err := v.weighFirst(ctx, q); err != nil {
			return err
		}
		if q.isLimited() && q.Type != amqp.QueueTypeStream {
			v.watch(q)
		}
	}
	return nil
}

// awaitPolicy waits for the first statistics of a new queue that may hold messages, because only they have its policy.
func (v *survey) awaitPolicy(ctx context.Context, q *reachedQueue) (err error) {
	if v.management == nil || q.own || q.first.Messages == 0 && q.Type != amqp.QueueTypeStream {
		return nil
	}
	for renewed := time.Now().Add(statisticsAge + time.Second); err == nil && q.untold == nil && q.Policy == nil && time.Now().Before(renewed); {
		time.Sleep(statisticsAge / 50)
		q.declaration, err = v.conn.describe(ctx, v.management, kindQueue, q.name)
	}
	return err
}

// noteUnknownSettings refuses a load that is sure to reach messages of others in a queue whose room is unknown. Without such
// messages, what it cannot tell is a doubt.
func (v *survey) noteUnknownSettings(ctx context.Context, q *reachedQueue) {
	_, inBytes := q.limit(maxLengthBytes)
	unknown := q.untold
	switch {
	case q.own:
		return
	case q.subscribed && q.Type == "":
		doubt(&v.always, "queue "+q.name+" is auto-delete, or limits its length or the deliveries of a message", q.untold)
	case q.subscribed && q.untold != nil && q.Type == amqp.QueueTypeClassic:
		doubt(&v.always, "queue "+q.name+" is auto-delete, or limits its length", q.untold)
	case q.untold != nil:
		doubt(&v.always, "the load overfills queue "+q.name, q.untold)
	case q.Type == amqp.QueueTypeStream && inBytes:
		unknown = errStreamSize
		doubt(&v.always, "the load pushes what others write out of stream "+q.name, unknown)
	case q.Policy == nil:
		unknown = v.whyNoStatistics()
		doubt(&v.always, "a policy limits the length of queue "+q.name, unknown)
	}
	if unknown != nil && q.surely && v.holdsOthers(ctx, q) {
		hint := q.wayOut()
		if v.management == nil && !errors.Is(unknown, errStreamSize) {
			hint += "; or add --broker-admin"
		}
		v.always.Rooms = append(v.always.Rooms, driver.Room{Name: "queue " + q.name, WhenFull: driver.DropsOld, Unknown: unknown.Error(), Hint: hint})
	}
}

// wayOut names the settings that give a queue of the bench the type and the limits of q, if it can have them.
func (q *reachedQueue) wayOut() string {
	const elsewhere = "use a path that does not reach the queue"
	var limits []string
	for _, name := range []string{maxLength, maxLengthBytes} {
		if n, given := q.limit(name); given {
			limits = append(limits, fmt.Sprintf("x-%s=%d", name, n))
		}
	}
	if len(limits) == 0 || q.own || q.Type != amqp.QueueTypeClassic && q.Type != amqp.QueueTypeQuorum {
		return elsewhere
	}
	if overflow, given := q.value("overflow"); given {
		limits = append(limits, amqp.QueueOverflowArg+"="+overflow)
	}
	return fmt.Sprintf("%s, or leave out --stream and --sub-stream, and measure its twin with --system-set %s=%s --system-set %s=%s",
		elsewhere, queueType, q.Type, queueArguments, strings.Join(limits, ","))
}

func (v *survey) whyNoStatistics() error {
	if v.management == nil {
		return errNoManagement
	}
	return errNoStatistics
}

var errStreamSize = errors.New("AMQP does not tell how full a stream is")

// watch adds a queue with a limit to v.limited.
func (v *survey) watch(q *reachedQueue) {
	const fewMessages = 100
	nearlyFull := func(r driver.Room) bool { return float64(r.Free) < fewMessages*r.PerMessage }
	if q.dormant = !q.surely && slices.ContainsFunc(q.rooms(&v.trial.Case), nearlyFull); q.dormant {
		v.always.Doubt("the load reaches queue "+q.name+", which is nearly full", "that depends on what the middle does with a message")
	}
	v.limited = append(v.limited, q)
}

// countMessages asks over AMQP, whose counts are fresh.
func (v *survey) countMessages(ctx context.Context, queues []*reachedQueue) (err error) {
	if len(queues) == 0 {
		return nil
	}
	if v.conn == nil || v.conn.IsClosed() {
		v.disconnect()
		err = v.anyNode.Dial(ctx, v.server, func(node *driver.Server) (err error) {
			v.conn, err = dial(ctx, node, nil)
			return err
		})
		if err != nil {
			return err
		}
	}
	return clients.ForEach(ctx, len(queues), min(16, int(v.conn.Config.ChannelMax)), func(_ context.Context, i int) error {
		q := queues[i]
		count, err := v.count(ctx, q)
		if err == nil {
			err = v.weigh(ctx, q)
		}
		if err != nil {
			return err
		}
		if now, known := count.Get(); known {
			q.now = now
		}
		q.unseen = count.WhyUnknown()
		return nil
	})
}

func (v *survey) count(ctx context.Context, q *reachedQueue) (driver.Told[amqp.Queue], error) {
	if q.Type == amqp.QueueTypeStream {
		return driver.Unknown[amqp.Queue](errStreamSize.Error()), nil
	}
	now, err := v.conn.lookUp(ctx, route{key: q.name})
	switch {
	case refusedAs(err, amqp.ResourceLocked) || refusedAs(err, amqp.AccessRefused): // as the exclusive queue of another client
		q.age = statisticsAge
		return v.management.count(ctx, q.name)
	case refusedAs(err, amqp.NotFound):
		return driver.Known(amqp.Queue{}), nil
	}
	return driver.Known(now), err
}

func (q *reachedQueue) rooms(c *driver.Case) (rooms []driver.Room) {
	add := func(limit string, unit driver.Unit, each, largest int64, used usage, unseen string) {
		most, given := q.limit(limit)
		if !given {
			return
		}
		r := driver.Room{
			Name: fmt.Sprintf("queue %s (%s)", q.name, limit), WhenFull: driver.DropsUnread,
			Hint: q.wayOut(),
			Unit: unit, Size: most, Free: max(0, most-used.most), PerMessage: q.share * float64(each), Age: q.age,
			MostPerMessage: q.share * float64(largest),
			Frees:          q.isRead() || !q.surely, Lasting: !q.isRead() && q.surely,
			FreedByDelivery: q.subscribed && q.isRead(), Unseen: cmp.Or(q.unseen, unseen),
		}
		if unseen != "" {
			r.Free = 0
		}
		if q.rejects() {
			r.WhenFull = driver.RefusesWrites
		}
		// RabbitMQ does not count what a queue drops, so that it has become full is all that can be said.
		if q.filled = q.filled || most-used.seen < each && most-used.atFirst >= each; q.filled {
			rooms = append(rooms, driver.Room{Name: "queue " + q.name, WhenFull: driver.RefusesWrites, Hint: r.Hint, Overflowed: 1})
		}
		rooms = append(rooms, r)
	}
	atFirst, now := int64(q.first.Messages), int64(q.now.Messages)
	add(maxLength, driver.InMessages, 1, 1, usage{now, now, atFirst}, "")
	add(maxLengthBytes, driver.InBytes, int64(c.MessageBytes()), int64(c.LargestMessage()), q.bytes(c), q.unweighed)
	return rooms
}
