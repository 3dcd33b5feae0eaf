package transport

import (
	"context"
	"net"
	"sync"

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

// paths are the two ways of a dialled connection to its server. It needs no more, because it can take them in turns.
type paths struct {
	mu          sync.Mutex // held during a probe
	home, spare *quic.Path // from the socket that has dialled, and from spareSocket; nil until needed
	spareSocket *socket    // closing it would end the connection
	away        bool       // spare is in use
}

// Knock sends a path probe, which a server acks and a restarted one answers with a stateless reset. Unlike pings, any number
// of them leave the congestion window empty. It uses the socket that has dialled, because only there does quic-go know a reset.
func (c *Conn) Knock() {
	p := &c.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	if home, err := c.homePath(); err == nil {
		once, cancel := context.WithCancel(context.Background())
		cancel()
		_ = home.Probe(once) // the answer shows in the counters
	}
}

// Move migrates a dialled connection to another local port (RFC 9000, section 9), if the server answers there before ctx is
// done. Both ends then begin anew with their congestion window, round trip and packet size, and send what has no ack at once.
// An end whose own congestion window is full cannot ask.
func (c *Conn) Move(ctx context.Context) error {
	p := &c.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	other := c.sparePath
	if p.away {
		other = c.homePath
	}
	path, err := other()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.Context(), cancel)() // Probe outlasts the connection
	if err := path.Probe(ctx); err != nil {
		return err
	}
	if err := path.Switch(); err != nil {
		return err
	}
	p.away = !p.away
	c.moved.Store(true)
	c.Ping() // the server follows the first packet that is no probe
	return nil
}

func (c *Conn) homePath() (_ *quic.Path, err error) {
	if c.paths.home == nil {
		c.paths.home, err = c.AddPath(c.sock.quic)
	}
	return c.paths.home, err
}

func (c *Conn) sparePath() (*quic.Path, error) {
	p := &c.paths
	if err := context.Cause(c.Context()); err != nil || p.spare != nil { // after the end, nobody would close a socket
		return p.spare, err
	}
	remote := net.UDPAddrFromAddrPort(c.remote)
	local, err := localFor(remote, c.cfg)
	if err != nil {
		return nil, err
	}
	sock, err := openSocket(local, c.cfg)
	if err != nil {
		return nil, err
	}
	sock.registerPeer(remote)
	if p.spare, err = c.AddPath(sock.quic); err != nil {
		_ = sock.close() // err says why there is no path
		return nil, err
	}
	sock.finishSetup(c.cfg)
	p.spareSocket = sock
	return p.spare, nil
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
