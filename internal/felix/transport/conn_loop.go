package transport

import (
	"fmt"
	"math"
	"reflect"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// quic-go has no API that shows which data waits for an ack, or that makes it repeat a packet sooner. That state belongs to
// the goroutine that runs the connection, and has no lock. A runLoop reaches it through private fields, while that goroutine
// is held. With a version of quic-go that lacks them, each connection does without, the process warns, and TestRunLoop fails.
type runLoop struct {
	conn         *quic.Conn
	packetsMutex *sync.Mutex   // the loop locks it first when packetsWake has woken it
	packetsWake  chan struct{} // capacity 1

	// Only for use within hold.
	confirmed       *bool // the handshake is over
	bytesInFlight   *int64
	timeouts        *uint32 // probe timeouts since the last ack
	probesDue       *int
	largestAcked    *int64
	highestReceived *int64 // bytes of all streams
	bareAcks        *int   // acks in a row that asked for no answer; after many, quic-go adds a PING
	ackIsNew        *bool
	ackIsDue        *bool
	ackRanges       reflect.Value
	inFlight        reflect.Value // the packets
	framerMutex     *sync.Mutex   // guards repeating
	repeating       reflect.Value // the streams that have lost data to send again
}

// newRunLoop returns an error if conn lacks a field.
func newRunLoop(conn *quic.Conn) (*runLoop, error) {
	var c fieldCheck
	root := reflect.ValueOf(conn)
	sent, received := c.follow(root, "sentPacketHandler"), c.follow(root, "receivedPacketHandler", "appDataPackets")
	l := &runLoop{
		packetsMutex:    fieldAt[sync.Mutex](&c, root, "receivedPackets", "mx"),
		confirmed:       fieldAt[bool](&c, root, "handshakeConfirmed"),
		conn:            conn,
		bytesInFlight:   fieldAt[int64](&c, sent, "bytesInFlight"),
		timeouts:        fieldAt[uint32](&c, sent, "ptoCount"),
		probesDue:       fieldAt[int](&c, sent, "numProbesToSend"),
		largestAcked:    fieldAt[int64](&c, sent, "appDataPackets", "largestAcked"),
		highestReceived: fieldAt[int64](&c, root, "connFlowController", "highestReceived"),
		bareAcks:        fieldAt[int](&c, root, "packer", "numNonAckElicitingAcks"),
		ackIsNew:        fieldAt[bool](&c, received, "hasNewAck"),
		ackIsDue:        fieldAt[bool](&c, received, "ackQueued"),
		ackRanges:       c.follow(received, "packetHistory", "ranges"),
		inFlight:        c.follow(sent, "hist", "packets"),
		framerMutex:     fieldAt[sync.Mutex](&c, root, "framer", "mutex"),
		repeating:       c.follow(root, "framer", "retransmissionStreams"),
	}
	wake := fieldAt[chan struct{}](&c, root, "notifyReceivedPacket")
	if c.err != nil {
		return nil, c.err
	}
	if l.packetsWake = *wake; cap(l.packetsWake) != 1 {
		return nil, fmt.Errorf("notifyReceivedPacket has a capacity of %d, want 1", cap(l.packetsWake))
	}
	c.is(l.ackRanges.Type(), reflect.Slice)
	c.is(l.repeating.Type(), reflect.Map)
	frames := c.private(c.elem(l.inFlight.Type(), reflect.Slice), "StreamFrames")
	frame := c.field(c.elem(frames, reflect.Slice), "Frame")
	c.is(c.private(frame, "StreamID"), reflect.Int64)
	c.is(c.private(frame, "Offset"), reflect.Int64)
	c.is(c.private(frame, "Data"), reflect.Slice)
	stream := reflect.TypeFor[*quic.SendStream]()
	c.mutex(stream)
	if lost := c.elem(c.private(stream, "retransmissionQueue"), reflect.Slice); c.err == nil && lost != frame {
		c.err = fmt.Errorf("retransmissionQueue holds %v, want %v", lost, frame)
	}
	if c.err != nil {
		return nil, c.err
	}
	return l, nil
}

// follow returns the field at the end of a path of names, as if it were exported.
func (c *fieldCheck) follow(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		if c.err != nil {
			break
		}
		for (v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer) && !v.IsNil() {
			v = v.Elem()
		}
		if c.field(v.Type(), name); c.err == nil {
			v = private(v.Addr(), name)
		}
	}
	return v
}

