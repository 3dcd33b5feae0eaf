package mqtt

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"sync/atomic"

	"github.com/eclipse/paho.golang/packets"

	"felix/internal/felix/fifo"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// Request and response of MQTT 5 (section 4.10). A request has a Response Topic and Correlation Data, and its reply the same
// Correlation Data. MQTT 3.1.1 has neither, and gets the second stream.

// requestOverhead is the most that the properties of a request add to the length of its Response Topic.
const requestOverhead = maxLengthBytes + 2*(1+stringPrefix) + workload.StampBytes

// properties are those of a PUBLISH that belong to request and response.
type properties struct{ responseTopic, correlation []byte }

// valueBytes has the length of the other properties of a PUBLISH, if it is fixed (section 3.3.2.3).
var valueBytes = map[byte]int{packets.PropPayloadFormat: 1, packets.PropTopicAlias: 2, packets.PropMessageExpiry: 4}

// properties returns those of a PUBLISH of MQTT 5, as far as they can be read. It returns none for any other packet.
func (p packet) properties() (found properties) {
	if len(p.whole) == 0 || p.kind() != packets.PUBLISH {
		return found
	}
	topic, payload, _, ok := p.message(version5)
	if !ok {
		return found
	}
	rest := p.body[stringPrefix+len(topic) : len(p.body)-len(payload)]
	if p.qos() > 0 {
		rest = rest[idBytes:]
	}
	_, n := readLength(rest)
	for rest = rest[n:]; len(rest) > 0; {
		id := rest[0]
		switch rest = rest[1:]; id {
		case packets.PropResponseTopic:
			found.responseTopic, rest = cutString(rest)
		case packets.PropCorrelationData:
			found.correlation, rest = cutString(rest)
		case packets.PropContentType:
			_, rest = cutString(rest)
		case packets.PropUser:
			_, rest = cutString(rest)
			_, rest = cutString(rest)
		case packets.PropSubscriptionIdentifier:
			_, n := readLength(rest)
			rest = rest[max(0, n):]
		default:
			size, known := valueBytes[id]
			if !known || size > len(rest) {
				return found
			}
			rest = rest[size:]
		}
	}
	return found
}

// cutString returns the string at the start of data, and what follows it. Both are nil if it is incomplete.
func cutString(data []byte) (value, rest []byte) {
	if len(data) < stringPrefix {
		return nil, nil
	}
	end := stringPrefix + int(binary.BigEndian.Uint16(data))
	if len(data) < end {
		return nil, nil
	}
	return data[stringPrefix:end], data[end:]
}

func appendString(b, value []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(value))), value...)
}

// appendPublish appends a PUBLISH of MQTT 5 with those of the properties that are not empty.
func (p properties) appendPublish(b, topic []byte, qos byte, id uint16, payload []byte) []byte {
	const usualBytes = 128 // so many need no allocation
	list := make([]byte, 0, usualBytes)
	if len(p.responseTopic) > 0 {
		list = appendString(append(list, packets.PropResponseTopic), p.responseTopic)
	}
	if len(p.correlation) > 0 {
		list = appendString(append(list, packets.PropCorrelationData), p.correlation)
	}
	between := make([]byte, 0, idBytes+maxLengthBytes)
	if qos > 0 {
		between = binary.BigEndian.AppendUint16(between, id)
	}
	between = binary.AppendUvarint(between, uint64(len(list)))

	b = append(b, packets.PUBLISH<<typeShift|qos<<qosShift)
	b = binary.AppendUvarint(b, uint64(stringPrefix+len(topic)+len(between)+len(list)+len(payload)))
	return append(append(append(appendString(b, topic), between...), list...), payload...)
}

// add adds a PUBLISH, whose outcome goes to answer unless the QoS is 0. c must be locked, and have the quota for it.
func (c *conn) add(topic []byte, p properties, payload []byte, answer *driver.Answer) {
	var id uint16
	if c.qos > 0 {
		id = c.unusedID()
		c.inFlight[id] = answer
	}
	size := publishOverhead + requestOverhead + len(topic) + len(p.responseTopic) + len(p.correlation) + len(payload)
	c.Commit(p.appendPublish(c.Space(size), topic, c.qos, id, payload))
}

// askingConn is a connection of publishers that each have a Response Topic on it.
type askingConn struct {
	*conn
	inboxes atomic.Pointer[map[string]*driver.Inbox] // by topic
}

