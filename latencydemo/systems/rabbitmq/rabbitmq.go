// Package rabbitmq is the driver of --system rabbitmq, over AMQP 0-9-1. Importing it registers the driver.
//
// Each stream of a trial is a fanout exchange, and each subscription is a queue that is bound to it. The members of a group
// are the consumers of one queue. All of them have names of the trial's own. A stream with subjects is a topic exchange.
package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/machine/netstat"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
)

func init() { driver.Register("rabbitmq", rabbitMQ{}) }

type rabbitMQ struct{}

func (rabbitMQ) Describe() driver.Traits {
	return driver.Traits{
		Schemes: []driver.Scheme{
			{Name: "amqp", Port: 5672, HasPath: true},
			{Name: "amqps", TLS: true, Port: 5671, HasPath: true},
		},
		Aliases:             map[string]string{amqp.QueueTypeArg: queueType + "=*"},
		AdminPage:           true,
		Groups:              true,
		Stores:              true,
		Subjects:            true,
		Replies:             true,
		ConcurrentSubscribe: true,
		StartTimeout:        90 * time.Second,
	}
}

// Names of settings.
const (
	queueType      = "queue_type"
	queueArguments = "queue_arguments"
	deliveryMode   = "delivery_mode"
	consumerAcks   = "consumer_acks"
	prefetch       = "prefetch"
	maxUnconfirmed = "max_unconfirmed"
	heartbeat      = "heartbeat"
	firstConfirm   = "first_confirm"
)

// fileSystem names the fact that says where the server keeps its queues.
const fileSystem = "file_system"

const auto = "auto"

// noPrefetch is the prefetch without a limit.
const noPrefetch = 0

func (rabbitMQ) Settings() []driver.Setting {
	return []driver.Setting{
		{
			Name:     queueType,
			Help:     "a quorum queue syncs each message on most of its replicas before the confirm",
			Default:  "classic",
			Values:   []string{"classic", "quorum"},
			ByClient: true,
		},
		{
			Name:     queueArguments,
			Help:     "further arguments of the queues, as x-max-length=100000,x-overflow=reject-publish",
			Default:  noArguments,
			ByClient: true,
		},
		{
			Name:     deliveryMode,
			Help:     "auto is transient for classic queues, and persistent for quorum queues",
			Default:  auto,
			Values:   []string{auto, "transient", "persistent"},
			ByClient: true,
		},
		{
			Name:     consumerAcks,
			Help:     "off: the server forgets a message when it sends it",
			Default:  "on",
			Values:   []string{"on", "off"},
			ByClient: true,
		},
		{
			Name:     prefetch,
			Help:     "unacknowledged messages of a consumer; 0 = no limit; auto is 300, or less if large",
			Default:  auto,
			ByClient: true,
		},
		{
			Name:     maxUnconfirmed,
			Help:     "messages of a publisher that wait for their confirms; by default fewer if large",
			Default:  strconv.Itoa(usualUnconfirmed),
			ByClient: true,
		},
		{
			Name:     heartbeat,
			Help:     "a client gives up after a silence of 1.5 times this; the server may lower it",
			Default:  "60s",
			Fault:    "1s",
			ByClient: true,
		},
		{
			Name:     firstConfirm,
			Help:     "how long a publisher waits for the first confirm of a new channel",
			Default:  "1m",
			Fault:    "1s",
			ByClient: true,
		},
	}
}

const usualUnconfirmed = 1000

// Adjust implements driver.Adjuster. It bounds the default window in bytes.
func (rabbitMQ) Adjust(t *driver.Trial) map[string]string {
	fit := t.UnackedMessages(publishingChannels(&t.Case), driver.UnackedBytes)
	if _, given := t.Case.SystemSet[maxUnconfirmed]; given || fit >= usualUnconfirmed {
		return nil
	}
	return map[string]string{maxUnconfirmed: strconv.Itoa(fit)}
}

func publishingChannels(c *driver.Case) int { return min(c.Publishers, c.PubConns*maxChannels) }

