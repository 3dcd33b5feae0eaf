package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// conn311 is a connection to a server of MQTT 3.1.1, with a clean session.
//
// It uses the packets of Paho and not its client. That client passes each message through several goroutines, writes each
// packet by itself and has no limit of messages in flight, so its figures could not be compared with those of MQTT 5.
type conn311 struct {
	socket *packetConn
	hooks  connHooks
	done   chan struct{} // closed when readLoop has ended and failed every request

	publishMu    sync.Mutex    // held while a batch is published
	window       driver.Window // the publishes that wait for their answers
	takeRetained atomic.Bool   // MQTT 3.1.1 cannot tell the server to skip retained messages
	closing      atomic.Bool

	mu       sync.Mutex
	lastID   uint16
	requests map[uint16]func(packets.ControlPacket) // gets the final answer, or nil; the map is nil after the end
	pinger   *time.Timer
}

// keepAlive311 is short, because a server of MQTT 3.1.1 can only refuse a client whose Keep Alive exceeds its limit.
const keepAlive311 = 60 * time.Second

// newConn311 logs in on conn, and closes conn if that fails. At most inFlight publishes wait for their answers.
func newConn311(ctx context.Context, conn net.Conn, s *driver.Server, inFlight int, hooks connHooks) (client, error) {
	c := &conn311{
		socket:   newPacketConn(conn),
		hooks:    hooks,
		done:     make(chan struct{}),
		window:   make(driver.Window, min(inFlight, 1<<15)), // which leaves identifiers for subscriptions
		requests: map[uint16]func(packets.ControlPacket){},
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err := c.logIn(s)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close() // err says more
		return nil, err
	}
	c.mu.Lock()
	c.pinger = time.AfterFunc(keepAlive311/2, c.ping)
	c.mu.Unlock()
	go c.readLoop()
	return c, nil
}

// logIn sends CONNECT and waits for the answer.
func (c *conn311) logIn(s *driver.Server) error {
	connect := packets.NewControlPacket(packets.Connect).(*packets.ConnectPacket)
	connect.ProtocolName, connect.ProtocolVersion = "MQTT", 4
	connect.ClientIdentifier, connect.CleanSession = newClientID(), true
	connect.Keepalive = uint16(keepAlive311.Seconds())
	// A password needs a user name (section 3.1.2.9). Servers that take a token as the password ignore the name.
	connect.Username, connect.UsernameFlag = cmp.Or(s.User, "latencydemo"), s.User != "" || s.Password != ""
	connect.Password, connect.PasswordFlag = []byte(s.Password), s.Password != ""
	if err := c.send(connect); err != nil {
		return err
	}
	answer, err := packets.ReadPacket(c.socket)
	if err != nil {
		return err
	}
	connack, ok := answer.(*packets.ConnackPacket)
	if !ok {
		return errors.New("the server did not answer CONNECT with CONNACK")
	}
	if connack.ReturnCode == packets.Accepted {
		return nil
	}
	reason := fmt.Errorf("%w (return code %d)", cmp.Or(packets.ConnErrors[connack.ReturnCode], errors.New("no reason")), connack.ReturnCode)
	if connack.ReturnCode == packets.ErrRefusedBadUsernameOrPassword || connack.ReturnCode == packets.ErrRefusedNotAuthorised {
		return fmt.Errorf("%w: %w", driver.ErrLogin, reason)
	}
	return fmt.Errorf("the server refused the client: %w", reason)
}

// send writes one packet, or adds it to those that the socket holds. A failed write closes the socket, and shows in readLoop.
func (c *conn311) send(p packets.ControlPacket) error {
	c.socket.Lock()
	defer c.socket.Unlock()
	return p.Write(c.socket)
}

// ping keeps the connection alive. It expects no response, which a slow subscriber would read late.
func (c *conn311) ping() {
	_ = c.send(packets.NewControlPacket(packets.Pingreq)) // see send
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests != nil {
		c.pinger.Reset(keepAlive311 / 2)
	}
}

// request returns an unused packet identifier, and arranges that onAnswer gets the server's final answer to it.
func (c *conn311) request(onAnswer func(packets.ControlPacket)) (uint16, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests == nil {
		return 0, fmt.Errorf("the connection to the server has ended: %w", net.ErrClosed)
	}
	for c.lastID++; c.lastID == 0 || c.requests[c.lastID] != nil; {
		c.lastID++
	}
	c.requests[c.lastID] = onAnswer
	return c.lastID, nil
}

func (c *conn311) readLoop() {
	unreleased := map[uint16]bool{} // messages with QoS 2 that were delivered, and wait for PUBREL
	var err error
	for err == nil {
		var p packets.ControlPacket
		if p, err = packets.ReadPacket(c.socket); err == nil {
			err = c.handle(p, unreleased)
		}
	}
	_ = c.socket.Close() // err says more
	c.mu.Lock()
	unanswered := c.requests
	c.requests = nil
	c.pinger.Stop()
	c.mu.Unlock()
	for _, onAnswer := range unanswered {
		onAnswer(nil)
	}
	close(c.done)
	if !c.closing.Load() {
		c.hooks.onDisconnect(err)
	}
}

