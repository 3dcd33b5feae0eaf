package mqtt_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
)

// habits are what a legal server may do. Sections are those of MQTT 5. The zero value is a plain server of 5 and 3.1.1.
type habits struct {
	only311     bool
	lag         time.Duration // from SUBACK until the subscription is in effect, as AWS IoT documents
	slowConnack time.Duration // for every connection after the first promptConns
	promptConns int64
	resend      bool          // each third message with QoS 1 or 2 is sent again with DUP, as by nats-server after its ack_wait
	resendAnew  bool          // each fifth with QoS 1 is sent again under a new identifier, as AWS IoT documents
	beforeAck   bool          // the latest marker of a topic is still under way, and overtakes SUBACK (section 3.8.4)
	retained    bool          // every topic has a retained message
	chatty      bool          // packets have properties, and acks their long form (section 2.2.2)
	split       bool          // packets are cut into several segments
	lateAcks    bool          // acks of publishes follow the delivery, and overtake each other, as AWS IoT documents
	staysOpen   bool          // it leaves it to the client to close after DISCONNECT (section 3.14.4)
	deliveryLag time.Duration // of each packet, so that messages are under way when a client leaves
	keepsLatest int           // of the messages for a client that is offline; it drops the older ones, as EMQX does (section 4.1.1)

	shedsTenth   bool // of the deliveries, and counts them as mosquitto does
	refusesTenth bool // of the publishes

	// Limits. CONNACK announces them, and a client that breaks one is disconnected (section 3.2.2.3).
	receiveMaximum int
	packetSize     int
	keepAlive      int // in seconds; not enforced, because a busy machine may delay a ping
	onlyQoS0       bool
	noWildcards    bool
	noShared       bool
	noSessions     bool // it sets the Session Expiry Interval to 0
	sessionSeconds byte // or to this; only forgets enforces it

	// Defects, which no legal server has.
	doubles     bool // each third message is delivered as two
	ignorePings bool
	losesEvery  int                       // of the messages of the load
	deafFrom    int                       // the subscriptions to the topic of the load from this one on never take effect
	forgets     part                      // of a session, when its client comes back
	spoilsQueue func([]*queued) []*queued // likewise
}

// awkward is a server with habits. It has a codec of its own, so that a mistake in that of the clients cannot cancel out.
type awkward struct {
	habits
	addr         string
	conns, pings atomic.Int64

	mu      sync.Mutex // guards the following fields, and the sessions
	subs    []*subscription
	markers map[string][]byte   // the latest, by topic
	kept    map[string]*session // the latest connection of each persistent session, by client identifier
	loaded  int                 // messages of the load
	shed    int                 // deliveries
	asked   int                 // subscriptions to the topic of the load

	passedOn []byte // the properties of the message that is being routed
}

type subscription struct {
	*session
	filter, group string
	qos           byte
	from          time.Time
}

type session struct {
	server    *awkward
	conn      net.Conn
	v5        bool
	out       chan outgoing
	unacked   int // publishes of the client
	delivered int

	persistent, offline bool
	queue               []*queued // of a persistent session: what the client has not confirmed
}

// outgoing is a packet on its way. The lags of packets overlap, so that late timers do not limit the server's rate.
type outgoing struct {
	packet []byte
	due    time.Time
}

func (h habits) addr(t *testing.T) string { return h.start(t).addr }

func (h habits) start(t *testing.T) *awkward {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &awkward{habits: h, addr: l.Addr().String(), markers: map[string][]byte{}, kept: map[string]*session{}}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			const queued = 1 << 10 // more than any of these trials sends to a client
			s := &session{server: a, conn: c, out: make(chan outgoing, queued)}
			ctx, end := context.WithCancel(t.Context())
			serving.Go(func() { s.write(ctx) })
			serving.Go(func() {
				defer end()
				s.read(ctx)
			})
		}
	})
	return a
}

// write closes the connection at the end of ctx, or at a nil packet.
func (s *session) write(ctx context.Context) {
	defer s.conn.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case next := <-s.out:
			p := next.packet
			if p == nil {
				return
			}
			if lag := time.Until(next.due); lag > 0 {
				dawdle(ctx, lag)
			}
			if s.server.split { // behind the type, within a long length, and before the last byte
				for range 2 {
					s.writeSegment(ctx, &p, 1)
				}
				s.writeSegment(ctx, &p, len(p)-1)
			}
			s.conn.Write(p)
		}
	}
}

func (s *session) writeSegment(ctx context.Context, packet *[]byte, n int) {
	if n > 0 {
		s.conn.Write((*fields)(packet).take(n))
		dawdle(ctx, 20*time.Microsecond)
	}
}

