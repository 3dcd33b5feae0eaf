package systems

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() { system.Register(workload.SystemMQTT, mqtt5{}) }

// mqtt5 implements system.System for MQTT 5, so that the benchmark can measure a mosquitto server through the Paho client.
// Workloads without acks use QoS 0. Workloads with acks use QoS 1, or QoS 2 if the "qos" setting asks for it.
type mqtt5 struct{}

// Names of settings. All but mqttQoS are also keys of mosquitto's configuration file.
const (
	mqttQoS         = "qos"
	mqttMaxQueued   = "max_queued_messages"
	mqttMaxInflight = "max_inflight_messages"
	mqttNoDelay     = "set_tcp_nodelay"
)

func (mqtt5) Settings() []system.Setting {
	return []system.Setting{
		{
			Name:    mqttQoS,
			Help:    "quality of service with acks",
			Default: "1",
			Values:  []string{"1", "2"},

			ByClient: true,
		},
		{
			Name:     mqttMaxQueued,
			Help:     "messages that wait for a subscriber before the server drops more; 0 = no limit",
			Default:  "1000",
			Lossless: "0",
		},
		{
			Name:     mqttMaxInflight,
			Help:     "messages to a subscriber that wait for its acks; 0 = no limit",
			Default:  "20",
			Lossless: "0",
		},
		{
			Name:     mqttNoDelay,
			Help:     "without it, single messages may wait 40 ms",
			Default:  "false",
			Lossless: "true",
			Values:   []string{"true", "false"},
		},
	}
}

// qos returns the MQTT quality of service (0, 1 or 2) for a benchmark run.
func qos(t *system.Trial) byte {
	switch {
	case t.Case.Acks == workload.AcksNone:
		return 0
	case t.Set[mqttQoS] == "2":
		return 2
	}
	return 1
}

// Promise derives the meaning of an ack from the QoS. A slow subscriber loses messages unless the
// length of its queue is unlimited.
func (mqtt5) Promise(t *system.Trial) (runrecord.Promise, error) {
	ackByQoS := [...]string{runrecord.AckNone, runrecord.AckReceived, runrecord.AckOnce}
	p := runrecord.Promise{Ack: ackByQoS[qos(t)], SlowReader: runrecord.SlowDrops, Batch: t.Batch()}
	if t.Set[mqttMaxQueued] == "0" {
		p.SlowReader = runrecord.SlowCatchUp
	}
	return p, checkSubConns(t)
}

func (mqtt5) Serve(t *system.Trial, at system.Listen) system.Command {
	return system.Command{
		Args:    []string{"mosquitto", "-c", "mosquitto.conf"},
		Files:   map[string]string{"mosquitto.conf": mosquittoConfig(t, at)},
		Install: "install it with: apt-get install mosquitto",
	}
}

func mosquittoConfig(t *system.Trial, at system.Listen) string {
	conf := fmt.Sprintf("listener %d %s\n", at.Port, at.Host) +
		"allow_anonymous true\n" +
		"persistence false\n" +
		"log_dest stderr\n" +
		"log_type error\n" +
		"log_type warning\n" +
		"sys_interval 1\n" + // publish server statistics every second, for Dropped
		"max_queued_bytes 0\n" // unlimited, so that only max_queued_messages applies
	// When started as root, mosquitto would switch to a user who cannot read the TLS key.
	if me, err := user.Current(); err == nil {
		conf += "user " + me.Username + "\n"
	}
	for _, name := range []string{mqttMaxQueued, mqttMaxInflight, mqttNoDelay} {
		conf += name + " " + t.Set[name] + "\n"
	}
	if t.TLS {
		conf += "certfile " + at.CertFile + "\n"
		conf += "keyfile " + at.KeyFile + "\n"
	}
	return conf
}

func (mqtt5) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	p := &mqttPublishers{topics: s.Streams, qos: qos(t)}
	ignoreMessage := func([]byte) {}   // publishers subscribe to nothing
	ignoreDisconnect := func(error) {} // publishes and acks report a broken connection
	for range t.Case.PubConns {
		c, err := dialMQTT(ctx, s, ignoreMessage, ignoreDisconnect)
		if err != nil {
			return nil, errors.Join(err, p.Close(ctx))
		}
		p.conns = append(p.conns, c)
	}
	return p, nil
}