func dialAsking(ctx context.Context, t *driver.Trial, s *driver.Server, hooks connHooks) (socket.Client, error) {
	if versionOf(t) != version5 {
		return dial(ctx, t, s, hooks)
	}
	c := &askingConn{}
	c.inboxes.Store(&map[string]*driver.Inbox{})
	onEnd := hooks.onEnd
	hooks.onEnd = func(err error) {
		onEnd(err)
		for _, inbox := range *c.inboxes.Load() {
			inbox.End(socket.CutOff(err))
		}
	}
	hooks.onMessage = c.route
	hooks.protocol = func(plain *conn) socket.Protocol {
		c.conn = plain
		return c
	}
	_, err := dial(ctx, t, s, hooks)
	return c, err
}

// route takes a reply with other Correlation Data for misaddressed, since an application could not match it with its request.
func (c *askingConn) route(topic, payload []byte) {
	inboxes := *c.inboxes.Load()
	if inbox := inboxes[string(topic)]; inbox != nil && bytes.Equal(c.delivering.properties().correlation, driver.Correlation(payload)) {
		inbox.Put(payload)
		return
	}
	for _, inbox := range inboxes {
		inbox.Put(driver.Misaddressed())
		return
	}
}

// Asking implements socket.Asker.
func (c *askingConn) Asking(ctx context.Context, topic string) (socket.Client, driver.Subscription, error) {
	inbox, inboxes := driver.NewInbox(), maps.Clone(*c.inboxes.Load())
	inboxes[topic] = inbox
	c.inboxes.Store(&inboxes)
	return asker{c.conn, []byte(topic)}, socket.Subscription{Inbox: inbox}, c.subscribeTo(ctx, topic, c.qos, skipRetained)
}

// asker publishes requests, of which a batch has one.
type asker struct {
	*conn
	responseTopic []byte
}

func (a asker) AddBatch(ctx context.Context, stream string, payloads [][]byte, _ driver.Acks) (driver.Ack, error) {
	if err := a.awaitQuota(ctx); err != nil {
		return nil, err
	}
	ack, answer := a.newAck()
	request := payloads[0]
	a.add(a.SubjectOf(stream, request), properties{a.responseTopic, driver.Correlation(request)}, request, answer)
	return ack, nil
}

// newAck returns the outcome of one message, and what resolves it unless the QoS is 0.
func (c *conn) newAck() (driver.Ack, *driver.Answer) {
	if c.qos == 0 {
		return driver.Accepted, nil
	}
	answer := driver.NewAnswer(1)
	return answer, answer
}

// responder is a subscription and the protocol of its connection.
type responder struct {
	driver.Subscription
	*conn
	// waiting holds the replies beyond the server's quota. The goroutine that answers is the one that reads the acks, so it cannot
	// wait for them. The lock of the connection guards it.
	waiting fifo.Queue[waitingReply]
}

type waitingReply struct {
	topic, correlation, payload []byte
	answer                      *driver.Answer
}

func (r *responder) wrap(c *conn) socket.Protocol {
	r.conn = c
	return r
}

// Reply implements driver.Responder.
func (r *responder) Reply(_ context.Context, payload []byte) (driver.Ack, error) {
	asked := r.delivering.properties()
	if len(asked.responseTopic) == 0 {
		return nil, driver.ErrNoReplyAddress
	}
	ack, answer := r.newAck()
	r.Lock()
	defer r.Unlock()
	if r.waiting.Len() == 0 && r.hasQuota() {
		r.add(asked.responseTopic, properties{correlation: asked.correlation}, payload, answer)
	} else {
		r.waiting.Push(waitingReply{bytes.Clone(asked.responseTopic), bytes.Clone(asked.correlation), bytes.Clone(payload), answer})
	}
	return ack, nil
}

func (r *responder) Handle(data []byte) (int, error) {
	n, err := r.conn.Handle(data)
	r.Lock()
	defer r.Unlock()
	for r.waiting.Len() > 0 && r.hasQuota() {
		w := r.waiting.Pop()
		r.add(w.topic, properties{correlation: w.correlation}, w.payload, w.answer)
	}
	return n, err
}

func (r *responder) Ended(err error) {
	r.conn.Ended(err)
	for r.waiting.Len() > 0 {
		r.waiting.Pop().answer.Resolve(socket.Lost(err))
	}
}
