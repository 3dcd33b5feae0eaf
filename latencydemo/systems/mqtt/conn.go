package mqtt

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session"
	"github.com/eclipse/paho.golang/paho/session/state"

	"felix/internal/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// conn5 is a connection to an MQTT 5 server, through the Paho client. Several publishers may
// share it.
type conn5 struct {
	*paho.Client
	socket  *packetConn
	session *ackSession
	limits  paho.ConnackProperties // what the server announced in CONNACK

	publishMu sync.Mutex // held while a batch is published; guards session.latest
}

// dialAs opens a connection in one version of MQTT.
func dialAs(ctx context.Context, protocol string, t *driver.Trial, s *driver.Server, hooks connHooks) (client, error) {
	ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout)
	defer cancel()
	conn, err := s.Dial(ctx)
	if err != nil {
		return nil, err
	}
	if protocol == protocol311 {
		return newConn311(ctx, conn, s, int(receiveMaximum(t)), hooks)
	}
	c := newConn5(conn, hooks)
	if err := c.logIn(ctx, s, receiveMaximum(t)); err != nil {
		return nil, err // Paho has closed conn
	}
	return c, nil
}

// newConn5 creates a Paho client on conn. It sends nothing yet.
func newConn5(conn net.Conn, hooks connHooks) *conn5 {
	onPublish := func(p paho.PublishReceived) (handled bool, err error) {
		hooks.onMessage(p.Packet.Topic, p.Packet.Payload)
		return true, nil
	}
	onServerDisconnect := func(d *paho.Disconnect) {
		packet := d.Packet()
		hooks.onDisconnect(newRefusal("disconnected the client", d.ReasonCode, packet.Properties, packet.Reason()))
	}
	c := &conn5{socket: newPacketConn(conn), session: &ackSession{SessionManager: state.NewInMemory()}}
	c.Client = paho.NewClient(paho.ClientConfig{
		Conn:               c.socket,
		Session:            c.session,
		PacketTimeout:      time.Minute,
		OnPublishReceived:  []func(paho.PublishReceived) (bool, error){onPublish},
		OnClientError:      hooks.onDisconnect,
		OnServerDisconnect: onServerDisconnect,
	})
	return c
}

// logIn sends CONNECT and waits for the answer. An error includes the server's reason, if it gave one.
func (c *conn5) logIn(ctx context.Context, s *driver.Server, receiveMaximum uint16) error {
	connack, err := c.Connect(ctx, &paho.Connect{
		ClientID:   newClientID(),
		CleanStart: true,
		// Ping as rarely as possible. A slow subscriber would leave the response unread, and Paho
		// would then disconnect.
		KeepAlive:    math.MaxUint16,
		Username:     s.User,
		UsernameFlag: s.User != "",
		Password:     []byte(s.Password),
		PasswordFlag: s.Password != "",
		Properties:   &paho.ConnectProperties{ReceiveMaximum: &receiveMaximum, RequestProblemInfo: true},
	})
	if connack == nil {
		return err
	}
	if connack.Properties != nil {
		c.limits = *connack.Properties
	}
	if connack.ReasonCode >= minErrorCode {
		packet := packets.Connack{ReasonCode: connack.ReasonCode}
		refusal := newRefusal("refused the client", packet.ReasonCode, &packets.Properties{ReasonString: c.limits.ReasonString}, packet.Reason())
		if refusal.code == packets.ConnackBadUsernameOrPassword || refusal.code == packets.ConnackNotAuthorized {
			return fmt.Errorf("%w: %s (reason code 0x%02X)", driver.ErrLogin, refusal.reason, refusal.code)
		}
		return refusal
	}
	return err
}

func (c *conn5) describe() (protocol, library string, limits paho.ConnackProperties) {
	return protocol5, "github.com/eclipse/paho.golang", c.limits
}

func (c *conn5) disconnect() error { return c.Disconnect(&paho.Disconnect{}) }

func (c *conn5) subscribeTo(ctx context.Context, topic string, qos, retainHandling byte) error {
	options := paho.SubscribeOptions{Topic: topic, QoS: qos, RetainHandling: retainHandling}
	suback, err := c.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{options}})
	if suback == nil {
		return err
	}
	if len(suback.Reasons) != 1 {
		return fmt.Errorf("the server answered one subscription with %d reason codes", len(suback.Reasons))
	}
	switch code := suback.Reasons[0]; {
	case code >= minErrorCode:
		packet := suback.Packet()
		return newRefusal("refused the subscription to "+topic, code, packet.Properties, packet.Reason(0))
	case code < qos:
		return &lowQoSError{granted: code, wanted: qos}
	}
	return nil
}

// sendQuota returns how many publishes with QoS 1 or 2 a server with these limits allows to be unacknowledged.
func sendQuota(limits *paho.ConnackProperties) int {
	return int(optional.Or(limits.ReceiveMaximum, math.MaxUint16))
}

