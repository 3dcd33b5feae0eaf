package transport

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"

	"felix/internal/testkit/racetest"
)

// narrowPair returns two connected ends. After narrow is set, the path carries only small packets.
func narrowPair(t *testing.T, cfg Config) (narrow *atomic.Bool, dialled, accepted *Conn) {
	t.Helper()
	id := newIdentity(t)
	l := listen(t, id, cfg)
	narrow = new(atomic.Bool)
	addr := relayTo(t, l.Addr(), func(_ *relay, _ int, datagram []byte) bool { return !narrow.Load() || len(datagram) <= 1300 })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dialled, err := Dial(ctx, addr, id.client, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeConn(t, dialled) })
	if accepted, err = l.Accept(ctx); err != nil {
		t.Fatal(err)
	}
	return narrow, dialled, accepted
}

// simMTU is the largest packet that the simulated network carries.
const simMTU = 1400

// narrowConn is an end of a simulated network. After narrow is set, it loses all but small packets.
type narrowConn struct {
	net.PacketConn
	narrow *atomic.Bool
}

func (c narrowConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.narrow.Load() && len(b) > 1300 {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// simulatedNarrowPair is narrowPair on a simulated network.
func simulatedNarrowPair(t *testing.T, cfg Config) (narrow *atomic.Bool, dialled, accepted *Conn) {
	t.Helper()
	narrow = new(atomic.Bool)
	dialled, accepted = simulatedPairThrough(t, cfg, time.Millisecond, func(c net.PacketConn) net.PacketConn { return narrowConn{c, narrow} })
	return narrow, dialled, accepted
}

// simulatedPairThrough returns two connected ends, each of which sends through what wrap returns.
func simulatedPairThrough(t *testing.T, cfg Config, latency time.Duration, wrap func(net.PacketConn) net.PacketConn) (dialled, accepted *Conn) {
	t.Helper()
	s := newSimNetworkOf(t, wandering(latency))
	cfg.PacketSizeAnywhere = true
	server, client := cfg, cfg
	server.ListenPacket = func(string, string) (net.PacketConn, error) { return wrap(s.server), nil }
	client.ListenPacket = func(string, string) (net.PacketConn, error) {
		next := s.clients[0]
		s.clients = s.clients[1:]
		return wrap(next), nil
	}
	l, err := Listen(simServer.String(), s.id.server, server)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return pairOn(t, l, s.id, client)
}

// quic-go never returns to smaller packets. Keep-alive packets once kept such a connection open forever, while its
// writer made no progress.
func TestBlackHoleEndsTheConnection(t *testing.T) {
	racetest.HeavyButRaced(t)
	large := Config{PacketSize: simMTU, KeepAlive: 200 * time.Millisecond, ProgressTimeout: time.Second}
	t.Run("packets that began large", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			narrow, dialled, accepted := simulatedNarrowPair(t, large)
			bulk(t, dialled, accepted, 1<<20)
			narrow.Store(true)
			began := time.Now()
			wantNoProgress(t, dialled, accepted)
			if took := time.Since(began); took < large.ProgressTimeout || took > 10*large.ProgressTimeout {
				t.Errorf("ended after %v, want 1 to 10 times the timeout of %v", took, large.ProgressTimeout)
			}
		})
	})
	t.Run("packets that grew", func(t *testing.T) { // quic-go discovers the path MTU only on real sockets
		cfg := large
		cfg.PacketSize = 0
		narrow, dialled, accepted := narrowPair(t, cfg)
		for mtu := 0; mtu <= 1300; mtu = *dialled.Stats().MTUBytes {
			bulk(t, dialled, accepted, 1<<20)
		}
		narrow.Store(true)
		wantNoProgress(t, dialled, accepted)
	})
	t.Run("not watched", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			cfg := large
			cfg.ProgressTimeout = -1
			narrow, dialled, accepted := simulatedNarrowPair(t, cfg)
			bulk(t, dialled, accepted, 1<<20)
			narrow.Store(true)
			err := writeMuch(t, dialled, 20*time.Second)
			if !errors.Is(err, os.ErrDeadlineExceeded) || context.Cause(dialled.Context()) != nil {
				t.Errorf("write: %v, connection: %v, want a write that stands still on a connection that is up", err, context.Cause(dialled.Context()))
			}
		})
	})
}

