package transport

import (
	"cmp"
	"io"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"weak"

	"github.com/quic-go/quic-go"
)

// This file reads private fields of quic-go, for what its API does not show and its tracer would show only at a cost
// for every packet. Each read is under quic-go's own lock, and nothing is written. Before you raise testedQUIC, check in
// quic-go's source that each field means the same and has the same lock. docs/reference/broker.md lists the reads.
const quicModule, testedQUIC = "github.com/quic-go/quic-go", "v0.67.0"

// QUICVersion is the quic-go in this program. Tests replace it.
var QUICVersion = func() string {
	info, _ := debug.ReadBuildInfo()
	dial := reflect.ValueOf(quic.Dial).Pointer()
	source, _ := runtime.FuncForPC(dial).FileLine(dial)
	return quicVersionOf(cmp.Or(info, &debug.BuildInfo{}).Deps, source)
}()

// QUICIsTested reports whether the private fields of quic-go may be read.
func QUICIsTested() bool { return QUICVersion == testedQUIC }

// quicVersionOf finds quic-go among the modules of a build. A test binary may list none, and then the path of one
// of quic-go's source files tells, if that lies in the module cache.
func quicVersionOf(modules []*debug.Module, source string) string {
	for _, m := range modules {
		if used := cmp.Or(m.Replace, m); m.Path == quicModule {
			return strings.TrimPrefix(strings.TrimSuffix(used.Path+"@"+used.Version, "@"), quicModule+"@")
		}
	}
	_, inModule, _ := strings.Cut(source, quicModule+"@")
	version, _, _ := strings.Cut(inModule, "/")
	return cmp.Or(version, "unknown")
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

// A peer grants credit as its application reads, so credit is the only sign of reading that QUIC gives.

// UniStreamCredit returns how many more unidirectional streams the peer allows, or 0 if that is unknown. A
// stream's credit comes back when the peer has read it to its end or has stopped it, and with some peers later.
func (c *Conn) UniStreamCredit() int64 {
	if !QUICIsTested() {
		return 0
	}
	const idStep = 4 // between two streams of one kind (RFC 9000, section 2.1)
	table := private(private(reflect.ValueOf(c.Conn), "streamsMap"), "outgoingUniStreams")
	defer lock(table).Unlock()
	return (private(table, "maxStream").Int() + idStep - private(table, "nextStream").Int()) / idStep
}

// A SendStream is a quic.SendStream that can tell whether the peer has room for more. What it cannot know, it denies.
type SendStream struct {
	*quic.SendStream
	mutex sync.Locker // quic-go's; guards flow
	flow  flowController
}

type flowController interface {
	IsBlocked() bool
	IsConnectionBlocked() bool
}

// NewSendStream wraps s.
func NewSendStream(s *quic.SendStream) *SendStream {
	wrapped := &SendStream{SendStream: s}
	if QUICIsTested() {
		wrapped.mutex = lock(reflect.ValueOf(s))
		defer wrapped.mutex.Unlock()
		wrapped.flow = private(reflect.ValueOf(s), "flowController").Interface().(flowController)
	}
	return wrapped
}

// HasCredit reports whether the peer's windows for the stream and for the connection both have room.
// It may be called during a Write.
func (s *SendStream) HasCredit() bool {
	if s.flow == nil {
		return false
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return !s.flow.IsBlocked() && !s.flow.IsConnectionBlocked()
}

// Acked reports whether the peer has acked all that was written. It may be called during a Write.
func (s *SendStream) Acked() bool {
	if s.flow == nil {
		return false
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	stream := reflect.ValueOf(s.SendStream)
	unsent := private(stream, "dataForWriting").Len() > 0 || !private(stream, "nextFrame").IsNil()
	dropped := !private(stream, "resetErr").IsNil() || !private(stream, "shutdownErr").IsNil()
	return !unsent && !dropped && !hasUnacked(stream)
}

// dataWaits reports whether a stream has sent data that the peer has not acked, or whether that is unknown.
func (c *Conn) dataWaits() bool {
	if !QUICIsTested() {
		return true
	}
	var streams []reflect.Value
	for _, name := range []string{"outgoingUniStreams", "outgoingBidiStreams", "incomingBidiStreams"} {
		table := private(private(reflect.ValueOf(c.Conn), "streamsMap"), name)
		mutex := lock(table)
		for _, entry := range private(table, "streams").Seq2() {
			if entry.Kind() == reflect.Struct {
				entry = entry.FieldByName("stream")
			}
			streams = append(streams, entry)
		}
		mutex.Unlock()
	}
	return slices.ContainsFunc(streams, func(s reflect.Value) bool {
		if s.Type() == reflect.TypeFor[*quic.Stream]() {
			s = private(s, "sendStr")
		}
		defer lock(s).Unlock()
		return hasUnacked(s)
	})
}

// hasUnacked takes a *quic.SendStream that is locked.
func hasUnacked(stream reflect.Value) bool {
	return private(stream, "numOutstandingFrames").Int() > 0 || private(stream, "retransmissionQueue").Len() > 0
}

// A piece is the data of one stream in one packet. quic-go stores each piece by itself until it is read.
// Flow control limits the bytes in the pieces, but the peer chooses their size, and small pieces take far
// more memory than they hold. The map of a stream's pieces never shrinks.
const (
	// A piece of at least minPooledPiece bytes takes a whole packet buffer. A smaller one is copied.
	minPooledPiece = 128
	packetBuffer   = 1536 // 1,452 bytes, as Go rounds them up
	// pieceOverhead is the memory that a piece takes besides its data: a frame and an entry in a map.
	pieceOverhead = 128
	emptiedEntry  = 72 // what a piece leaves behind in the map: 47 to 94 bytes, by how full that was
	// worstPerByte is the most memory that a byte of a packet can take. A piece of one byte needs five.
	worstPerByte = 32
	// sampledPieces is how many pieces of a stream are looked at. A stream can have millions.
	sampledPieces = 16
)

// mostPieces maps a weak pointer to each stream to the most pieces that it has held, as an *int under the stream's mutex.
var mostPieces sync.Map

// pieces are those of one stream.
type pieces struct {
	mutex sync.Locker // quic-go's; guards the rest
	queue reflect.Value
	most  *int
}

// piecesOf takes a *quic.Stream or a *quic.ReceiveStream.
func piecesOf(stream reflect.Value) pieces {
	if stream.Type() == reflect.TypeFor[*quic.Stream]() {
		stream = private(stream, "receiveStr")
	}
	receiver := (*quic.ReceiveStream)(stream.UnsafePointer())
	key := weak.Make(receiver)
	most, known := mostPieces.LoadOrStore(key, new(int))
	if !known {
		runtime.AddCleanup(receiver, mostPieces.Delete, any(key))
	}
	mutex := lock(stream)
	defer mutex.Unlock()
	return pieces{mutex, private(private(stream, "frameQueue"), "queue"), most.(*int)}
}

// memory estimates what the pieces take and have left behind. Go starts each walk through a map at a random
// place, so the peer cannot choose the sample.
func (p pieces) memory() int64 {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	held := p.queue.Len()
	*p.most = max(*p.most, held)
	var sampled, memory int64
	for walk := p.queue.MapRange(); sampled < sampledPieces && walk.Next(); sampled++ {
		size := int64(walk.Value().FieldByName("Data").Len())
		if size >= minPooledPiece {
			size = packetBuffer
		}
		memory += pieceOverhead + size
	}
	return memory*int64(held)/max(sampled, 1) + int64(*p.most-held)*emptiedEntry
}

// A PeekReader is a *quic.Stream or a *quic.ReceiveStream.
type PeekReader interface {
	io.Reader
	Peek([]byte) (int, error)
}

// CountedReader returns a reader of s, which the peer has opened. UnreadMemory is right only if all reads go through it.
func (c *Conn) CountedReader(s PeekReader) io.Reader {
	r := &countedReader{conn: c, stream: s}
	if QUICIsTested() {
		r.pieces = piecesOf(reflect.ValueOf(s))
	}
	return r
}

type countedReader struct {
	pieces
	conn   *Conn
	stream PeekReader
}

func (r *countedReader) Read(p []byte) (int, error) {
	if r.most == nil {
		n, err := r.stream.Read(p)
		r.conn.bytesRead.Add(int64(n))
		return n, err
	}
	// Wait before counting: a Read that waits at a gap would take all the pieces that have piled up behind it.
	_, _ = r.stream.Peek(p[:min(1, len(p))]) // Read returns the error
	r.mutex.Lock()
	*r.most = max(*r.most, r.queue.Len())
	r.mutex.Unlock()
	return r.stream.Read(p)
}

// UnreadMemory estimates the bytes of memory that hold unread data of the streams which the peer has opened, or have held
// it and are not free yet. Data in full packets takes up to 1.5 times its size, and data in single bytes 130 times.
// It locks every stream in turn, so don't call it for each packet or message.
//
// With a version of quic-go that Felix was not tested with, it returns an upper bound, which grows with all traffic.
func (c *Conn) UnreadMemory() (total int64) {
	if !QUICIsTested() {
		return (c.bytesTaken() - c.bytesRead.Load()) * worstPerByte
	}
	var streams []reflect.Value
	for _, name := range []string{"incomingBidiStreams", "incomingUniStreams"} {
		table := private(private(reflect.ValueOf(c.Conn), "streamsMap"), name)
		mutex := lock(table)
		for _, entry := range private(table, "streams").Seq2() {
			streams = append(streams, entry.FieldByName("stream"))
		}
		mutex.Unlock()
	}
	for _, s := range streams {
		total += piecesOf(s).memory()
	}
	return total
}
