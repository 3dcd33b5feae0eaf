// Package mqtt measures servers of MQTT 5 and 3.1.1. The one that it starts is Mosquitto.
package mqtt

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/user"
	"slices"
	"strconv"
	"sync"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

func init() { driver.Register("mqtt", system{}) }

// system implements driver.Driver for MQTT 5 and 3.1.1. Its own server is mosquitto.
// Workloads without acks use QoS 0. Workloads with acks use QoS 1, or QoS 2 if the "qos" setting asks for it.
type system struct{}

func (system) Describe() driver.Traits {
	return driver.Traits{
		Schemes: []driver.Scheme{
			{Name: "mqtt", Port: 1883}, {Name: "mqtts", TLS: true, Port: 8883},
			{Name: "tcp", Port: 1883, Generic: true}, {Name: "ssl", TLS: true, Port: 8883, Generic: true}, // as Paho writes them
		},
		NoAcks: setQoS + "=0", OmitNoAcks: true,
		ConcurrentSubscribe: true,
		Groups:              true,
	}
}

// Names of settings. All but the first two are also keys of mosquitto's configuration file.
const (
	setVersion     = "version"
	setQoS         = "qos"
	setMaxQueued   = "max_queued_messages"
	setMaxInflight = "max_inflight_messages"
	setNoDelay     = "set_tcp_nodelay"
)

const anyVersion = "auto"

func (system) Settings() []driver.Setting {
	return []driver.Setting{
		{
			Name:     setVersion,
			Help:     "of MQTT; auto is 5, or 3.1.1 if the server refuses 5",
			Default:  anyVersion,
			Values:   []string{anyVersion, "5", "3.1.1"},
			ByClient: true,
		},
		{
			Name:     setQoS,
			Help:     "quality of service; 0 is --acks none",
			Default:  "1",
			Values:   []string{"0", "1", "2"},
			ByClient: true,
		},
		{
			Name:     setMaxQueued,
			Help:     "messages that wait for a subscriber before the server drops more; 0 = no limit",
			Default:  "1000",
			Lossless: "0",
		},
		{
			Name:     setMaxInflight,
			Help:     "messages to a subscriber that wait for its acks; 0 = as many as fit into its buffer",
			Default:  "20",
			Lossless: "0",
			ByClient: true, // see receiveMaximum
		},
		{
			Name:     setNoDelay,
			Help:     "without it, single messages may wait 40 ms",
			Default:  "false",
			Lossless: "true",
			Values:   []string{"true", "false"},
		},
	}
}

// qos returns the MQTT quality of service (0, 1 or 2) for a benchmark run.
func qos(t *driver.Trial) byte {
	switch {
	case t.Case.Acks == workload.AcksNone:
		return 0
	case t.Set[setQoS] == "2":
		return 2
	}
	return 1
}

// Promise derives the meaning of an ack from the QoS. A slow subscriber loses messages unless the
// length of its queue is unlimited.
func (system) Promise(t *driver.Trial) (runrecord.Promise, error) {
	ackByQoS := [...]string{runrecord.AckNone, runrecord.AckReceived, runrecord.AckOnce}
	p := runrecord.Promise{Ack: ackByQoS[qos(t)], SlowReader: runrecord.SlowDrops, Batch: t.Batch()}
	p.SlowReaderAssumed = t.Assumed(setMaxQueued) // MQTT has no way to ask for it
	maxQueued, err := strconv.ParseUint(t.Set[setMaxQueued], 10, 31)
	if err != nil {
		return p, fmt.Errorf("%s=%s: want 0 to %d", setMaxQueued, t.Set[setMaxQueued], math.MaxInt32)
	}
	if maxQueued == 0 {
		p.SlowReader = runrecord.SlowCatchUp
	}
	if _, err := strconv.ParseUint(t.Set[setMaxInflight], 10, 16); err != nil {
		return p, fmt.Errorf("%s=%s: want 0 to %d", setMaxInflight, t.Set[setMaxInflight], math.MaxUint16)
	}
	if t.Case.Members() > 1 {
		if t.Set[setVersion] == "3.1.1" || t.Set[runrecord.ProtocolKey] == protocol311 {
			return p, errors.New("--group-size needs the shared subscriptions of MQTT 5, which 3.1.1 does not have")
		}
		p.Order = driver.OrderNone // section 4.6 orders only the messages of subscriptions that are not shared
		if qos(t) == 1 && p.SlowReader != runrecord.SlowDrops {
			p.Delivery = driver.AtLeastOnce
		}
	}
	return p, clients.CheckSubConns(t)
}

// MaxBacklog stays a tenth below the length of the queue, even if all messages have the smallest size.
func (system) MaxBacklog(t *driver.Trial) int64 {
	maxQueued, _ := strconv.ParseInt(t.Set[setMaxQueued], 10, 64) // Promise has checked it
	return (maxQueued - maxQueued/10) * int64(slices.Min(t.Case.PayloadSizes()))
}

// receiveMaximum returns the Receive Maximum that the clients send in CONNECT: the number of messages that the server may
// send ahead of their acks. Paho makes its queue of received messages that long, for QoS 0 too, and stops reading when the
// queue is full. So the value also bounds the benchmark's memory.
//
// mosquitto takes it in place of max_inflight_messages. Without it, max_inflight_messages 0 would leave every message in
// flight, and max_queued_messages would never apply.
//
// MQTT 3.1.1 has no Receive Maximum. There the value limits the messages that a publisher's connection sends ahead.
func receiveMaximum(t *driver.Trial) uint16 {
	if n, err := strconv.ParseUint(t.Set[setMaxInflight], 10, 16); err == nil && n > 0 {
		return uint16(n)
	}
	const overhead = 256 // bytes of Paho's structures for a message
	return uint16(min(max(1, t.InboxBytes()/(t.Case.MessageBytes()+overhead)), math.MaxUint16))
}

