package mqtt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// Topics on which mosquitto publishes facts about itself, as retained messages. They are no part of MQTT.
const (
	sysVersion  = "$SYS/broker/version"
	sysUptime   = "$SYS/broker/uptime"
	sysDropped  = "$SYS/broker/publish/messages/dropped"
	sysDropRate = "$SYS/broker/load/publish/dropped/1min"
	sysHeap     = "$SYS/broker/heap/current" // unless it was built without tracking its memory

	sysSessions  = "$SYS/broker/clients/total"
	sysConnected = "$SYS/broker/clients/connected"
	sysOffline   = "$SYS/broker/clients/disconnected" // the persistent sessions whose clients are not connected

	sysStored   = "$SYS/broker/store/messages/count" // those in any queue, and the retained ones
	sysRetained = "$SYS/broker/retained messages/count"
)

// inspection is a connection for questions to the server.
type inspection struct {
	*conn
	messages chan *message
	ended    chan struct{}
	patience time.Duration   // for a retained message
	probed   map[string]bool // the topics to which checkTopic has sent markers
	marker   []byte
	unqueued bool // the markers have QoS 0, so that no offline session keeps one

	unmatched atomic.Bool // the server has answered that a marker has no subscriber
}

type message struct{ topic, payload string }

// retainedTime returns how long a retained message may take after its SUBACK.
func retainedTime(t *driver.Trial, s *driver.Server) time.Duration {
	if t.UsersServer { // it may never send one; Nagle's algorithm can delay one by a delayed ACK and a round trip
		return time.Second
	}
	return s.AtLeast(clients.ServerTimeout).After
}

func dialInspection(ctx context.Context, t *driver.Trial, s *driver.Server) (*inspection, error) {
	in := &inspection{messages: make(chan *message, 64), ended: make(chan struct{}), patience: retainedTime(t, s), probed: map[string]bool{}}
	in.marker = clients.Marker(t)
	onMessage := func(topic, payload []byte) {
		select {
		case in.messages <- &message{string(topic), string(payload)}:
		default: // nobody waits for a message
		}
	}
	var err error
	in.conn, err = dial(ctx, t, s, connHooks{
		onMessage: onMessage, onUnmatched: func() { in.unmatched.Store(true) }, onEnd: func(error) { close(in.ended) },
	})
	return in, err
}