// dawdle makes a delay that is a habit of the server. It waits for no event.
func dawdle(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (s *session) read(ctx context.Context) {
	a, r := s.server, bufio.NewReader(s.conn)
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if s.offline = true; !s.persistent {
			a.unsubscribe(s)
		}
	}()
	if a.conns.Add(1) > a.promptConns {
		dawdle(ctx, a.slowConnack)
	}
	for {
		first, _ := r.ReadByte() // an error comes again
		size, err := binary.ReadUvarint(r)
		if err != nil {
			return
		}
		body := make(fields, size)
		if _, err := io.ReadFull(r, body); err != nil {
			return
		}
		a.mu.Lock()
		s.handle(first, body)
		a.mu.Unlock()
	}
}

// fields is the unread part of a packet.
type fields []byte

func (f *fields) take(n int) (taken []byte) {
	taken, *f = (*f)[:n], (*f)[n:]
	return taken
}

func (f *fields) text() string { return string(f.take(int(binary.BigEndian.Uint16(f.take(2))))) }

func (f *fields) takeProperties(v5 bool) []byte {
	if !v5 {
		return nil
	}
	size, n := binary.Uvarint(*f)
	return f.take(n + int(size))[n:]
}

func twoBytes(n int) []byte    { return binary.BigEndian.AppendUint16(nil, uint16(n)) }
func text(s string) []byte     { return append(twoBytes(len(s)), s...) }
func sized(b []byte) []byte    { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
func firstByte(kind byte) byte { return kind << 4 }

func (s *session) send(first byte, parts ...[]byte) {
	s.enqueue(append([]byte{first}, sized(slices.Concat(parts...))...))
}

func (s *session) enqueue(packet []byte) {
	select {
	case s.out <- outgoing{packet, time.Now().Add(s.server.deliveryLag)}:
	default:
		s.conn.Close()
	}
}

// properties returns that part of a packet, which 3.1.1 does not have.
func (s *session) properties(list ...byte) []byte {
	if !s.v5 {
		return nil
	}
	if s.server.chatty { // so long that the length takes two bytes
		list = slices.Concat(list, []byte{packets.PropUser}, text("region"), text(strings.Repeat("far ", 40)))
	}
	return sized(list)
}

func (s *session) disconnect(reason byte) {
	if s.v5 {
		s.send(firstByte(packets.DISCONNECT), []byte{reason}, s.properties())
	}
	s.enqueue(nil)
}

func (s *session) ack(first byte, id []byte) {
	if s.v5 && s.server.chatty {
		id = slices.Concat(id, []byte{0}, s.properties(append([]byte{packets.PropReasonString}, text("all is well")...)...))
	}
	s.send(first, id)
}

func (s *session) handle(first byte, body fields) {
	a := s.server
	if a.packetSize > 0 && 1+len(sized(body)) > a.packetSize {
		s.disconnect(packets.DisconnectPacketTooLarge)
		return
	}
	switch first >> 4 {
	case packets.CONNECT:
		s.connect(body)
	case packets.SUBSCRIBE:
		s.subscribe(body)
	case packets.PUBLISH:
		s.publish(first>>1&3, body)
	case packets.PUBACK, packets.PUBCOMP:
		id := body.take(2)
		s.queue = slices.DeleteFunc(s.queue, func(m *queued) bool { return m.has(id) })
	case packets.PUBREC:
		id := body.take(2)
		for _, m := range s.queue {
			m.received = m.received || m.has(id)
		}
		s.ack(firstByte(packets.PUBREL)|2, id)
	case packets.PUBREL:
		s.unacked--
		s.ack(firstByte(packets.PUBCOMP), body.take(2))
	case packets.PINGREQ:
		if a.pings.Add(1); !a.ignorePings {
			s.send(firstByte(packets.PINGRESP))
		}
	case packets.DISCONNECT:
		if s.offline = true; !a.staysOpen {
			s.enqueue(nil)
		}
	}
}

func (s *session) connect(body fields) {
	a := s.server
	body.text()
	if asks5 := body[0] == 5; asks5 && a.only311 {
		const unacceptableVersion = 1
		s.send(firstByte(packets.CONNACK), []byte{0, unacceptableVersion})
		s.enqueue(nil)
		return
	}
	s.v5 = body[0] == 5
	var limits []byte
	announce := func(set bool, property byte, value ...byte) {
		if set {
			limits = append(append(limits, property), value...)
		}
	}
	announce(a.receiveMaximum > 0, packets.PropReceiveMaximum, twoBytes(a.receiveMaximum)...)
	announce(a.packetSize > 0, packets.PropMaximumPacketSize, binary.BigEndian.AppendUint32(nil, uint32(a.packetSize))...)
	announce(a.keepAlive > 0, packets.PropServerKeepAlive, twoBytes(a.keepAlive)...)
	announce(a.onlyQoS0, packets.PropMaximumQOS, 0)
	announce(a.noWildcards, packets.PropWildcardSubAvailable, 0)
	announce(a.noShared, packets.PropSharedSubAvailable, 0)
	announce(a.noSessions || a.sessionSeconds > 0, packets.PropSessionExpiryInterval, 0, 0, 0, a.sessionSeconds)
	s.send(firstByte(packets.CONNACK), []byte{s.takeSession(body), 0}, s.properties(limits...))
	s.resendQueue()
}

func (s *session) subscribe(body fields) {
	a, id := s.server, body.take(2)
	body.takeProperties(s.v5)
	sub := &subscription{session: s, filter: body.text(), from: time.Now().Add(a.lag)}
	options := body[0]
	if !a.onlyQoS0 { // a server may grant less than it is asked for
		sub.qos = options & 3
	}
	if shared, ok := strings.CutPrefix(sub.filter, "$share/"); ok {
		sub.group, sub.filter, _ = strings.Cut(shared, "/")
	}
	confirm := func(code byte) { s.send(firstByte(packets.SUBACK), id, s.properties(), []byte{code}) }
	switch {
	case strings.HasPrefix(sub.filter, "$SYS/") && a.shedsTenth:
		confirm(0)
		s.keepTelling(sub.filter, 1)
		return
	case strings.HasPrefix(sub.filter, "$SYS/"):
		confirm(packets.SubackUnspecifiederror)
		return
	case a.noWildcards && strings.Contains(sub.filter, "+"):
		s.disconnect(packets.DisconnectWildcardSubscriptionsNotSupported)
		return
	case a.noShared && sub.group != "":
		s.disconnect(packets.DisconnectSharedSubscriptionNotSupported)
		return
	}
	if sub.filter == runplan.OwnStream || strings.HasPrefix(sub.filter, "latencydemo-") {
		if a.asked++; a.deafFrom > 0 && a.asked >= a.deafFrom {
			sub.from = sub.from.Add(time.Hour)
		}
	}
	a.subs = append(a.subs, sub)
	if marker := a.markers[sub.filter]; a.beforeAck && marker != nil {
		s.deliver(sub.filter, marker, sub.qos)
	}
	confirm(sub.qos)
	const skipRetained, retainFlag = 2, 1
	if a.retained && options>>4 != skipRetained && sub.group == "" {
		topic := strings.Replace(sub.filter, "+", "0", 1)
		s.send(firstByte(packets.PUBLISH)|retainFlag, text(topic), s.properties(), []byte("left by an earlier client"))
	}
}

func (s *session) publish(qos byte, body fields) {
	a, topic := s.server, body.text()
	var id []byte
	if qos > 0 {
		id = body.take(2)
		s.unacked++
	}
	a.passedOn = body.takeProperties(s.v5)
	defer func() { a.passedOn = nil }()
	switch {
	case qos > 0 && a.onlyQoS0 && s.v5:
		s.disconnect(packets.DisconnectQoSNotSupported)
		return
	case a.receiveMaximum > 0 && s.unacked > a.receiveMaximum:
		s.disconnect(packets.DisconnectReceiveMaximumExceeded)
		return
	case s.refuse(topic, id, body):
		return
	}
	a.route(topic, body, qos)
	answer := func() {
		if qos == 1 {
			s.unacked--
			s.ack(firstByte(packets.PUBACK), id)
		} else if qos == 2 {
			s.ack(firstByte(packets.PUBREC), id)
		}
	}
	if !a.lateAcks || qos == 0 {
		answer()
		return
	}
	time.AfterFunc(time.Duration(3-id[1]%3)*time.Millisecond, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		answer()
	})
}