func (system) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	return driver.Command{
		Args:    []string{"mosquitto", "-c", "mosquitto.conf"},
		Files:   map[string]string{"mosquitto.conf": mosquittoConfig(t, at)},
		Install: "install it with: apt-get install mosquitto",
	}
}

func mosquittoConfig(t *driver.Trial, at driver.Listen) string {
	conf := fmt.Sprintf("listener %d %s\n", at.Port, at.Host) +
		"allow_anonymous true\n" +
		"persistence false\n" +
		"log_dest stderr\n" +
		"log_type error\n" +
		"log_type warning\n" +
		"sys_interval 1\n" + // publish server statistics as often as possible, for Dropped
		"max_queued_bytes 0\n" // unlimited, so that only max_queued_messages applies
	// When started as root, mosquitto would switch to a user who cannot read the TLS key.
	if me, err := user.Current(); err == nil {
		conf += "user " + me.Username + "\n"
	}
	maxInflight := t.Set[setMaxInflight]
	if t.Set[setVersion] == "3.1.1" { // its clients cannot send the limit
		maxInflight = strconv.Itoa(int(receiveMaximum(t)))
	}
	conf += setMaxInflight + " " + maxInflight + "\n"
	for _, name := range []string{setMaxQueued, setNoDelay} {
		conf += name + " " + t.Set[name] + "\n"
	}
	if t.TLS {
		conf += "certfile " + at.CertFile + "\n"
		conf += "keyfile " + at.KeyFile + "\n"
	}
	return conf
}

func (system) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	p := &publishers{topics: s.Streams, qos: qos(t), Failure: driver.NewFailure()}
	ignoreMessage := func(string, []byte) {} // publishers subscribe to nothing
	onDisconnect := func(err error) {
		// Publishes and acks report a broken connection, but not the reason in a DISCONNECT packet.
		if _, hasReason := errors.AsType[*refusalError](err); hasReason {
			p.Fail(err)
		}
	}
	own := *t
	own.Case.SubConns = t.Case.PubConns // Paho allocates a queue for each connection, whose size follows from their number
	var err error
	p.conns, err = clients.DialAll(ctx, t.Case.PubConns, func() (client, error) {
		return dial(ctx, &own, s, connHooks{ignoreMessage, onDisconnect})
	})
	if err != nil {
		return nil, errors.Join(err, p.Close(ctx))
	}
	return p, nil
}

// publishers spreads the publishers of one process over its connections, round-robin.
type publishers struct {
	*driver.Failure
	topics     []string // by stream
	qos        byte
	conns      []client
	ackWaiters sync.WaitGroup // one goroutine per unacknowledged batch
}

func (p *publishers) Publisher(i int) driver.Publisher {
	return &publisher{publishers: p, conn: p.conns[i%len(p.conns)]}
}

// Flush waits for all outstanding acks. With QoS 0 it returns immediately, because PublishFunc writes synchronously.
func (p *publishers) Flush(ctx context.Context) error {
	done := make(chan struct{})
	go func() {
		p.ackWaiters.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *publishers) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	for _, c := range p.conns {
		err = errors.Join(err, c.disconnect())
	}
	return err
}

type publisher struct {
	*publishers
	conn     client
	payloads driver.Batch
}

// PublishFunc sends each payload as a separate PUBLISH packet, and collects the acks in a background goroutine.
func (p *publisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (driver.Ack, error) {
	wait, err := p.conn.publish(ctx, p.topics[stream], p.qos, func() [][]byte { return p.payloads.Make(sizes, fill) })
	if err != nil {
		return nil, err
	}
	if p.qos == 0 {
		return driver.Accepted, nil
	}
	answer := driver.NewAnswer(1)
	p.ackWaiters.Go(func() {
		err := wait()
		if refusal, ok := errors.AsType[*refusalError](err); ok && refusal.code == packets.PubackNotAuthorized {
			p.Fail(err)
		}
		answer.Resolve(err)
	})
	return answer, nil
}

func (system) Subscribers(_ context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	return &subscribers{trial: t, server: s}, nil
}

type subscribers struct {
	trial  *driver.Trial
	server *driver.Server

	mu    sync.Mutex
	conns []client // one for each subscription
}

// Subscribe opens a connection for the new subscription. Close closes it.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	inbox := driver.NewInbox()
	onDisconnect := func(err error) { inbox.End(fmt.Errorf("the subscriber lost its connection: %w", err)) }
	onMessage := func(_ string, payload []byte) { inbox.Put(payload) }
	c, err := dial(ctx, subs.trial, subs.server, connHooks{onMessage, onDisconnect})
	if err != nil {
		return nil, err
	}
	subs.mu.Lock()
	subs.conns = append(subs.conns, c)
	subs.mu.Unlock()
	filter := subs.server.Streams[stream]
	if load := &subs.trial.Case; load.Members() > 1 {
		filter = "$share/" + clients.GroupName(stream, load.GroupOf(i)) + "/" + filter
	}
	err = c.subscribeTo(ctx, filter, qos(subs.trial), skipRetained)
	return subscription{inbox}, err
}

func (subs *subscribers) Close(context.Context) error {
	var errs []error
	for _, c := range subs.conns {
		errs = append(errs, c.disconnect())
	}
	return errors.Join(errs...)
}

type subscription struct{ *driver.Inbox }

func (subscription) Dropped() uint64 { return 0 } // only the server drops