// next waits for a message on topic. If none arrives within the given time, it returns driver.ErrUnknown.
func (in *inspection) next(ctx context.Context, topic string, within time.Duration) (*message, error) {
	timeout := time.After(within)
	for {
		select {
		case m := <-in.messages:
			if m.topic == topic || in.isRenamedMarker(m) {
				return m, nil
			}
		case <-timeout:
			return nil, fmt.Errorf("%w: no message on %s within %v", driver.ErrUnknown, topic, within)
		case <-in.ended:
			return nil, fmt.Errorf("%w: it closed the connection that subscribed to %s", driver.ErrUnknown, topic)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// isRenamedMarker reports whether m is a marker of checkTopic under a wrong topic. No permission is missing then, and the
// messages that follow show the fault.
func (in *inspection) isRenamedMarker(m *message) bool {
	return m.payload == string(in.marker) && !in.probed[m.topic]
}

// retained subscribes to topic and returns its retained message. Some servers refuse a subscription that their ACL
// forbids, and some disconnect. mosquitto confirms it and sends nothing. In all these cases the error is driver.ErrUnknown.
func (in *inspection) retained(ctx context.Context, topic string) (string, error) {
	if err := in.subscribeTo(ctx, topic, 0, sendRetained); err != nil {
		if ctx.Err() != nil {
			return "", err
		}
		return "", fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	m, err := in.next(ctx, topic, in.patience)
	if err != nil {
		return "", err
	}
	return m.payload, nil
}

// Inspect implements driver.Inspector. It reads the limits in CONNACK and mosquitto's version.
func (system) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Facts, error) {
	var facts driver.Facts
	if i := slices.IndexFunc(s.Streams, func(topic string) bool { return strings.ContainsAny(topic, "+#") }); i >= 0 {
		return facts, &driver.HintError{
			Err: fmt.Errorf("topic %s: nobody can publish to a wildcard", s.Streams[i]), Hint: "give --stream a topic without + and #",
		}
	}
	if topic := s.Streams[0]; strings.HasPrefix(topic, "$share/") || strings.HasPrefix(topic, "$queue/") { // EMQX has the second
		return facts, &driver.HintError{
			Err: fmt.Errorf("topic %s: a subscriber would take the messages of that group", topic), Hint: "name the topic without its group",
		}
	}
	in, err := dialInspection(ctx, t, s)
	if err != nil {
		return facts, err
	}
	defer in.Close()
	facts.Client = socket.ClientName(in.version.codec(), "logging in and subscribing")
	facts.Set = map[string]string{runrecord.ProtocolKey: string(in.version), toldReceiveMaximum: strconv.Itoa(in.limits.sendQuota())}
	if seconds := in.limits.keepAlive; seconds != nil {
		facts.Set["server_keep_alive"] = fmt.Sprintf("%ds", *seconds)
	}
	if in.version == version311 { // neither side can tell the other its limit
		facts.Set[toldReceiveMaximum], facts.Set[setMaxInflight] = "", ""
	}
	if err := in.limits.check(t, s.Streams); err != nil {
		return facts, withHint(err)
	}
	if workload.Has(&t.Case, workload.PausedSubscribers) { // not in Prepare, since a server that refuses the trial gets none
		listSessions(t, s)
	}
	version, err := in.retained(ctx, sysVersion)                 // last, because it may cost the connection
	facts.Server = strings.Replace(version, " version ", " ", 1) // "mosquitto version 2.0.11"
	facts.Native, facts.Warnings = namesMosquitto(facts.Server), sizeWarnings(t, facts.Server, s.Streams[0])
	if errors.Is(err, driver.ErrUnknown) {
		err = nil
	}
	return facts, err
}

// Probe implements driver.Prober. It checks that messages can be published and, if the load has subscribers, received. It shares the
// topics among several connections, because Nagle's algorithm on the server delays each check by 40 ms.
// A connection has one check at a time: a server of MQTT 3.1.1 refuses by hanging up, and does not say what it has refused.
func (system) Probe(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	shares := slices.Collect(slices.Chunk(s.Streams, 1+(len(s.Streams)-1)/clients.ChecksAtOnce))
	return withHint(clients.ForEach(ctx, len(shares), clients.ChecksAtOnce, func(ctx context.Context, i int) error {
		in, err := dialInspection(ctx, t, s)
		if err != nil {
			return err
		}
		defer in.Close()
		in.Spread = spreadOf(t)
		for _, topic := range shares[i] {
			if t.Subscribes() {
				err = in.checkTopic(ctx, topic, qos(t), s.AtLeast(clients.ConnectTimeout))
			} else {
				err = in.probe(ctx, topic)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}))
}

// checkTopic repeats a marker until it comes through the first topic of a stream. A server says nothing when it discards one with
// QoS 0, or when its ACL keeps a message from a subscriber. So only such a probe shows a missing permission before the trial.
func (in *inspection) checkTopic(ctx context.Context, stream string, qos byte, timeout driver.Timeout) error {
	topic := in.Spread.Subject(stream, nil)
	in.probed[topic] = true
	if err := in.subscribeTo(ctx, in.Spread.Filter(stream, anyLevel), qos, skipRetained); err != nil {
		return err
	}
	repeats := measure.Repeats{Least: 100 * time.Millisecond} // longer than the delay of Nagle's algorithm
	for began := time.Now(); time.Since(began) < timeout.After && !in.hasEnded(); {
		repeats.Next()
		if err := in.probe(ctx, stream); err != nil {
			return err
		}
		if _, err := in.next(ctx, topic, repeats.Pause()); !errors.Is(err, driver.ErrUnknown) {
			return err
		}
	}
	return &driver.HintError{
		Err:  fmt.Errorf("topic %s: the server took a subscription and a message, but delivered nothing in time (%s)", topic, timeout.Setting),
		Hint: aclHint,
	}
}

func (in *inspection) hasEnded() bool {
	select {
	case <-in.ended:
		return true
	default:
		return false
	}
}

// probe publishes a marker, and waits for its outcome.
func (in *inspection) probe(ctx context.Context, stream string) error {
	in.Lock()
	defer in.Unlock()
	if most := in.limits.qos; !in.unqueued && (most == nil || *most > 0) {
		in.qos = 1 // so that the server answers
	} else {
		in.qos = 0
	}
	ack, err := in.AddBatch(ctx, stream, [][]byte{in.marker}, driver.AcksPerMessage)
	if err == nil {
		if err = in.AwaitAnswer(ctx, func() bool { return !ack.At().IsZero() }); err != nil {
			err = fmt.Errorf("no ack: %w", err)
		} else if err = ack.Wait(ctx); err == nil {
			return nil
		}
	}
	return fmt.Errorf("topic %s: %w", in.Spread.Subject(stream, nil), err)
}

const aclHint = "allow the user to read and write the topic, or name another topic with --stream; " + idHint

// withHint adds a hint to the errors that the user can correct.
func withHint(err error) error {
	if _, refused := errors.AsType[*refusalError](err); refused || errors.Is(err, errAckLost) { // MQTT 3.1.1 refuses by hanging up
		return &driver.HintError{Err: err, Hint: aclHint}
	}
	if _, low := errors.AsType[*lowQoSError](err); low {
		return &driver.HintError{Err: err, Hint: "--system-set qos=1 uses QoS 1, and --acks none uses QoS 0"}
	}
	return err
}