// options are the settings of a trial, parsed.
type options struct {
	quorum       bool
	arguments    arguments
	persistent   bool
	confirms     bool
	consumerAcks bool
	prefetch     int           // 0 means no limit
	window       int           // unconfirmed messages of one channel
	expiry       time.Duration // of a queue without a consumer
	heartbeat    driver.Timeout
	firstConfirm driver.Timeout
	spread       driver.Spread
}

func parseOptions(t *driver.Trial) (options, error) {
	o := options{
		quorum:       t.Set[queueType] == "quorum",
		confirms:     t.Case.Acks != driver.AcksNone,
		consumerAcks: t.Set[consumerAcks] == "on",
		expiry:       expiryOf(t),
		spread:       t.Spread('.'),
	}
	o.persistent = o.quorum || t.Set[deliveryMode] == "persistent"
	if o.quorum && t.Set[deliveryMode] == "transient" {
		return o, errors.New("delivery_mode=transient: a quorum queue stores every message")
	}

	const largestWindow = 1_000_000
	window, err := quantity.ParseCount(t.Set[maxUnconfirmed])
	if err != nil || window < 1 || window > largestWindow {
		return o, fmt.Errorf("%s=%s: want 1 to %d", maxUnconfirmed, t.Set[maxUnconfirmed], largestWindow)
	}
	o.window = max(int(window), t.Case.Batch)
	if o.arguments, err = parseArguments(t.Set[queueArguments]); err != nil {
		return o, fmt.Errorf("%s: %w", queueArguments, err)
	}
	if o.firstConfirm, err = t.Timeout(firstConfirm); err != nil {
		return o, err
	}
	if o.heartbeat, err = parseHeartbeat(t); err != nil {
		return o, err
	}

	if t.Set[prefetch] == auto {
		if o.consumerAcks {
			o.prefetch = autoPrefetch(t)
		}
		return o, nil
	}
	n, err := quantity.ParseCount(t.Set[prefetch])
	if err != nil || n < 0 || n > math.MaxUint16 {
		return o, fmt.Errorf("%s=%s: want %s, or 0 to %d", prefetch, t.Set[prefetch], auto, math.MaxUint16)
	}
	if n > 0 && !o.consumerAcks {
		return o, fmt.Errorf("%s=%d: the server ignores it with %s=off", prefetch, n, consumerAcks)
	}
	o.prefetch = int(n)
	return o, nil
}

// autoPrefetch returns the top of the range that RabbitMQ's guide to acknowledgements recommends, or as many messages as
// fit into a consumer's share of its connection's buffer.
func autoPrefetch(t *driver.Trial) int {
	const recommended = 300
	sharing := ceilDiv(t.Case.Subscribers(), t.Case.SubConns)
	return max(1, min(recommended, t.InboxBytes()/sharing/t.Case.LargestMessage()))
}

// Windows implements driver.Windowed.
func (rabbitMQ) Windows(t *driver.Trial) []driver.ClientWindow {
	o, _ := parseOptions(t) // Promise has checked the settings
	windows := []driver.ClientWindow{{Setting: prefetch, Receiving: true, Messages: int64(o.prefetch), Count: t.Case.Subscribers()}}
	if o.confirms {
		windows = append(windows, driver.ClientWindow{Setting: maxUnconfirmed, Messages: int64(o.window), Count: publishingChannels(&t.Case)})
	}
	return windows
}

func ceilDiv(a, b int) int { return max(1, (a+b-1)/max(1, b)) }