// mqttPublishers spreads the publishers of one process over its connections, round-robin.
type mqttPublishers struct {
	topics     []string // by stream
	qos        byte
	conns      []*mqttConn
	ackWaiters sync.WaitGroup // one goroutine per unacknowledged batch
}

func (p *mqttPublishers) Publisher(i int) system.Publisher {
	return &mqttPublisher{mqttPublishers: p, conn: p.conns[i%len(p.conns)]}
}

// Flush waits for all outstanding acks. With QoS 0 it returns immediately, because PublishFunc writes synchronously.
func (p *mqttPublishers) Flush(ctx context.Context) error {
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

func (p *mqttPublishers) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	for _, c := range p.conns {
		err = errors.Join(err, c.Disconnect(&paho.Disconnect{})) // the server reads all earlier packets first
	}
	return err
}

type mqttPublisher struct {
	*mqttPublishers
	conn     *mqttConn
	payloads system.Batch
}

// PublishFunc sends each payload as a separate PUBLISH packet, and collects the acks in a background goroutine.
func (p *mqttPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (system.Ack, error) {
	p.conn.publishMu.Lock()
	defer p.conn.publishMu.Unlock()
	answer := system.NewAnswer(len(sizes))
	acks := make([]<-chan packets.ControlPacket, 0, len(sizes))
	for _, payload := range p.payloads.Make(sizes, fill) {
		message := &paho.Publish{Topic: p.topics[stream], QoS: p.qos, Payload: payload}
		_, err := p.conn.PublishWithOptions(ctx, message, paho.PublishOptions{Method: paho.PublishMethod_AsyncSend})
		if err != nil {
			return nil, err
		}
		acks = append(acks, p.conn.session.latest) // set by the publish above, except with QoS 0
	}
	if p.qos == 0 {
		return system.Accepted, nil
	}
	p.ackWaiters.Go(func() {
		for _, ack := range acks {
			answer.Resolve(ackError(<-ack))
		}
	})
	return answer, nil
}

func (mqtt5) Subscribers(_ context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	return &mqttSubscribers{server: s, qos: qos(t)}, nil
}

type mqttSubscribers struct {
	server *system.Server
	qos    byte
	conns  []*mqttConn // one for each subscription
}

// Subscribe opens a connection for the new subscription. Close closes it.
func (subs *mqttSubscribers) Subscribe(ctx context.Context, stream, _ int) (system.Subscription, error) {
	inbox := system.NewInbox()
	onDisconnect := func(err error) { inbox.End(fmt.Errorf("the subscriber lost its connection: %w", err)) }
	c, err := dialMQTT(ctx, subs.server, inbox.Put, onDisconnect)
	if err != nil {
		return nil, err
	}
	subs.conns = append(subs.conns, c)
	err = c.subscribeTo(ctx, subs.server.Streams[stream], subs.qos)
	return mqttSubscription{inbox}, err
}

func (subs *mqttSubscribers) Close(context.Context) error {
	var errs []error
	for _, c := range subs.conns {
		errs = append(errs, c.Disconnect(&paho.Disconnect{}))
	}
	return errors.Join(errs...)
}

type mqttSubscription struct{ *system.Inbox }

func (mqttSubscription) Dropped() uint64 { return 0 } // only the server drops

// Dropped implements system.DropCounter. It subscribes to the drop count that mosquitto publishes every second.
func (mqtt5) Dropped(ctx context.Context, _ *system.Trial, s *system.Server) (uint64, error) {
	const (
		topic       = "$SYS/broker/publish/messages/dropped"
		topicQoS    = 0
		refreshWait = 1200 * time.Millisecond // the first count can be a second old, so wait for the next
	)
	counts := make(chan string, 16)
	onCount := func(text []byte) {
		select {
		case counts <- string(text):
		default: // Dropped has stopped receiving
		}
	}
	c, err := dialMQTT(ctx, s, onCount, func(error) {})
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Disconnect(&paho.Disconnect{}) }() // nothing was published, so an error loses nothing
	if err := c.subscribeTo(ctx, topic, topicQoS); err != nil {
		return 0, err
	}
	latest := "0"
	refreshed := time.After(refreshWait)
	for {
		select {
		case latest = <-counts:
		case <-refreshed:
			return strconv.ParseUint(latest, 10, 64)
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}
