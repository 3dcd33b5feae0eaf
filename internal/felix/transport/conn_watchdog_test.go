package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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
	pass(rand.N(20 * time.Microsecond)) // the watchdog sees an ack by a change of the RTT, so no two may be equal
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
	s := newSimNetwork(t, latency)
	cfg.PacketSizeAnywhere = true
	server, client := cfg, cfg
	server.ListenPacket = func(string, string) (net.PacketConn, error) { return wrap(s.server), nil }
	client.ListenPacket = func(string, string) (net.PacketConn, error) { return wrap(s.clients[0]), nil }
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
	cfg.PacketSize = simMTU // on a simulated network only large packets are watched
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

func TestWatchdogSigns(t *testing.T) {
	const size = 1441
	type tick struct {
		full, acks, heard, lost int // packets: full ones sent, acks sent, received, full ones lost
		acked                   bool
	}
	repeat := func(n int, k tick) (out []tick) {
		for range n {
			out = append(out, k)
		}
		return out
	}
	join := func(parts ...[]tick) (out []tick) {
		for _, p := range parts {
			out = append(out, p...)
		}
		return out
	}
	for _, tt := range []struct {
		name  string
		ticks []tick
		want  bool
	}{
		{"bulk that arrives", repeat(60, tick{full: 1000, heard: 40, acked: true}), false},
		{"bulk with every tenth packet lost", repeat(60, tick{full: 1000, heard: 40, lost: 100, acked: true}), false},
		{"half of it lost", repeat(60, tick{full: 40, heard: 20, lost: 20, acked: true}), false},
		{"nothing acknowledged, the peer heard", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(14, tick{full: 1, acks: 1, heard: 1})), true},
		{"the same, not long enough", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(9, tick{full: 1, acks: 1, heard: 1})), false},
		{"the same, briefly after a long silence", join(repeat(60, tick{}), repeat(5, tick{full: 5, heard: 1})), false},
		{"nothing acknowledged, nothing heard", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(60, tick{full: 1})), false},
		{"heard before it could know", join(repeat(3, tick{acked: true}), []tick{{full: 100, heard: 3}}, repeat(60, tick{full: 1})), false},
		{"only small packets sent", join(repeat(3, tick{acks: 3, heard: 9, acked: true}), repeat(60, tick{acks: 200, heard: 400})), false},
		{"small ones acknowledged, full ones lost", repeat(30, tick{full: 4, acks: 2, heard: 40, lost: 4, acked: true}), true},
		{"a cut, and the peer is heard before the next probe", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(6, tick{full: 2}), repeat(3, tick{}), []tick{{acks: 1, heard: 1}}, repeat(3, tick{}), repeat(9, tick{full: 100, heard: 9, acked: true})), false},
		{"the same, but that probe is lost too", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(6, tick{full: 2}), repeat(3, tick{}), []tick{{acks: 1, heard: 1}}, repeat(3, tick{}), []tick{{full: 2}, {}}), true},
		{"acks hide the lost probes", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(2, tick{full: 9}), repeat(12, tick{full: 1, acks: 50, heard: 100})), true},
		{"a long cut, and its losses are repeated", join(repeat(3, tick{full: 100, heard: 9, acked: true}), []tick{{full: 100}}, repeat(12, tick{}), []tick{{full: 100, lost: 100, heard: 9, acked: true}}, repeat(12, tick{})), false},
		{"a peer that was stopped and goes on", join(repeat(3, tick{full: 100, heard: 9, acked: true}), repeat(20, tick{full: 1}), []tick{{full: 1, heard: 1}}, repeat(9, tick{full: 100, heard: 9, acked: true})), false},
	} {
		w := newWatchdog(10 * time.Second)
		s := watchSample{at: time.Now()}
		got := false
		for _, k := range tt.ticks {
			s.at = s.at.Add(w.interval())
			s.sentPackets += uint64(k.full + k.acks)
			s.sentBytes += uint64(k.full*size + k.acks*60)
			s.receivedPackets += uint64(k.heard)
			s.lostPackets += uint64(k.lost)
			s.lostBytes += uint64(k.lost * size)
			if k.acked {
				s.rtt.latest++
			}
			got = got || w.addSample(s)
		}
		if got != tt.want {
			t.Errorf("%s: no progress = %v, want %v", tt.name, got, tt.want)
		}
	}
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

// A quiet connection is sampled seldom, and its black hole is still found soon after the timeout.
func TestWatchdogOfAQuietConnection(t *testing.T) {
	w := newWatchdog(defaultProgressTimeout)
	s, busyInterval := watchSample{at: time.Now()}, w.interval()
	send := func(packets, size uint64) (stuck bool) {
		s.at = s.at.Add(w.interval())
		s.sentPackets, s.sentBytes, s.receivedPackets = s.sentPackets+packets, s.sentBytes+packets*size, s.receivedPackets+1
		return w.addSample(s)
	}
	for range 2 * windowSamples {
		if s.rtt.latest++; send(1, 300) {
			t.Fatal("a quiet connection is stuck")
		}
	}
	if w.interval() != quietFactor*busyInterval {
		t.Errorf("a quiet connection is sampled every %v", w.interval())
	}
	began := s.at
	for s.rtt.latest++; !send(10, maxPacketSize); {
		if s.at.Sub(began) >= w.timeout*3/2 {
			t.Fatalf("not stuck after %v without an ack", s.at.Sub(began))
		}
	}
}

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

// After a cut, the peer's ping can arrive long before the next probe is due. The latency decides when that is.
func TestCutIsNoBlackHole(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	for _, latency := range []time.Duration{ms, 3 * ms, 5 * ms, 8 * ms} {
		for _, length := range []time.Duration{5 * s, 8 * s, 9 * s, 12 * s} {
			t.Run(length.String()+" at "+latency.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cut := new(atomic.Bool)
					dialled, accepted := simulatedPairThrough(t, Config{PacketSize: simMTU}, latency,
						func(c net.PacketConn) net.PacketConn { return cutConn{c, cut} })
					bulk(t, dialled, accepted, 100<<10)
					pass(100 * time.Millisecond)
					cut.Store(true)
					time.AfterFunc(length, func() { cut.Store(false) })
					bulk(t, dialled, accepted, 100<<10)
					pass(2 * defaultProgressTimeout)
					if err := context.Cause(dialled.Context()); err != nil {
						t.Errorf("the connection has ended: %v", err)
					}
				})
			})
		}
	}
}
