package brokertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/internal/transport"
	"felix/internal/wire"
)

// QUIC gives a client its flow-control credit back when the client resets a stream, but keeps the unread data until the
// broker is done with that stream. Earlier, one connection could make the broker hold gigabytes in this way.
func TestAbandonedStreams(t *testing.T) {
	const message = "max unread bytes of ended streams exceeded"
	withSmallWindows := func(name string, cfg broker.Config, f func(*testing.T, *Net, *transport.Conn)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := Start(t, cfg, Options{Server: transport.Config{StreamRecvWindow: 256 << 10, ConnRecvWindow: 512 << 10}})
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
			_, _ = s.Bidi.Write(large(2000)) // the broker reads no further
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

// CloseMostUnread must close the connections that pile up unread data, and spare those that are only ahead of the broker.
func TestCloseMostUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := Start(t, broker.Config{}, Options{Server: transport.Config{StreamRecvWindow: 256 << 10, ConnRecvWindow: 512 << 10}})
		// pileUp sends bytes on a stream that the broker does not read, because 16 others are authenticating.
		pileUp := func(c *transport.Conn, bytes int) {
			for range 16 {
				n.Open(c)
			}
			n.Open(c).Raw(large(bytes))
			wait(100)
		}
		busyConn := n.Dial()
		busy := n.Control(busyConn)
		publish := func(id uint64) {
			busy.PublishAcked(id, Demo, strings.Repeat("x", 200_000))
			busy.Want(wire.PublishAck{RequestID: id, OK: true})
		}
		for id := range uint64(5) {
			publish(id + 1)
		}
		pileUp(busyConn, 240_000) // more than the strangers, but less than the broker has read
		strangers := []*transport.Conn{n.Dial(), n.Dial()}
		for _, c := range strangers {
			pileUp(c, 100_000)
		}
		member := n.Dial()
		n.Control(member)
		pileUp(member, 150_000) // more than each stranger, but less than both

		const message = "max memory for unread data exceeded"
		n.Broker.CloseMostUnread()
		for _, c := range strangers {
			wantClosed(t, c, transport.CodeLimit, message)
		}
		wait(100)
		if member.Context().Err() != nil {
			t.Fatal("the first call closed the connections of two tenants")
		}
		n.Broker.CloseMostUnread()
		wantClosed(t, member, transport.CodeLimit, message)
		n.Broker.CloseMostUnread()
		publish(6)
	})
}

// A lossless publisher has unread data because the broker holds it up. Closing it would lose messages.
func TestCloseMostUnreadSparesWaitingPublishers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := stalling(broker.Config{PubIngressWait: true, PubConnInflightBytes: 1000})
		n := Start(t, cfg, Options{Server: transport.Config{StreamRecvWindow: 256 << 10, ConnRecvWindow: 512 << 10}})
		stall(t, n, n.Control(n.Dial()), Demo)
		c := n.Dial()
		s := n.Control(c)
		for range 100 {
			s.Raw(large(2000))
		}
		wait(100)
		n.Broker.CloseMostUnread()
		wait(100)
		if err := c.Context().Err(); err != nil {
			t.Error("the waiting publisher was closed")
		}
	})
}
