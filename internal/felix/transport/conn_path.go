package transport

import (
	"cmp"
	"context"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// Ping makes a living peer send an ack, whether or not its application reads. quic-go has no API for a PING frame, so Ping
// resets a new stream, which passes a closed flow control window but not a full congestion window. It returns false if the
// peer allows no more streams.
func (c *Conn) Ping() bool {
	s, err := c.OpenStream()
	if err == nil {
		s.CancelWrite(quic.StreamErrorCode(CodeDone))
		s.CancelRead(quic.StreamErrorCode(CodeDone))
	}
	return err == nil
}

// paths are the ways of a dialled connection to its server. Each is nil until it is needed.
type paths struct {
	mu          sync.Mutex
	home, spare *path      // from the socket that has dialled, and from spareSocket
	knock       *quic.Path // like home, whose validation a probe would undo
	spareSocket *socket    // closing it would end the connection
	switched    time.Time
	away        bool // spare is in use
}

// A path is probed until the server has answered on it.
type path struct {
	*quic.Path
	validated chan struct{}
	hurry     chan struct{} // probe now, however long the pauses have become
}

// Knock sends a path probe, which a server acks and a restarted one answers with a stateless reset. Unlike pings, any number
// of them leave the congestion window empty. It uses the socket that has dialled, because only there does quic-go know a reset.
func (c *Conn) Knock() {
	p := &c.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.knock == nil {
		p.knock, _ = c.AddPath(c.sock.quic) // a server may forbid it
	}
	if p.knock != nil {
		once, cancel := context.WithCancel(context.Background())
		cancel()
		_ = p.knock.Probe(once) // the answer shows in the counters
	}
}

// PrepareMove opens a second socket, and begins to validate its path. A sender must do so while all is well, because it cannot
// probe once its congestion window is full.
func (c *Conn) PrepareMove() error {
	p := &c.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := context.Cause(c.Context()); err != nil || p.spare != nil { // after the end, nobody would close a socket
		return err
	}
	remote := net.UDPAddrFromAddrPort(c.remote)
	local, err := localFor(remote, c.cfg)
	if err != nil {
		return err
	}
	sock, err := openSocket(local, c.cfg)
	if err != nil {
		return err
	}
	sock.registerPeer(remote)
	spare, spareErr := c.AddPath(sock.quic)
	home, homeErr := c.AddPath(c.sock.quic)
	if err := cmp.Or(spareErr, homeErr); err != nil {
		_ = sock.close() // err says why there is no path
		return err
	}
	sock.finishSetup(c.cfg)
	p.spareSocket, p.spare, p.home = sock, c.validate(spare, func() {}), &path{Path: home}
	return nil
}

func (c *Conn) validate(way *quic.Path, then func()) *path {
	p := &path{way, make(chan struct{}), make(chan struct{})}
	probe := func() error {
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		go func() {
			select {
			case <-p.hurry:
				cancel()
			case <-ctx.Done():
			}
		}()
		return way.Probe(ctx)
	}
	go func() {
		for c.Context().Err() == nil {
			if probe() == nil {
				close(p.validated)
				then()
				return
			}
		}
	}()
	return p
}

// Move migrates a dialled connection to its other port (RFC 9000, section 9), if the server has answered there before ctx is
// done. Both ends then begin anew with their congestion window, round trip and packet size, and send what has no ack at once.
//
// Both ends join sends and hold back reads only for the first port, so the connection returns to it as soon as a probe passes.
// It stays if its packets are larger than a probe, which then says nothing about them.
func (c *Conn) Move(ctx context.Context) error {
	if err := c.PrepareMove(); err != nil {
		return err
	}
	p := &c.paths
	p.mu.Lock()
	next, away := p.spare, !p.away
	if p.away {
		next = p.home
		_ = p.spare.Switch() // which empties the congestion window, in case a probe is waiting
	}
	p.mu.Unlock()
	select {
	case next.hurry <- struct{}{}:
	default: // validated, or the first probe is just leaving
	}
	select {
	case <-next.validated:
		return c.switchPath(away)
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.Context().Done():
		return context.Cause(c.Context())
	}
}

// MovedWithLargePackets reports whether there was a move in the last minute that has left the packets above the size which
// every network carries.
func (c *Conn) MovedWithLargePackets() bool {
	c.paths.mu.Lock()
	defer c.paths.mu.Unlock()
	return c.cfg.PacketSize > minPacketSize && time.Since(c.paths.switched) < time.Minute
}

func (c *Conn) switchPath(away bool) error {
	p := &c.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.away == away {
		return nil
	}
	next := p.home
	if away {
		next = p.spare
	}
	if err := next.Switch(); err != nil {
		return err
	}
	p.away, p.switched = away, time.Now()
	c.moved.Store(true)
	c.Ping()  // the server follows the first packet that is no probe
	if away { // quic-go answers no probe on the path that is in use, so the answer also shows that the server has followed
		p.home = c.validate(p.home.Path, func() {
			if c.cfg.PacketSize == minPacketSize {
				_ = c.switchPath(false) // the connection works where it is
			}
		})
	}
	return nil
}

func (p *paths) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spareSocket == nil {
		return nil
	}
	return p.spareSocket.close()
}

// hasMoved reports whether either end has been seen at another address than its first.
func (c *Conn) hasMoved() bool {
	if addrPort(c.RemoteAddr()) != c.remote {
		c.moved.Store(true)
	}
	return c.moved.Load()
}