// handle follows the flows of section 4.3.
func (c *conn311) handle(p packets.ControlPacket, unreleased map[uint16]bool) error {
	id := p.Details().MessageID
	switch p := p.(type) {
	case *packets.PublishPacket:
		if repeated := p.Qos == 2 && unreleased[id]; !repeated && (!p.Retain || c.takeRetained.Load()) {
			c.hooks.onMessage(p.TopicName, p.Payload)
		}
		switch p.Qos {
		case 1:
			return c.send(&packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: id})
		case 2:
			unreleased[id] = true
			return c.send(&packets.PubrecPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Pubrec}, MessageID: id})
		}
	case *packets.PubrelPacket:
		delete(unreleased, id)
		return c.send(&packets.PubcompPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Pubcomp}, MessageID: id})
	case *packets.PubrecPacket:
		return c.send(&packets.PubrelPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Pubrel, Qos: 1}, MessageID: id})
	case *packets.PubackPacket, *packets.PubcompPacket, *packets.SubackPacket:
		c.mu.Lock()
		onAnswer := c.requests[id]
		delete(c.requests, id)
		c.mu.Unlock()
		if onAnswer != nil {
			onAnswer(p)
		}
	}
	return nil
}

func (c *conn311) subscribeTo(ctx context.Context, topic string, qos, retainHandling byte) error {
	c.takeRetained.Store(retainHandling == sendRetained)
	answers := make(chan packets.ControlPacket, 1)
	subscribe := packets.NewControlPacket(packets.Subscribe).(*packets.SubscribePacket)
	subscribe.Topics, subscribe.Qoss = []string{topic}, []byte{qos}
	var err error
	if subscribe.MessageID, err = c.request(func(p packets.ControlPacket) { answers <- p }); err != nil {
		return err
	}
	if err := c.send(subscribe); err != nil {
		return err
	}
	select {
	case answer := <-answers:
		suback, ok := answer.(*packets.SubackPacket)
		switch {
		case !ok || len(suback.ReturnCodes) != 1:
			return fmt.Errorf("the server did not confirm the subscription to %s", topic)
		case suback.ReturnCodes[0] >= minErrorCode:
			return &refusalError{what: "refused the subscription to " + topic, code: suback.ReturnCodes[0]}
		case suback.ReturnCodes[0] < qos:
			return &lowQoSError{granted: suback.ReturnCodes[0], wanted: qos}
		}
		return nil
	case <-time.After(clients.ServerTimeout):
		return fmt.Errorf("no answer to the subscription to %s within %v", topic, clients.ServerTimeout)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *conn311) publish(ctx context.Context, topic string, qos byte, batch func() [][]byte) (wait func() error, err error) {
	c.publishMu.Lock()
	defer c.publishMu.Unlock()
	payloads := batch()
	wait = func() error { return nil }
	var onAnswer func(packets.ControlPacket)
	if qos > 0 {
		answer := driver.NewAnswer(len(payloads))
		wait = func() error { return answer.Wait(context.Background()) } // the end of the connection resolves it
		onAnswer = func(p packets.ControlPacket) {
			c.window.Leave(1)
			if p == nil {
				answer.Resolve(errAckLost)
			} else {
				answer.Resolve(nil) // MQTT 3.1.1 has no way to refuse a message
			}
		}
	}
	c.socket.hold()
	defer func() { err = cmp.Or(err, c.socket.release()) }()
	message := &packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish, Qos: qos}, TopicName: topic}
	for _, message.Payload = range payloads {
		if qos > 0 {
			if message.MessageID, err = c.admit(ctx, onAnswer); err != nil {
				return nil, err
			}
		}
		if err := c.send(message); err != nil {
			return nil, err
		}
	}
	return wait, nil
}

// admit waits until one more message may be in flight, and returns its identifier. The socket must be held.
func (c *conn311) admit(ctx context.Context, onAnswer func(packets.ControlPacket)) (uint16, error) {
	if len(c.window) == cap(c.window) { // only packets that have been sent can make room
		if err := c.socket.release(); err != nil {
			return 0, err
		}
		defer c.socket.hold()
	}
	if err := c.window.Enter(ctx, 1); err != nil {
		return 0, err
	}
	id, err := c.request(onAnswer)
	if err != nil {
		c.window.Leave(1)
	}
	return id, err
}

func (c *conn311) describe() (protocol, library string, limits paho.ConnackProperties) {
	return protocol311, "github.com/eclipse/paho.mqtt.golang", limits // a server cannot announce any
}

func (c *conn311) Done() <-chan struct{} { return c.done }

func (c *conn311) disconnect() error {
	c.closing.Store(true)
	err := cmp.Or(c.send(packets.NewControlPacket(packets.Disconnect)), c.socket.release())
	_ = c.socket.Close() // the server may have closed its end already
	return err
}