// fieldAt returns the address of the field at the end of a path. Its type must be T, or be defined as T.
func fieldAt[T any](c *fieldCheck, v reflect.Value, path ...string) *T {
	v, want := c.follow(v, path...), reflect.TypeFor[T]()
	if c.err == nil && (v.Kind() != want.Kind() || !v.CanConvert(want)) {
		c.err = fmt.Errorf("%s is a %v, want a %v", path[len(path)-1], v.Type(), want)
	}
	if c.err != nil {
		return nil
	}
	return (*T)(v.Addr().UnsafePointer())
}

// hold calls f while the loop stands still. It returns false without that call if the loop is too busy to wait for
// anything, if it has ended, or if l is nil.
func (l *runLoop) hold(f func()) bool {
	const tries, pause = 4, 200 * time.Microsecond
	for try := 0; l != nil && try < tries; try++ {
		if try > 0 {
			time.Sleep(pause)
		}
		if l.tryHold(f) {
			return true
		}
	}
	return false
}

// tryHold fills a channel of capacity 1 twice. That succeeds only if the loop has received from it in between, which orders
// all that the loop has done before f. Its next step is to wait for the mutex, which orders the rest after f.
func (l *runLoop) tryHold(f func()) bool {
	l.packetsMutex.Lock()
	defer l.packetsMutex.Unlock()
	for range 2 {
		select {
		case l.packetsWake <- struct{}{}:
		default:
			return false
		}
	}
	f()
	return true
}

// The other methods may be called only within hold.

// overdue reports whether an ack is so late that quic-go has begun to repeat packets.
func (l *runLoop) overdue() bool { return *l.confirmed && *l.timeouts > 0 }

// letPingPass makes the loop send an ack with a PING, if its congestion window lets no other small packet pass.
func (l *runLoop) letPingPass() {
	windowIsFull := uint64(*l.bytesInFlight) >= l.conn.ConnectionStats().CongestionWindow
	if *l.confirmed && windowIsFull && l.ackRanges.Len() > 0 {
		*l.ackIsNew, *l.ackIsDue, *l.bareAcks = true, true, math.MaxInt32
	}
}

// repeatOldest makes an overdue loop send its oldest packet again.
func (l *runLoop) repeatOldest() { *l.probesDue = max(*l.probesDue, 1) }

// waiting returns the data that has been sent and has no ack, whether it is in flight or known to be lost.
func (l *runLoop) waiting() (pieces []piece) {
	add := func(frame reflect.Value) {
		f := frame.Elem()
		begin := f.FieldByName("Offset").Int()
		pieces = append(pieces, piece{f.FieldByName("StreamID").Int(), begin, begin + int64(f.FieldByName("Data").Len())})
	}
	for _, packet := range l.inFlight.Seq2() {
		if !packet.IsNil() {
			for _, f := range packet.Elem().FieldByName("StreamFrames").Seq2() {
				add(f.FieldByName("Frame"))
			}
		}
	}
	l.framerMutex.Lock()
	defer l.framerMutex.Unlock()
	for _, s := range l.repeating.Seq2() {
		if stream := s.Elem(); stream.Type() == reflect.TypeFor[*quic.SendStream]() {
			mutex := lock(stream)
			for _, frame := range private(stream, "retransmissionQueue").Seq2() {
				add(frame)
			}
			mutex.Unlock()
		}
	}
	return pieces
}
