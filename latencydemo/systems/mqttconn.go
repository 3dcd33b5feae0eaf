package systems

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session"
	"github.com/eclipse/paho.golang/paho/session/state"

	"felix/latencydemo/internal/system"
)

// mqttConn is a connection to an MQTT 5 server, through the Paho client. Several publishers may
// share it.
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
	c := newMQTTConn(conn, onMessage, onDisconnect)
	if err := c.logIn(ctx, s); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

// newMQTTConn creates a Paho client on conn. It sends nothing yet.
func newMQTTConn(conn net.Conn, onMessage func([]byte), onDisconnect func(error)) *mqttConn {
	onPublish := func(p paho.PublishReceived) (handled bool, err error) {
		onMessage(p.Packet.Payload)
		return true, nil
	}
	onServerDisconnect := func(d *paho.Disconnect) {
		onDisconnect(fmt.Errorf("the server disconnected, reason %d", d.ReasonCode))
	}
	c := &mqttConn{session: &ackSession{SessionManager: state.NewInMemory()}}
	c.Client = paho.NewClient(paho.ClientConfig{
		Conn:               packets.NewThreadSafeConn(writeTimeoutConn{conn}),
		Session:            c.session,
		PacketTimeout:      time.Minute,
		OnPublishReceived:  []func(paho.PublishReceived) (bool, error){onPublish},
		OnClientError:      onDisconnect,
		OnServerDisconnect: onServerDisconnect,
	})
	return c
}

// logIn sends CONNECT and waits for the answer. An error includes the server's reason, if it gave one.
func (c *mqttConn) logIn(ctx context.Context, s *system.Server) error {
	connack, err := c.Connect(ctx, &paho.Connect{
		ClientID:   "latencydemo-" + rand.Text(),
		CleanStart: true,
		// Ping as rarely as possible. A slow subscriber would leave the response unread, and Paho
		// would then disconnect.
		KeepAlive:    math.MaxUint16,
		Username:     s.User,
		UsernameFlag: s.User != "",
		Password:     []byte(s.Password),
		PasswordFlag: s.Password != "",
	})
	if err == nil {
		return nil
	}
	hasReason := connack != nil && connack.Properties != nil && connack.Properties.ReasonString != ""
	if hasReason {
		return fmt.Errorf("%w: %s", err, connack.Properties.ReasonString)
	}
	return err
}

// subscribeTo subscribes to one topic and waits for the server's confirmation.
func (c *mqttConn) subscribeTo(ctx context.Context, topic string, qos byte) error {
	options := paho.SubscribeOptions{Topic: topic, QoS: qos}
	_, err := c.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{options}})
	return err
}

// ackSession wraps Paho's session to expose the acks of asynchronous publishes. Paho obtains an ack channel from the
// session for each publish, but does not return the channel to its caller.
type ackSession struct {
	session.SessionManager
	latest <-chan packets.ControlPacket // receives the ack of the most recent publish
}

// AddToSession is called by Paho for each publish with QoS 1 or 2. It keeps the ack channel.
func (s *ackSession) AddToSession(ctx context.Context, p session.Packet) (<-chan packets.ControlPacket, error) {
	ack, err := s.SessionManager.AddToSession(ctx, p)
	s.latest = ack
	return ack, err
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
