package brokertest

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// QUIC gives a client its flow-control credit back when the client resets a stream, but keeps the unread data until the
// broker is done with that stream. Earlier, one connection could make the broker hold gigabytes in this way.
func TestAbandonedStreams(t *testing.T) {
	const message = "max unread bytes of ended streams exceeded"
	withSmallWindows := func(name string, cfg broker.Config, f func(*testing.T, *Net, *transport.Conn)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := Start(t, cfg, smallWindows)
				f(t, n, n.Dial())
			})
		})
	}
	// abandon sends 200 kB, of which the broker may read a part, and resets the stream.
	abandon := func(s *Stream) {
		_, _ = s.Bidi.Write(large(200_000)) // fails once the broker has closed the connection
		wait(100)
		s.Bidi.CancelWrite(0)
		wait(100)
	}
	withSmallWindows("that wait for their turn to authenticate", broker.Config{}, func(t *testing.T, n *Net, c *transport.Conn) {
		n.Control(c)
		var streams []*Stream
		for range 16 + 3 {
			streams = append(streams, n.Open(c))
		}
		for _, s := range streams[16:] {
			abandon(s)
		}
		wantClosed(t, c, transport.CodeLimit, message)
	})
	withSmallWindows("that wait for room", stalling(broker.Config{PubIngressWait: true, PubConnInflightBytes: 1000}), func(t *testing.T, n *Net, c *transport.Conn) {
		stall(t, n, n.Control(c), Demo)
		streams := []*Stream{n.Control(c), n.Control(c), n.Control(c), n.Control(c)}
		for _, s := range streams {
			for _, b := range large(2000)[:50] { // a short read must count only the bytes that it got
				_, _ = s.Bidi.Write([]byte{b})
				wait(20)
			}
			_, _ = s.Bidi.Write(large(2000)[50:]) // the broker reads no further
			abandon(s)
		}
		wantClosed(t, c, transport.CodeLimit, message)
	})
	withSmallWindows("that the broker has let go", broker.Config{}, func(t *testing.T, n *Net, c *transport.Conn) {
		for range 20 {
			s := n.Control(c)
			s.Raw(frame(0, "no JSON"))
			abandon(s)
			pass(time.Second)
		}
		s := n.Control(c)
		s.PublishAcked(1, Demo, "x")
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
	withSmallWindows("that end in order", broker.Config{}, func(t *testing.T, n *Net, c *transport.Conn) {
		var streams []*Stream
		for range 20 {
			streams = append(streams, n.Control(c))
		}
		for _, s := range streams {
			s.Raw(large(200_000))
			s.CloseSend()
		}
		for _, s := range streams {
			s.WantEnd()
		}
		wantOpen(t, c, "a client that only closed its streams")
	})
}

// smallWindows let the unread data of a connection take 768 KiB of memory. That is 472 pieces of 128 bytes or more.
var smallWindows = Options{Server: transport.Config{StreamRecvWindow: 256 << 10, ConnRecvWindow: 512 << 10}}

const tooMuchUnread = "max memory for unread data exceeded"

// sendPieces sends pieces of a size on streams that the broker does not read, because 16 others are authenticating. The
// number of pieces must be a multiple of 100.
func sendPieces(n *Net, c *transport.Conn, pieces, size int) {
	var streams []*Stream
	for range 16 + 100 {
		streams = append(streams, n.Open(c))
	}
	for range pieces / 100 {
		for _, s := range streams[16:] {
			s.Raw(make([]byte, size))
		}
		wait(20) // or QUIC would join the pieces of a stream
	}
	wait(100)
}

// Each call of CloseMostUnread must close the connections of one tenant, and only those that take too much.
func TestCloseMostUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := Start(t, broker.Config{}, smallWindows)
		strangers := []*transport.Conn{n.Dial(), n.Dial()}
		for _, c := range strangers {
			sendPieces(n, c, 1000, 128)
		}
		member, modest := n.Dial(), n.Dial()
		n.Control(member)
		sendPieces(n, member, 1200, 128) // further over than each stranger, but less than both
		n.Control(modest)
		sendPieces(n, modest, 400, 128)

		const excess = (1000+1000+1200)*1664 - 3*768<<10 // bytes over the allowances
		n.Broker.CloseMostUnread(excess * 11 / 10)
		wait(100)
		wantOpen(t, strangers[0], "a connection whose excess is tolerated")
		n.Broker.CloseMostUnread(excess * 9 / 10)
		wait(100)
		wantOpen(t, member, "the second tenant")
		for _, c := range strangers {
			wantClosed(t, c, transport.CodeLimit, tooMuchUnread)
		}
		n.Broker.CloseMostUnread(0)
		wantClosed(t, member, transport.CodeLimit, tooMuchUnread)
		n.Broker.CloseMostUnread(0)
		wait(100)
		wantOpen(t, modest, "a connection within its limit")
	})
}

// A client once could hide its pieces behind ordinary data or a waiting publish. But a lossless publisher, which has unread
// data because the broker holds it up, must stay: closing it would lose messages.
func TestCloseMostUnreadTellsPiecesFromPublishes(t *testing.T) {
	withStalledStream := func(name string, f func(*testing.T, *Net, *transport.Conn)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := broker.Config{PubIngressWait: true, PubConnInflightBytes: 1000, Streams: []wire.Scope{scope(1)}}
				n := Start(t, stalling(cfg), smallWindows)
				stall(t, n, n.Control(n.Dial()), Demo)
				f(t, n, n.Dial())
			})
		})
	}
	wantCaught := func(t *testing.T, n *Net, c *transport.Conn) {
		t.Helper()
		n.Broker.CloseMostUnread(0)
		wantClosed(t, c, transport.CodeLimit, tooMuchUnread)
	}
	withStalledStream("pieces after ordinary data", func(t *testing.T, n *Net, c *transport.Conn) {
		s := n.Control(c)
		s.PublishAcked(1, scope(1), strings.Repeat("x", 200_000))
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
		sendPieces(n, c, 1000, 128)
		wantCaught(t, n, c)
	})
	withStalledStream("pieces beside a waiting publish", func(t *testing.T, n *Net, c *transport.Conn) {
		s := n.Control(c)
		s.Raw(large(2000))
		s.Raw(large(2000))
		sendPieces(n, c, 1000, 128)
		wantCaught(t, n, c)
	})
	withStalledStream("single bytes", func(t *testing.T, n *Net, c *transport.Conn) {
		n.Control(c)
		sendPieces(n, c, 10_000, 1)
		wantCaught(t, n, c)
	})
	withStalledStream("a window full of waiting publishes", func(t *testing.T, n *Net, c *transport.Conn) {
		for _, s := range []*Stream{n.Control(c), n.Control(c)} {
			s.Raw(bytes.Repeat(large(2000), 126))
		}
		wait(100)
		n.Broker.CloseMostUnread(0)
		wait(100)
		wantOpen(t, c, "the waiting publisher")
	})
}