func (a *awkward) route(topic string, payload []byte, qos byte) {
	if _, isMarker := measure.ParseMarker(payload); isMarker {
		a.markers[topic] = payload
	} else if a.loaded++; a.losesEvery > 0 && a.loaded%a.losesEvery == 0 {
		return
	}
	groups := map[string]*subscription{} // the member of each that has got the fewest
	for _, sub := range a.subs {
		parent, wide := strings.CutSuffix(sub.filter, "+")
		level, below := strings.CutPrefix(topic, parent)
		matches := sub.filter == topic || wide && below && !strings.Contains(level, "/")
		switch {
		case !matches || time.Now().Before(sub.from):
		case sub.group == "":
			sub.deliverOrShed(topic, payload, qos)
		case sub.delivered <= cmp.Or(groups[sub.group], sub).delivered:
			groups[sub.group] = sub
		}
	}
	for _, sub := range groups {
		sub.deliverOrShed(topic, payload, qos)
	}
}

func (s *session) deliver(topic string, payload []byte, qos byte) {
	const dupFlag = 8
	s.delivered++
	send := func(flags byte, id int) {
		header := text(topic)
		if qos > 0 {
			header = append(header, twoBytes(id)...)
		}
		s.send(firstByte(packets.PUBLISH)|flags|qos<<1, header, s.properties(s.server.passedOn...), payload)
	}
	a, id := s.server, 2*s.delivered
	if s.persistent && qos > 0 {
		s.keep(&queued{topic: topic, payload: payload, qos: qos, id: id})
	}
	if s.offline {
		return
	}
	send(0, id)
	if a.resend && qos > 0 && s.delivered%3 == 0 {
		send(dupFlag, id)
	}
	if a.resendAnew && qos == 1 && s.delivered%5 == 0 || a.doubles && s.delivered%3 == 0 {
		send(0, id+1)
	}
}
