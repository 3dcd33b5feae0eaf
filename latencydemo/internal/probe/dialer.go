package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"

	"felix/internal/felix/transport"
)

// dialer opens streams to one listener and hides the differences between QUIC, TLS and plain TCP. QUIC streams share a
// fixed number of connections. With TLS and TCP, each stream is a connection of its own.
type dialer struct {
	cfg         Config
	quicStreams int               // number of QUIC streams requested so far; selects the next connection
	quicConns   []*transport.Conn // used round-robin; each element is nil until first used

	tcpStreams []stream // kept for close
}

func newDialer(cfg Config) *dialer {
	return &dialer{cfg: cfg, quicConns: make([]*transport.Conn, max(cfg.Conns, 1))}
}

// open opens a stream, sends the greeting h and waits until the listener is ready. It must not be called concurrently.
func (d *dialer) open(ctx context.Context, h hello) (stream, error) {
	dial := d.dialTCP
	if d.cfg.Network == QUIC {
		dial = d.dialQUIC
	}
	s, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	if err := sendHello(ctx, s, h); err != nil {
		s.cancel()
		return nil, err
	}
	return s, nil
}

func (d *dialer) dialQUIC(ctx context.Context) (stream, error) {
	i := d.quicStreams % len(d.quicConns)
	d.quicStreams++
	if d.quicConns[i] == nil {
		conn, err := transport.Dial(ctx, d.cfg.Addr, d.cfg.TLS, d.cfg.Transport)
		if err != nil {
			return nil, err
		}
		d.quicConns[i] = conn
	}
	conn := d.quicConns[i]
	s, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, fmt.Errorf("open a stream: %w", err)
	}
	return quicStream{Stream: s, conn: conn}, nil
}

// dialTCP opens a TCP connection and performs the TLS handshake if the network is TLS.
func (d *dialer) dialTCP(ctx context.Context) (stream, error) {
	var netDialer net.Dialer
	c, err := netDialer.DialContext(ctx, "tcp", d.cfg.Addr)
	if err != nil {
		return nil, err
	}
	s := tcpStream{c.(*net.TCPConn)} // Dialer returns this type for "tcp"
	if d.cfg.Network == TLS {
		tlsConn := tls.Client(c, d.cfg.TLS)
		if err := tlsConn.HandshakeContext(ctx); err != nil {
			closeErr := c.Close()
			return nil, errors.Join(fmt.Errorf("dial %s: %w", d.cfg.Addr, err), closeErr)
		}
		s = tcpStream{tlsConn}
	}
	if d.cfg.Connected != nil {
		d.cfg.Connected(c)
	}
	d.tcpStreams = append(d.tcpStreams, s)
	return s, nil
}

// close closes every connection that d has opened. It closes them together, because each lingers for a few round trips.
func (d *dialer) close() {
	var closing sync.WaitGroup
	defer closing.Wait()
	for _, c := range d.quicConns {
		if c != nil {
			closing.Go(func() { _ = c.Close(transport.CodeDone, "done") }) // fails only if it is already closed
		}
	}
	for _, s := range d.tcpStreams {
		s.cancel()
	}
}
