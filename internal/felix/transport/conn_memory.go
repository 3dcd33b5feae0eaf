package transport

import (
	"fmt"
	"log/slog"
	"reflect"
	"sync"

	"github.com/quic-go/quic-go"
)

// A piece is the data of one stream in one packet. quic-go stores each piece by itself until it is read.
// Flow control limits the bytes in the pieces, but the peer chooses their size, and small pieces take far
// more memory than they hold.
//
// quic-go has no API that shows the pieces, and its tracer would slow down every packet. So UnreadMemory
// reads quic-go's private fields, under quic-go's own locks. It changes none of them. If a new version
// of quic-go renames a field or stores pieces differently, TestUnreadMemory fails. A program that is built
// with such a version warns when it starts to listen, and runs without the estimate.

const (
	// A piece of at least minPooledPiece bytes takes a whole packet buffer. A smaller one is copied.
	minPooledPiece = 128
	packetBuffer   = 1536 // 1,452 bytes, as Go rounds them up
	// pieceOverhead is the memory that a piece takes besides its data: a frame and an entry in a map.
	pieceOverhead = 128
	// sampledPieces is how many pieces of a stream are looked at. A stream can have millions.
	sampledPieces = 16
)

// UnreadMemory estimates the bytes of memory that hold unread data of the streams which the peer has
// opened. Data in full packets takes up to 1.5 times its size, and data in single bytes 130 times.
//
// It locks every stream in turn, so don't call it for each packet or message. It returns 0 if quic-go lacks
// the fields that it reads.
func (c *Conn) UnreadMemory() int64 {
	if privateFieldsError() != nil {
		return 0
	}
	streams := private(reflect.ValueOf(c.Conn), "streamsMap")
	var total int64
	for _, bidi := range streamsIn(private(streams, "incomingBidiStreams")) {
		total += unreadMemoryOf(private(bidi, "receiveStr"))
	}
	for _, uni := range streamsIn(private(streams, "incomingUniStreams")) {
		total += unreadMemoryOf(uni)
	}
	return total
}

// streamsIn returns the streams in one of quic-go's tables of incoming streams.
func streamsIn(table reflect.Value) []reflect.Value {
	defer lock(table).Unlock()
	var streams []reflect.Value
	for _, entry := range private(table, "streams").Seq2() {
		streams = append(streams, entry.FieldByName("stream"))
	}
	return streams
}

// unreadMemoryOf estimates the memory of the unread pieces of a *quic.ReceiveStream. Go starts each walk
// through a map at a random place, so the peer cannot choose the sample.
func unreadMemoryOf(stream reflect.Value) int64 {
	defer lock(stream).Unlock()
	pieces := private(private(stream, "frameQueue"), "queue")
	if pieces.Len() == 0 {
		return 0
	}
	piece := reflect.New(pieces.Type().Elem()).Elem()
	data := piece.FieldByName("Data")
	var sampled, memory int64
	for walk := pieces.MapRange(); sampled < sampledPieces && walk.Next(); sampled++ {
		piece.SetIterValue(walk)
		memory += pieceMemory(data.Len())
	}
	return memory * int64(pieces.Len()) / sampled
}

func pieceMemory(size int) int64 {
	if size >= minPooledPiece {
		return pieceOverhead + packetBuffer
	}
	return pieceOverhead + int64(size)
}

// lock locks the field "mutex" of the struct that ptr points to, and returns that mutex.
func lock(ptr reflect.Value) sync.Locker {
	mutex := private(ptr, "mutex").Addr().Interface().(sync.Locker)
	mutex.Lock()
	return mutex
}

// private returns an unexported field of the struct that ptr points to, as if it were exported.
func private(ptr reflect.Value, name string) reflect.Value {
	field := ptr.Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

// privateFieldsError says why UnreadMemory cannot read this version of quic-go, or is nil. Tests replace it.
var privateFieldsError = sync.OnceValue(func() error { return checkPrivateFields(reflect.TypeFor[*quic.Conn]()) })

// warnOfPrivateFields logs a warning for each use of private fields that this version of quic-go defeats.
func warnOfPrivateFields(logger *slog.Logger) {
	warnOfField(logger, privateFieldsError(), "cannot count the memory of unread data, so clients can exceed the memory limit")
	warnOfField(logger, creditFieldsError(), "cannot see the clients' flow-control credit, so bursts are dropped sooner and a stop can time out")
	warnOfField(logger, pingFieldsError(), "cannot ping clients, so a stop waits for those that have vanished")
}

// warnOfField logs the consequence of err, unless that is nil.
func warnOfField(logger *slog.Logger, err error, consequence string) {
	if err != nil {
		warnOnce(logger, fmt.Sprintf("%s: in this version of quic-go, %v; build with the version in the released go.mod", consequence, err))
	}
}

// checkPrivateFields checks the name and type of every field that UnreadMemory reads. conn is the type *quic.Conn.
func checkPrivateFields(conn reflect.Type) error {
	var c fieldCheck
	streamIn := func(table reflect.Type) reflect.Type {
		c.mutex(table)
		return c.field(c.elem(c.private(table, "streams"), reflect.Map), "stream")
	}
	streams := c.private(conn, "streamsMap")
	bidi := c.private(streamIn(c.private(streams, "incomingBidiStreams")), "receiveStr")
	uni := streamIn(c.private(streams, "incomingUniStreams"))
	for _, stream := range []reflect.Type{bidi, uni} {
		c.mutex(stream)
		piece := c.elem(c.private(c.private(stream, "frameQueue"), "queue"), reflect.Map)
		if data := c.field(piece, "Data"); c.err == nil && data != reflect.TypeFor[[]byte]() {
			c.err = fmt.Errorf("%v.Data is a %v, want []byte", piece, data)
		}
	}
	return c.err
}

// A fieldCheck follows fields from type to type. After its first error, its methods do nothing and return nil.
type fieldCheck struct{ err error }

// is reports whether t is of the wanted kind.
func (c *fieldCheck) is(t reflect.Type, want reflect.Kind) bool {
	if c.err == nil && t.Kind() != want {
		c.err = fmt.Errorf("%v is a %v, want a %v", t, t.Kind(), want)
	}
	return c.err == nil
}

// elem returns the element type of a pointer or a map.
func (c *fieldCheck) elem(t reflect.Type, want reflect.Kind) reflect.Type {
	if !c.is(t, want) {
		return nil
	}
	return t.Elem()
}

// field returns the type of a field of the struct t.
func (c *fieldCheck) field(t reflect.Type, name string) reflect.Type {
	if !c.is(t, reflect.Struct) {
		return nil
	}
	f, ok := t.FieldByName(name)
	if !ok {
		c.err = fmt.Errorf("%v has no field %s", t, name)
	}
	return f.Type
}

// private returns the type of a field of the struct that ptr points to.
func (c *fieldCheck) private(ptr reflect.Type, name string) reflect.Type {
	return c.field(c.elem(ptr, reflect.Pointer), name)
}

// mutex checks the field that lock uses.
func (c *fieldCheck) mutex(ptr reflect.Type) {
	if t := c.private(ptr, "mutex"); c.err == nil && !reflect.PointerTo(t).Implements(reflect.TypeFor[sync.Locker]()) {
		c.err = fmt.Errorf("%v.mutex is a %v, want a mutex", ptr.Elem(), t)
	}
}