// writeMuch writes 8 MiB to a new stream, for at most limit.
func writeMuch(t *testing.T, c *Conn, limit time.Duration) error {
	t.Helper()
	s, err := c.OpenUniStreamSync(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_ = s.SetWriteDeadline(time.Now().Add(limit))
	_, err = s.Write(make([]byte, 8<<20))
	return err
}

// wantNoProgress writes into a black hole, and checks that the watchdog ends the connection at both ends.
func wantNoProgress(t *testing.T, dialled, accepted *Conn) {
	t.Helper()
	if err := writeMuch(t, dialled, time.Minute); !IsNoProgress(err) || !strings.Contains(err.Error(), "packet_size 1200") {
		t.Fatalf("write ended by %v, want the black hole with the way out", err)
	}
	ended(t, dialled)
	if s := dialled.Stats(); !s.NoProgress || !s.Closed {
		t.Errorf("statistics %+v do not say why it ended", s)
	}
	// The peer learns of the end too, because the closing packet is small.
	ended(t, accepted)
	if err := context.Cause(accepted.Context()); !IsNoProgress(err) {
		t.Errorf("the peer's connection ended by %v", err)
	}
}

// TestTheWayOut dials as the watchdog's error message recommends. The connection must survive when the path becomes
// narrow.
func TestTheWayOut(t *testing.T) {
	narrow, dialled, accepted := narrowPair(t, Config{PacketSize: 1200, DisableMTUDiscovery: true})
	narrow.Store(true)
	bulk(t, dialled, accepted, 4<<20)
}

// A peer that reads slowly or a connection without data is not an error. Each lasts several times the timeout here.
func TestWaitingIsNoBlackHole(t *testing.T) { synctest.Test(t, waitingIsNoBlackHole) }

func waitingIsNoBlackHole(t *testing.T) {
	cfg := Config{KeepAlive: 50 * time.Millisecond, ProgressTimeout: 200 * time.Millisecond, StreamRecvWindow: 64 << 10, ConnRecvWindow: 64 << 10}
	cfg.PacketSize = simMTU
	_, dialled, accepted := simulatedNarrowPair(t, cfg)
	s, err := dialled.OpenUniStreamSync(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() {
		_, err := s.Write(make([]byte, 1<<20))
		written <- err
	}()
	r, err := accepted.AcceptUniStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	pass(5 * cfg.ProgressTimeout) // the writer waits for flow control
	buf := make([]byte, 1<<20)
	for got := 0; got < 1<<20; {
		n, err := r.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		got += n
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	pass(5 * cfg.ProgressTimeout) // no data
	bulk(t, dialled, accepted, 1<<20)
}

// Many tunnels carry at most 1,252 bytes of UDP payload. When first packets had 1,280 bytes, handshakes failed there.
// Now they succeed, and path MTU discovery finds the largest possible size at both ends.
func TestNarrowPath(t *testing.T) {
	const most = 1252
	id := newIdentity(t)
	l := listen(t, id, Config{})
	addr := relayTo(t, l.Addr(), func(_ *relay, _ int, datagram []byte) bool { return len(datagram) <= most })
	dialled, err := Dial(t.Context(), addr, id.client, Config{HandshakeTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeConn(t, dialled) })
	accepted, err := l.Accept(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	bulk(t, dialled, accepted, 4<<20)
	bulk(t, accepted, dialled, 4<<20)
	for _, c := range []*Conn{dialled, accepted} {
		if mtu := c.Stats().MTUBytes; mtu == nil || *mtu < minPacketSize || *mtu > most {
			t.Errorf("%s: packets of %v bytes, want %d to %d", c.LocalAddr(), mtu, minPacketSize, most)
		}
	}
}

// A quiet connection is looked at seldom, and its black hole is still found, even for one packet.
func TestWatchdogOfAQuietConnection(t *testing.T) {
	for size, within := range map[int]time.Duration{1350: defaultProgressTimeout + 4*time.Second, 2000: defaultProgressTimeout + 4*time.Second, 50_000: withoutAcks} {
		synctest.Test(t, func(t *testing.T) {
			narrow, dialled, _ := simulatedNarrowPair(t, Config{PacketSize: simMTU})
			pass(time.Minute)
			narrow.Store(true)
			s, err := dialled.OpenUniStream()
			if err != nil {
				t.Fatal(err)
			}
			_ = s.SetWriteDeadline(time.Now().Add(time.Millisecond))
			_, _ = s.Write(make([]byte, size))
			pass(within)
			if err := context.Cause(dialled.Context()); !IsNoProgress(err) {
				t.Errorf("%d bytes: the connection has ended by %v, want the black hole", size, err)
			}
		})
	}
}

// Before each look, seven full packets are sent and one is lost. The answer to a ping comes in three to eight packets.
func TestWatchdogTellsWhatWasAcked(t *testing.T) {
	for name, tt := range map[string]struct {
		small    uint64   // packets that are sent besides
		received []uint64 // at each look, in a cycle
		want     bool
	}{
		"joined answers to pings": {2, []uint64{3}, true},
		"some split answers":      {2, []uint64{3, 3, 3, 3, 3, 3, 3, 3, 5, 8}, true},
		"a few acks of data":      {2, []uint64{3, 6, 6}, false},
		"many acks of data":       {2, []uint64{3, 3, 20}, false},
		"only data to ack":        {0, []uint64{3}, false},
	} {
		w, stuck := watchdog{timeout: defaultProgressTimeout}, false
		now := quic.ConnectionStats{MeanDeviation: time.Millisecond}
		for look := range 2 * looksWhileStalled {
			now.PacketsSent, now.BytesSent = now.PacketsSent+7+tt.small, now.BytesSent+7*simMTU+50*tt.small
			now.PacketsLost, now.BytesLost = now.PacketsLost+1, now.BytesLost+simMTU
			now.PacketsReceived += tt.received[look%len(tt.received)]
			now.LatestRTT++
			stuck = w.look(now) || stuck
		}
		if diff := cmp.Diff(tt.want, stuck); diff != "" {
			t.Errorf("%s: stuck (-want +got):\n%s", name, diff)
		}
	}
}

// withoutAcks is how long a black hole may last if lost packets fill the congestion window.
const withoutAcks = time.Minute

// cutConn is an end of a simulated network that loses everything while cut is set.
type cutConn struct {
	net.PacketConn
	cut *atomic.Bool
}

func (c cutConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.cut.Load() {
		return len(b), nil
	}
	return narrowConn{c.PacketConn, c.cut}.WriteTo(b, to)
}

// After a cut, quic-go's next probe can be as far away as the cut was long. The latency decides when it is due.
// Both ends then report the round trip of the path.
func TestCutIsNoBlackHole(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	for _, latency := range []time.Duration{ms, 3 * ms, 5 * ms, 10 * ms} {
		for _, length := range []time.Duration{3 * s, 5 * s, 8 * s, 9 * s, 12 * s} {
			t.Run(fmt.Sprint(length, " at ", latency), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { cutThrice(t, latency, length) })
			})
		}
	}
}

func cutThrice(t *testing.T, latency, length time.Duration) {
	cut := new(atomic.Bool)
	dialled, accepted := simulatedPairThrough(t, Config{PacketSize: simMTU}, latency, func(c net.PacketConn) net.PacketConn { return cutConn{c, cut} })
	within := length + time.Second
	bulk(t, accepted, dialled, 100<<10)
	rtt := accepted.Stats().RTTMin
	for range 3 {
		pass(100 * time.Millisecond)
		cut.Store(true)
		dialled.Ping()
		time.AfterFunc(length, func() { cut.Store(false) })
		back := time.Now().Add(length)
		if bulk(t, accepted, dialled, 1<<20); time.Since(back) > within {
			t.Errorf("the data has arrived %v after the cut, want at most %v", time.Since(back), within)
		}
		for _, c := range []*Conn{dialled, accepted} {
			if got := c.Stats().RTTSmoothed; got < rtt*9/10 || got > rtt+5*time.Millisecond { // a delayed ack can count in part
				t.Errorf("%s reports a round trip of %v on a path of %v", c.LocalAddr(), got, rtt)
			}
		}
	}
	pass(withoutAcks)
	if err := context.Cause(dialled.Context()); err != nil {
		t.Errorf("the connection has ended: %v", err)
	}
}

// A peer that is heard but hears nothing gives no pulse, and its path is no black hole.
func TestCutInOneDirection(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			r, cut, never := rand.New(rand.NewPCG(seed, 2)), new(atomic.Bool), new(atomic.Bool)
			dialled, accepted := simulatedPairThrough(t, Config{PacketSize: simMTU}, time.Duration(1+r.IntN(20))*time.Millisecond,
				func(c net.PacketConn) net.PacketConn {
					if c.LocalAddr().String() == simServer.String() {
						return cutConn{c, cut}
					}
					return cutConn{c, never}
				})
			pass(time.Second)
			cut.Store(true)
			pulse := accepted.Pulse()
			if r.IntN(2) == 0 {
				dialled.Ping()
			}
			if err := writeMuch(t, accepted, 2*time.Minute); !errors.As(err, new(*quic.IdleTimeoutError)) || accepted.Pulse() != pulse {
				t.Errorf("seed %d: ended by %v, with the pulse %v after %v", seed, err, accepted.Pulse(), pulse)
			}
		})
	}
}

