package mqtt

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/eclipse/paho.golang/packets"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// Publishes have the packet identifiers from 1 to maxInFlight.
const (
	subscribeID = math.MaxUint16
	maxInFlight = subscribeID - 1
)

// conn is a connection in either version of MQTT. Several publishers may share it.
type conn struct {
	*socket.Conn
	version version
	limits  serverLimits
	hooks   connHooks
	qos     byte // of its publishes
	quota   int  // how many publishes may wait for their answers

	sessionPresent bool // the server has resumed a session

	dropRetained atomic.Bool     // MQTT 3.1.1 cannot tell the server to skip retained messages
	unreleased   map[uint16]bool // messages with QoS 2 that were delivered, and wait for PUBREL; only Handle uses it

	// A server may deliver before its SUBACK (section 3.8.4). onMessage may block until that is read, so it gets those later.
	subscribing atomic.Bool
	early       []packet // only Handle uses it

	delivering packet // the PUBLISH of the current call of onMessage

	// Guarded by the lock of Conn.
	lastID   uint16
	inFlight map[uint16]*driver.Answer
	suback   []byte // the answer to the latest SUBSCRIBE
}

// connHooks receive what happens on a connection. Each may be nil.
type connHooks struct {
	session sessionRequest

	onMessage func(topic, payload []byte) // both are valid only during the call
	onRefusal func(error)                 // of a publish
	onEnd     func(error)
	protocol  func(*conn) socket.Protocol // wraps the connection
	idle      bool                        // no message is due, so only the Keep Alive makes the client ping

	onUnmatched func() // the server has taken a publish, and says that nobody subscribes
}

// Handle follows the flows of section 4.3.
func (c *conn) Handle(data []byte) (int, error) {
	p, err := cutPacket(data)
	if len(p.whole) == 0 {
		return 0, err
	}
	switch p.kind() {
	case packets.PUBLISH:
		err = c.handleMessage(p)
	case packets.PUBACK, packets.PUBREC, packets.PUBREL, packets.PUBCOMP, packets.SUBACK:
		err = c.handleAnswer(p)
		if len(c.early) > 0 && !c.subscribing.Load() {
			c.deliverEarly()
		}
	case packets.DISCONNECT:
		err = disconnection(p)
	case packets.PINGRESP:
	default:
		err = socket.Garbled(p.whole)
	}
	return len(p.whole), err
}

func (c *conn) handleMessage(p packet) error {
	topic, payload, id, ok := p.message(c.version)
	if !ok {
		return socket.Garbled(p.whole)
	}
	unwanted := p.qos() == 2 && c.unreleased[id] || p.retained() && c.dropRetained.Load()
	switch {
	case unwanted || c.hooks.onMessage == nil:
	case c.subscribing.Load():
		kept, _ := cutPacket(bytes.Clone(p.whole))
		c.early = append(c.early, kept)
	default:
		c.deliver(p, topic, payload)
	}
	if p.qos() == 0 {
		return nil
	}
	answer := packets.PUBACK
	if p.qos() == 2 {
		answer, c.unreleased[id] = packets.PUBREC, true
	}
	c.Lock()
	defer c.Unlock()
	c.addAck(answer, id)
	return nil
}

func (c *conn) deliverEarly() {
	for _, p := range c.early {
		topic, payload, _, _ := p.message(c.version) // handleMessage has checked it
		c.deliver(p, topic, payload)
	}
	c.early = nil
}

func (c *conn) deliver(p packet, topic, payload []byte) {
	c.delivering = p
	c.hooks.onMessage(topic, payload)
	c.delivering = packet{}
}

func (c *conn) addAck(kind byte, id uint16) { c.Commit(appendAck(c.Space(ackBytes), kind, id)) }

func (c *conn) handleAnswer(p packet) error {
	if len(p.body) < idBytes {
		return socket.Garbled(p.whole)
	}
	id := binary.BigEndian.Uint16(p.body)
	c.Lock()
	defer c.Unlock()
	switch kind := p.kind(); {
	case kind == packets.SUBACK:
		if id == subscribeID {
			c.suback = bytes.Clone(p.whole)
			c.subscribing.Store(false)
			c.Wake()
		}
	case kind == packets.PUBREL:
		delete(c.unreleased, id)
		c.addAck(packets.PUBCOMP, id)
	case len(p.body) > idBytes && p.body[idBytes] >= minErrorCode:
		refusal := publishRefusal(p)
		if c.hooks.onRefusal != nil {
			c.hooks.onRefusal(refusal)
		}
		c.resolve(id, refusal)
	case (kind == packets.PUBACK) != (c.qos == 1): // the answer of another QoS does not give the guarantee of this one
		return socket.Garbled(p.whole)
	case kind == packets.PUBREC:
		c.addAck(packets.PUBREL, id)
	default:
		if c.hooks.onUnmatched != nil && len(p.body) > idBytes && p.body[idBytes] == packets.PubackNoMatchingSubscribers {
			c.hooks.onUnmatched()
		}
		c.resolve(id, nil)
	}
	return nil
}

func (c *conn) resolve(id uint16, outcome error) {
	if answer := c.inFlight[id]; answer != nil {
		delete(c.inFlight, id)
		answer.Resolve(outcome)
	}
}

func (c *conn) Ping() { c.Add(pingPacket) }

func (c *conn) Ended(err error) {
	if c.hooks.onEnd != nil {
		c.hooks.onEnd(err)
	}
	for id := range c.inFlight {
		c.resolve(id, socket.Lost(fmt.Errorf("%w: %w", errAckLost, err)))
	}
}

// AddBatch takes as few writes as the quota allows.
func (c *conn) AddBatch(ctx context.Context, topic string, payloads [][]byte, _ driver.Acks) (driver.Ack, error) {
	if c.qos == 0 {
		for _, payload := range payloads {
			c.addPublish(topic, 0, payload)
		}
		return driver.Accepted, nil
	}
	answer := driver.NewAnswer(len(payloads))
	for i, payload := range payloads {
		if err := c.awaitQuota(ctx); err != nil {
			if i == 0 {
				return nil, err
			}
			for range payloads[i:] { // the others are on their way, so the batch is in doubt
				answer.Resolve(err)
			}
			break
		}
		id := c.unusedID()
		c.inFlight[id] = answer
		c.addPublish(topic, id, payload)
	}
	return answer, nil
}

func (c *conn) addPublish(stream string, id uint16, payload []byte) {
	topic := c.SubjectOf(stream, payload)
	c.Commit(appendPublish(c.Space(publishOverhead+len(topic)+len(payload)), c.version, topic, c.qos, id, payload))
}

func (c *conn) hasQuota() bool { return len(c.inFlight) < c.quota }

func (c *conn) awaitQuota(ctx context.Context) error {
	if c.hasQuota() {
		return nil
	}
	c.Send() // only packets that have been sent can free it
	return c.AwaitRoom(ctx, c.hasQuota)
}

func (c *conn) unusedID() uint16 {
	for {
		if c.lastID = c.lastID%maxInFlight + 1; c.inFlight[c.lastID] == nil {
			return c.lastID
		}
	}
}

func (c *conn) Flush(ctx context.Context) error {
	c.Lock()
	defer c.Unlock()
	return c.Await(ctx, func() bool { return len(c.inFlight) == 0 && (c.qos > 0 || c.Written()) })
}

// Close says goodbye. The server reads all that was written before.
func (c *conn) Close() {
	c.Lock()
	c.Add(disconnectPacket)
	c.Send()
	c.Unlock()
	c.Conn.Close()
}
