package transport

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/qlog"
)

// diagnosed returns what holds the dialled connection back while it writes 20 times, and how long that takes, until all is
// sent. The network is simulated, with a round trip of 20 ms. The peer grants the given credit, and reads as many bytes every
// 10 ms as read says, or everything at once if read is 0.
func diagnosed(t *testing.T, credit Config, read int, bytes int, pause time.Duration) (held Held, took time.Duration) {
	credit.Diagnose = true
	dialled, accepted := newSimNetwork(t, 10*time.Millisecond).pair(t, credit, Config{Diagnose: true})
	pass(time.Second)
	before, began := dialled.Stats().Held, time.Now()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s, err := accepted.AcceptUniStream(t.Context())
		for err == nil {
			if read == 0 {
				_, err = io.Copy(io.Discard, s)
				break
			}
			_, err = io.CopyN(io.Discard, s, int64(read))
			pass(10 * time.Millisecond)
		}
		if err != nil && err != io.EOF {
			t.Error(err)
		}
	}()
	s, err := dialled.OpenUniStreamSync(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for range 20 {
		if _, err := s.Write(make([]byte, bytes)); err != nil {
			t.Fatal(err)
		}
		pass(pause)
	}
	held, took = dialled.Stats().Held.Since(*before), time.Since(began)
	_ = s.Close()
	<-ended
	sent, seen := dialled.Stats().Held, accepted.Stats().Held
	if seen.PeerDataBlocked != sent.DataBlocked || seen.PeerStreamDataBlocked != sent.StreamDataBlocked {
		t.Errorf("the ends disagree about the blocked frames: sender %+v, receiver %+v", sent, seen)
	}
	return held, took
}

// In a bubble, time passes only while everybody waits. So what held the sender back must explain nearly all of its time.
func TestWhatHeldTheSenderBack(t *testing.T) {
	const stream = 64 << 10
	for _, tt := range []struct {
		name        string
		credit      Config
		read, bytes int
		pause       time.Duration
		reason      func(*Held) *time.Duration
		frames      func(Held) uint64 // must be sent in this case alone; nil: none
	}{
		{"one small message after another", Config{}, 0, 100, 100 * time.Millisecond, func(h *Held) *time.Duration { return &h.NothingToSend }, nil},
		{"more than the congestion window", Config{}, 0, 1 << 20, 0, func(h *Held) *time.Duration { return &h.Congestion }, nil},
		{"little credit for the stream", Config{StreamRecvWindow: stream, ConnRecvWindow: 2 * stream}, 10_000, 1 << 20, 0,
			func(h *Held) *time.Duration { return &h.StreamCredit }, func(h Held) uint64 { return h.StreamDataBlocked }},
		{"little credit for the connection", Config{StreamRecvWindow: 4 * stream, ConnRecvWindow: 4 * stream}, 10_000, 1 << 20, 0,
			func(h *Held) *time.Duration { return &h.ConnCredit }, func(h Held) uint64 { return h.DataBlocked }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, took := diagnosed(t, tt.credit, tt.read, tt.bytes, tt.pause)
				if main := *tt.reason(&h); main < took*9/10 || main > took {
					t.Errorf("held back for %v of %v by the reason of this case: %+v", main, took, h)
				}
				all := h.Congestion + h.ConnCredit + h.StreamCredit + h.NothingToSend + h.Idle + h.Working
				if all != took || h.Socket != 0 || h.Working > took/50 {
					t.Errorf("explained %v of %v: %+v", all, took, h)
				}
				if h.Timeouts != 0 || (h.DataBlocked+h.StreamDataBlocked > 0) != (tt.frames != nil) || tt.frames != nil && tt.frames(h) < 10 {
					t.Errorf("frames and timeouts: %+v", h)
				}
			})
		})
	}
}

// deafConn loses everything that is sent while deaf is set.
type deafConn struct {
	net.PacketConn
	deaf atomic.Bool
}

func (c *deafConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.deaf.Load() {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

func TestTimeoutsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSimNetwork(t, time.Millisecond)
		l, err := Listen(simServer.String(), n.id.server, Config{ListenPacket: func(string, string) (net.PacketConn, error) { return n.server, nil }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		conn := &deafConn{PacketConn: n.clients[0]}
		dialled, _ := pairOn(t, l, n.id, Config{Diagnose: true, ListenPacket: func(string, string) (net.PacketConn, error) { return conn, nil }})
		s, err := dialled.OpenUniStreamSync(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		before := dialled.Stats().Held.Timeouts
		conn.deaf.Store(true)
		if _, err := s.Write([]byte("lost")); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		// The timeout doubles each time.
		if got := dialled.Stats().Held.Timeouts - before; before != 0 || got < 3 || got > 10 {
			t.Errorf("%d timeouts before an outage of a second, and %d during it", before, got)
		}
	})
}

// When the peer has granted more credit, the frame that asked for it can still be sent again, if its
// packet was lost. That once counted as a new lack of credit. A stream that was reset needs no credit.
func TestOldFramesHoldNothingBack(t *testing.T) {
	sent := func(frames ...any) qlog.PacketSent {
		e := qlog.PacketSent{Raw: qlog.RawInfo{Length: 1200}}
		for _, f := range frames {
			e.Frames = append(e.Frames, qlog.Frame{Frame: f})
		}
		return e
	}
	received := func(f any) qlog.PacketReceived { return qlog.PacketReceived{Frames: []qlog.Frame{{Frame: f}}} }
	d := newDiagnosis()
	d.pacer.window = 1 << 20
	conn, stream := &qlog.DataBlockedFrame{MaximumData: 1000}, &qlog.StreamDataBlockedFrame{StreamID: 3, MaximumStreamData: 500}
	d.RecordEvent(sent(&qlog.StreamFrame{StreamID: 3, Length: 500}, conn, stream))
	if d.reason != &d.held.ConnCredit || d.held.DataBlocked != 1 || d.held.StreamDataBlocked != 1 {
		t.Errorf("blocked: %+v", d.held)
	}
	d.RecordEvent(received(&qlog.MaxDataFrame{MaximumData: 2000}))
	d.RecordEvent(received(&qlog.MaxStreamDataFrame{StreamID: 3, MaximumStreamData: 900}))
	d.RecordEvent(sent(conn, stream))
	if d.connBlocked || len(d.streamBlocked) > 0 || d.held.DataBlocked != 1 || d.held.StreamDataBlocked != 1 {
		t.Errorf("the same frames again: %+v", d.held)
	}
	d.RecordEvent(sent(&qlog.StreamDataBlockedFrame{StreamID: 3, MaximumStreamData: 900}))
	if len(d.streamBlocked) != 1 || d.held.StreamDataBlocked != 2 {
		t.Errorf("a new lack of credit: %+v", d.held)
	}
	d.RecordEvent(sent(&qlog.ResetStreamFrame{StreamID: 3}))
	if len(d.streamBlocked) != 0 {
		t.Error("the stream that was reset still waits for credit")
	}
}