// limitedConn is an end of a simulated network that loses the packets above a limit.
type limitedConn struct {
	net.PacketConn
	limit *atomic.Int64
}

func (c limitedConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if int64(len(b)) > c.limit.Load() {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// If the hole begins just below the packet size, lost data gets through in the end, because each try cuts it differently. The
// connection then crawls, and must be closed like one that stands still.
func TestCrawlThroughABlackHoleEndsInTime(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			limit := new(atomic.Int64)
			limit.Store(simMTU)
			dialled, accepted := simulatedPairThrough(t, Config{PacketSize: simMTU}, time.Duration(1+r.IntN(15))*time.Millisecond,
				func(c net.PacketConn) net.PacketConn { return limitedConn{c, limit} })
			bulk(t, dialled, accepted, 10<<10)
			hole, large, every := simMTU-10-r.Int64N(80), 1500+r.IntN(5000), 10+r.IntN(40)
			limit.Store(hole)
			if age := oldestMessage(t, dialled, accepted, large, every); age > withoutAcks {
				t.Errorf("seed %d: a hole above %d bytes, and %d bytes in one of %d messages: one has waited for %v", seed, hole, large, every, age)
			}
		})
	}
}

// lossyConn is an end of a simulated network that loses a share of all packets, whatever their size.
type lossyConn struct {
	net.PacketConn
	percent *atomic.Int64
}

