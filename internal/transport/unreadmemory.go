package transport

import (
	"reflect"
	"sync"
)

// A piece is the data of one stream in one packet. quic-go stores each piece by itself until it is read.
// Flow control limits the bytes in the pieces, but the peer chooses their size, and small pieces take far
// more memory than they hold.
//
// quic-go has no API that shows the pieces, and its tracer would slow down every packet. So this file
// reads quic-go's private fields, under quic-go's own locks. It changes none of them. If a new version
// of quic-go renames a field or stores pieces differently, TestUnreadMemory fails.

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
// It locks every stream in turn, so don't call it for each packet or message.
func (c *Conn) UnreadMemory() int64 {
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