func (c *conn5) publish(ctx context.Context, topic string, qos byte, batch func() [][]byte) (wait func() error, err error) {
	c.publishMu.Lock()
	defer c.publishMu.Unlock()
	payloads := batch()
	var acks []<-chan packets.ControlPacket
	defer func() { err = cmp.Or(err, c.socket.release()) }()
	for _, payload := range payloads {
		// Paho blocks while the quota is used up, and only packets that have been sent can free it.
		if qos > 0 && int(c.session.unacked.Load()) >= sendQuota(&c.limits) {
			if err := c.socket.release(); err != nil {
				return nil, err
			}
		} else {
			c.socket.hold()
		}
		message := &paho.Publish{Topic: topic, QoS: qos, Payload: payload}
		if _, err := c.PublishWithOptions(ctx, message, paho.PublishOptions{Method: paho.PublishMethod_AsyncSend}); err != nil {
			return nil, err
		}
		if qos > 0 {
			c.session.unacked.Add(1)
			acks = append(acks, c.session.latest) // set by the publish above
		}
	}
	return func() (first error) {
		for _, ack := range acks {
			first = cmp.Or(first, ackError(<-ack))
		}
		return first
	}, nil
}

// packetConn buffers the reads and writes of Paho, which reads and writes each packet in three pieces. Paho locks a
// connection that is a sync.Locker while it writes a packet, so Unlock marks the end of a packet and sends it.
type packetConn struct {
	net.Conn
	in *bufio.Reader

	mu   sync.Mutex
	out  []byte // whole packets that are not sent yet
	held bool   // whether Unlock leaves packets in out
	err  error  // of the write that failed
}

// packetBufferSize is the size of a read, and the number of held bytes at which a packetConn writes.
const packetBufferSize = 64 << 10

func newPacketConn(conn net.Conn) *packetConn {
	return &packetConn{Conn: clients.WriteTimeoutConn{Conn: conn}, in: bufio.NewReaderSize(conn, packetBufferSize)}
}

func (c *packetConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *packetConn) Lock() { c.mu.Lock() }

// Write takes a piece of a packet. The caller must hold the lock.
func (c *packetConn) Write(b []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	c.out = append(c.out, b...)
	return len(b), nil
}

func (c *packetConn) Unlock() {
	if !c.held || len(c.out) >= packetBufferSize {
		c.flush()
	}
	c.mu.Unlock()
}

// hold collects packets until release is called, so that they share a write.
func (c *packetConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = true
}

// release sends the collected packets. It returns the error of any write so far.
func (c *packetConn) release() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = false
	c.flush()
	return c.err
}

func (c *packetConn) flush() {
	if len(c.out) > 0 && c.err == nil {
		if _, c.err = c.Conn.Write(c.out); c.err != nil {
			_ = c.Close() // Unlock cannot return the error, so let Paho's read fail
		}
	}
	c.out = c.out[:0]
}

// ackSession wraps Paho's session to expose the acks of asynchronous publishes. Paho obtains an ack channel from the
// session for each publish, but does not return the channel to its caller.
type ackSession struct {
	session.SessionManager
	latest <-chan packets.ControlPacket // receives the ack of the most recent publish
	// unacked counts publishes without a final answer. It falls only after Paho has released their quota.
	unacked atomic.Int32
}

// AddToSession is called by Paho for each publish with QoS 1 or 2. It keeps the ack channel.
func (s *ackSession) AddToSession(ctx context.Context, p session.Packet) (<-chan packets.ControlPacket, error) {
	ack, err := s.SessionManager.AddToSession(ctx, p)
	s.latest = ack
	return ack, err
}

// PacketReceived is called by Paho for each packet that belongs to the session. It counts the final answers to publishes.
func (s *ackSession) PacketReceived(p *packets.ControlPacket, messages chan<- *packets.Publish) error {
	err := s.SessionManager.PacketReceived(p, messages)
	switch content := p.Content.(type) {
	case *packets.Puback, *packets.Pubcomp:
		s.unacked.Add(-1)
	case *packets.Pubrec:
		if content.ReasonCode >= minErrorCode {
			s.unacked.Add(-1)
		}
	}
	return err
}

// minErrorCode is the lowest MQTT 5 reason code that indicates a failure.
const minErrorCode = 0x80

// ackError converts the server's response to a publish into an error. It returns nil if the server accepted the message.
func ackError(response packets.ControlPacket) error {
	var code byte
	var properties *packets.Properties
	var meaning func() string
	switch content := response.Content.(type) {
	case *packets.Puback: // QoS 1
		code, properties, meaning = content.ReasonCode, content.Properties, content.Reason
	case *packets.Pubrec: // QoS 2, refused
		code, properties, meaning = content.ReasonCode, content.Properties, content.Reason
	case *packets.Pubcomp: // QoS 2, accepted
		code, properties, meaning = content.ReasonCode, content.Properties, content.Reason
	default:
		return errAckLost
	}
	if code < minErrorCode {
		return nil
	}
	err := newRefusal("refused a publish", code, properties, meaning())
	return &driver.PublishError{Cause: err.Error(), Refused: true, Err: err}
}

// refusalError is a packet in which the server reports a failure.
type refusalError struct {
	what   string // what the server did
	code   byte
	reason string
}

// newRefusal takes the reason from the server's own Reason String. Without one it takes meaning, which is Paho's text for
// the code, up to the explanation that follows a dash.
func newRefusal(what string, code byte, properties *packets.Properties, meaning string) *refusalError {
	reason, _, _ := strings.Cut(meaning, " - ")
	if properties != nil && properties.ReasonString != "" {
		reason = properties.ReasonString
	}
	return &refusalError{what: what, code: code, reason: strings.TrimSuffix(reason, ".")}
}

func (r *refusalError) Error() string {
	return fmt.Sprintf("the server %s: %s (reason code 0x%02X)", r.what, cmp.Or(r.reason, "no reason"), r.code)
}