func (c lossyConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if int64(crc32.ChecksumIEEE(b)%100) < c.percent.Load() { // the bytes are encrypted
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

func TestHeavyLossIsNoBlackHole(t *testing.T) {
	racetest.HeavyButRaced(t)
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			r, percent := rand.New(rand.NewPCG(seed, 1)), new(atomic.Int64)
			latency := time.Duration(1+r.IntN(100)) * time.Millisecond
			dialled, accepted := simulatedPairThrough(t, Config{PacketSize: simMTU}, latency, func(c net.PacketConn) net.PacketConn { return lossyConn{c, percent} })
			bulk(t, dialled, accepted, 10<<10)
			percent.Store(5 + r.Int64N(20))
			oldestMessage(t, dialled, accepted, 1500+r.IntN(5000), 10+r.IntN(40))
			if err := context.Cause(dialled.Context()); err != nil {
				t.Errorf("seed %d: with %d %% loss and a latency of %v, the connection has ended: %v", seed, percent.Load(), latency, err)
			}
		})
	}
}

// oldestMessage sends 20 messages a second for two minutes, and returns the longest time for which one has waited on a living connection.
func oldestMessage(t *testing.T, from, to *Conn, large, every int) (age time.Duration) {
	const messages, pause, small = 2400, 50 * time.Millisecond, 100
	sizeOf := func(n int) int {
		if n%every == 0 {
			return large
		}
		return small
	}
	began := time.Now()
	due := func(n int) time.Time { return began.Add(time.Duration(n) * pause) }
	s, err := from.OpenUniStream()
	if err != nil {
		t.Fatal(err)
	}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		for n := range messages {
			pass(time.Until(due(n)))
			if _, err := s.Write(make([]byte, sizeOf(n))); err != nil {
				return
			}
		}
	})
	r, err := to.AcceptUniStream(t.Context())
	for n := 0; n < messages && err == nil; n++ {
		_, err = io.ReadFull(r, make([]byte, sizeOf(n)))
		age = max(age, time.Since(due(n)))
	}
	return age
}
