package systems

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os/user"
	"strconv"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session"
	"github.com/eclipse/paho.golang/paho/session/state"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() { system.Register(workload.SystemMQTT, mqtt5{}) }

// mqtt5 implements system.System for MQTT 5, so that the benchmark can measure a mosquitto server through the Paho client.
// Workloads without acks use QoS 0. Workloads with acks use QoS 1, or QoS 2 if the "qos" setting asks for it.
type mqtt5 struct{}

// Names of settings.
const (
	mqttMaxQueued = "max_queued_messages"
	mqttQoS       = "qos"
)

func (mqtt5) Settings() []system.Setting {
	return []system.Setting{
		{Name: mqttQoS, Help: "quality of service with acks", Default: "1", Values: []string{"1", "2"}},
		{Name: mqttMaxQueued, Help: "messages that wait for a subscriber before the server drops more; 0 = no limit",
			Default: "1000", Lossless: "0"},
		{Name: "max_inflight_messages", Help: "messages to a subscriber that wait for its acks; 0 = no limit",
			Default: "20", Lossless: "0"},
		{Name: "set_tcp_nodelay", Help: "without it, single messages may wait 40 ms",
			Default: "false", Lossless: "true", Values: []string{"true", "false"}},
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

func (mqtt5) Promise(t *system.Trial) (runrecord.Promise, error) {
	ackByQoS := [...]string{runrecord.AckNone, runrecord.AckReceived, runrecord.AckOnce}
	p := runrecord.Promise{Ack: ackByQoS[qos(t)], SlowReader: runrecord.SlowDrops, Batch: t.Batch()}
	if t.Set[mqttMaxQueued] == "0" {
		p.SlowReader = runrecord.SlowCatchUp
	}
	return p, checkSubConns(t)
}

func (mqtt5) Serve(t *system.Trial, at system.Listen) system.Command {
	conf := fmt.Sprintf("listener %d %s\n", at.Port, at.Host) +
		"allow_anonymous true\npersistence false\nlog_dest stderr\nlog_type error\nlog_type warning\n" +
		"sys_interval 1\n" + // publish server statistics every second, for Dropped
		"max_queued_bytes 0\n" // unlimited, so that only max_queued_messages applies
	// When started as root, mosquitto would switch to a user who cannot read the TLS key.
	if me, err := user.Current(); err == nil {
		conf += "user " + me.Username + "\n"
	}
	for _, name := range []string{mqttMaxQueued, "max_inflight_messages", "set_tcp_nodelay"} {
		conf += name + " " + t.Set[name] + "\n"
	}
	if t.TLS {
		conf += "certfile " + at.CertFile + "\nkeyfile " + at.KeyFile + "\n"
	}
	return system.Command{
		Args:    []string{"mosquitto", "-c", "mosquitto.conf"},
		Files:   map[string]string{"mosquitto.conf": conf},
		Install: "install it with: apt-get install mosquitto",
	}
}

// mqttConn is one connection. Several publishers may share it.
type mqttConn struct {
	*paho.Client
	session   *ackSession
	publishMu sync.Mutex // held while a batch is published; guards session.latest
}

// dialMQTT opens a connection that never reconnects. It calls onMessage for each incoming message, and onDisconnect if the
// connection breaks.
func dialMQTT(ctx context.Context, s *system.Server, onMessage func([]byte), onDisconnect func(error)) (*mqttConn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := dialTCP(ctx, s)
	if err != nil {
		return nil, err
	}
	c := &mqttConn{session: &ackSession{SessionManager: state.NewInMemory()}}
	c.Client = paho.NewClient(paho.ClientConfig{
		Conn:          packets.NewThreadSafeConn(writeTimeoutConn{conn}),
		Session:       c.session,
		PacketTimeout: time.Minute,
		OnPublishReceived: []func(paho.PublishReceived) (bool, error){func(p paho.PublishReceived) (bool, error) {
			onMessage(p.Packet.Payload)
			return true, nil
		}},
		OnClientError: onDisconnect,
		OnServerDisconnect: func(d *paho.Disconnect) {
			onDisconnect(fmt.Errorf("the server disconnected, reason %d", d.ReasonCode))
		},
	})
	connack, err := c.Connect(ctx, &paho.Connect{
		ClientID:   "latencydemo-" + rand.Text(),
		CleanStart: true,
		// Ping as rarely as possible. A slow subscriber would leave the response unread, and Paho would then disconnect.
		KeepAlive:    math.MaxUint16,
		Username:     s.User,
		UsernameFlag: s.User != "",
		Password:     []byte(s.Password),
		PasswordFlag: s.Password != "",
	})
	if err != nil {
		if connack != nil && connack.Properties != nil && connack.Properties.ReasonString != "" {
			err = fmt.Errorf("%w: %s", err, connack.Properties.ReasonString)
		}
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

// ackSession wraps Paho's session to expose the acks of asynchronous publishes. Paho obtains an ack channel from the
// session for each publish, but does not return the channel to its caller.
type ackSession struct {
	session.SessionManager
	latest <-chan packets.ControlPacket // receives the ack of the most recent publish
}

func (s *ackSession) AddToSession(ctx context.Context, p session.Packet) (<-chan packets.ControlPacket, error) {
	ack, err := s.SessionManager.AddToSession(ctx, p)
	s.latest = ack
	return ack, err
}

func (mqtt5) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	p := &mqttPublishers{topics: s.Streams, qos: qos(t)}
	for range t.Case.PubConns {
		c, err := dialMQTT(ctx, s, func([]byte) {}, func(error) {})
		if err != nil {
			return nil, errors.Join(err, p.Close(ctx))
		}
		p.conns = append(p.conns, c)
	}
	return p, nil
}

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

// ackError converts the server's response to a publish into an error. It returns nil if the server accepted the message.
func ackError(response packets.ControlPacket) error {
	const minErrorCode = 0x80 // MQTT 5 reason codes below this value indicate success
	var code byte
	switch content := response.Content.(type) {
	case *packets.Puback: // QoS 1
		code = content.ReasonCode
	case *packets.Pubrec: // QoS 2, refused
		code = content.ReasonCode
	case *packets.Pubcomp: // QoS 2, accepted
		code = content.ReasonCode
	default:
		return &system.PublishError{Cause: "connection lost", Err: errors.New("the connection ended before the ack")}
	}
	if code < minErrorCode {
		return nil
	}
	err := fmt.Errorf("the server refused a publish with reason %d", code)
	return &system.PublishError{Cause: err.Error(), Refused: true, Err: err}
}

func (mqtt5) Subscribers(_ context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	return &mqttSubscribers{server: s, qos: qos(t)}, nil
}

type mqttSubscribers struct {
	server *system.Server
	qos    byte
	conns  []*mqttConn // one for each subscription
}

func (subs *mqttSubscribers) Subscribe(ctx context.Context, stream, _ int) (system.Subscription, error) {
	inbox := system.NewInbox()
	onDisconnect := func(err error) { inbox.End(fmt.Errorf("the subscriber lost its connection: %w", err)) }
	c, err := dialMQTT(ctx, subs.server, inbox.Put, onDisconnect)
	if err != nil {
		return nil, err
	}
	subs.conns = append(subs.conns, c)
	topic := paho.SubscribeOptions{Topic: subs.server.Streams[stream], QoS: subs.qos}
	_, err = c.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{topic}})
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
	counts := make(chan string, 16)
	c, err := dialMQTT(ctx, s, func(text []byte) {
		select {
		case counts <- string(text):
		default: // Dropped has stopped receiving
		}
	}, func(error) {})
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Disconnect(&paho.Disconnect{}) }() // nothing was published, so an error loses nothing
	const topic = "$SYS/broker/publish/messages/dropped"
	if _, err := c.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: topic}}}); err != nil {
		return 0, err
	}
	latest := "0"
	const refreshWait = 1200 * time.Millisecond // the first count can be a second old, so wait for the next update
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