// Promise follows RabbitMQ's guide to confirms. The server confirms a message once every queue has accepted it. A classic
// queue first writes a persistent message to a file, unless a consumer has finished with it, which without acks is when it is
// sent. Not every version syncs that file. A quorum queue syncs its log.
// Each consumer of a queue gets its share of a channel's messages in order, except those that are marked as redelivered.
// Of another server, a confirm says only that it has the message.
func (rabbitMQ) Promise(t *driver.Trial) (driver.Promise, error) {
	p := driver.Promise{SlowReader: driver.SlowCatchUp, Batch: t.Batch()}
	p.SlowReaderAssumed = t.UsersServer // a policy may limit the length of queues or the age of messages, and AMQP does not tell
	o, err := parseOptions(t)
	if err != nil {
		return p, err
	}
	foreign := t.Facts != nil && !isRabbitMQ(t.Facts.Server)
	switch {
	case foreign:
		p.SlowReader, p.SlowReaderAssumed = driver.SlowUnknown, false
	case o.dropsSilently():
		p.SlowReader, p.SlowReaderAssumed = driver.SlowDrops, false
	case o.confirms && o.consumerAcks:
		p.Delivery = driver.AtLeastOnce
	}
	files := t.Set[fileSystem]
	if files == "" && !t.UsersServer { // the server does not run yet
		files = disk.FileSystemOf(os.TempDir())
	}
	switch {
	case !o.confirms:
		p.Ack = driver.AckNone
	case foreign || !o.persistent || !o.quorum && !o.consumerAcks:
		p.Ack = driver.AckReceived
	case !o.quorum || disk.InMemory(files):
		p.Ack = driver.AckStored
	default:
		p.Ack, p.AckAssumed = driver.AckSynced, t.UsersServer && files == ""
	}
	return p, nil
}

// Inspect takes the version and the heartbeat from the server's greeting. AMQP has no way to ask for limits.
func (rabbitMQ) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Facts, error) {
	facts := driver.Facts{Client: driver.ModuleVersion("github.com/rabbitmq/amqp091-go"), Set: map[string]string{}}
	c, err := dial(ctx, s, nil)
	if err != nil {
		return facts, err
	}
	facts.Server, facts.Private = c.server(), t.End == driver.BothEnds
	if t.End == driver.NearEnd {
		facts.NoListening = "a consumer would take the messages of your queue"
	}
	if s.StreamsNamed && t.End == driver.BothEnds {
		facts.Warnings = c.namesakeWarnings(ctx, t, givenName(s.Streams[0]))
	}
	if r, onPath := routeOf(s.Streams[0]); onPath && r.isUsersQueue() {
		facts.Set[queueType] = ""                                                     // AMQP does not tell it
		if t.End == driver.FarEnd && t.Set[prefetch] == auto && r.reading != leaves { // other people's messages would fill any window
			facts.Set[prefetch] = strconv.Itoa(noPrefetch)
		}
	}
	if r, onPath := routeOf(s.Streams[0]); onPath && !r.isUsersQueue() {
		facts.Place = driver.Place{Store: strings.Join([]string{s.Addr, vhostOf(s), r.exchange}, routeSeparator), Part: r.key}
		if t.End == driver.FarEnd && r.key == anyKey {
			facts.Place.Part = ""
		}
	}
	if !c.toRabbitMQ() {
		facts.Set[queueType] = "" // the clients do not send it
	}
	const distributionPort = 25672 // by default. AMQP does not tell of a cluster, but its nodes are always connected
	facts.Clustered = t.UsersServer && s.Pid != 0 && netstat.HasPeer(s.Pid, distributionPort)
	if expiry := expiryOf(t); t.UsersServer && c.toRabbitMQ() && expiry != queueExpiry+t.Away {
		facts.Set[factExpiry] = expiry.String()
	}
	if ours, _ := parseHeartbeat(t); 0 < c.Config.Heartbeat && c.Config.Heartbeat < ours.After {
		facts.Set[heartbeat] = fmt.Sprintf("%.0fs", c.Config.Heartbeat.Seconds())
	}
	if t.Set[queueType] == "quorum" {
		facts.Set[fileSystem] = ""
		if s.Dir != "" {
			facts.Set[fileSystem] = disk.FileSystemOf(s.Dir)
		}
	}
	return facts, cmp.Or(c.close(ctx), ctx.Err())
}
