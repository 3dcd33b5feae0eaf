package transport

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
)

// Conn is a QUIC connection with statistics. It has all methods of quic.Conn. The caller that
// dialled or accepted the connection must close it.
type Conn struct {
	*quic.Conn

	id       string
	pair     string // see pairName
	cfg      Config
	remote   netip.AddrPort // the peer's address when the connection began
	sock     *socket
	peer     *peer      // what the socket has counted for remote; nil if it does not count
	timeline *timeline  // the samples of Config.Monitor; nil without one
	held     *diagnosis // finds what holds the connection back; nil without Config.Diagnose

	forget  func(*Conn)  // removes an accepted connection from its listener; nil if dialled
	release func() error // releases the socket of a dialled connection; nil if accepted

	done     chan struct{} // closed when watch returns
	closeErr error         // of release; may be read after done
}

var connNumber atomic.Uint64

// newConn wraps an established connection and starts a goroutine that runs until the connection
// ends. Exactly one of forget and release must be set.
func newConn(qc *quic.Conn, sock *socket, p *peer, cfg Config, forget func(*Conn), release func() error) *Conn {
	c := &Conn{
		Conn:    qc,
		id:      fmt.Sprintf("c%d", connNumber.Add(1)),
		pair:    pairName(qc),
		cfg:     cfg,
		remote:  addrPort(qc.RemoteAddr()),
		sock:    sock,
		peer:    p,
		held:    diagnosisOf(qc.Context()),
		forget:  forget,
		release: release,
		done:    make(chan struct{}),
	}
	if p != nil {
		sock.udp.peers.attach(p, c)
		if c.held != nil {
			c.held.watchSends(&p.sending)
		}
	}
	if cfg.Monitor != nil {
		c.timeline = cfg.Monitor.open(c)
	}
	cfg.Logger.Debug("connection opened", "conn", c.id, "role", c.cfg.Role, "local", qc.LocalAddr(), "remote", qc.RemoteAddr())
	go c.watch()
	return c
}

// ID returns the connection's name in the statistics. It is unique in the process.
func (c *Conn) ID() string { return c.id }

// SocketInfo describes the socket under the connection.
func (c *Conn) SocketInfo() SocketInfo {
	gso := c.ConnectionState().GSO
	return c.sock.info(&gso)
}

// Close closes the connection and sends code and msg to the peer. It waits until the connection's
// goroutine has ended and, if the connection was dialled, its socket is closed. Data that is
// written but not yet sent is lost. If the connection has already ended, it keeps its reason and
// Close only waits.
//
// The socket of a dialled connection stays open for a few round trips, at most 250 ms. If the peer
// continues to send, the closing packet may have been lost, and quic-go repeats it. Otherwise the
// peer would notice the end only after its idle timeout.
func (c *Conn) Close(code ApplicationErrorCode, msg string) error {
	err := c.CloseWithError(code, msg)
	<-c.done
	if err != nil {
		return fmt.Errorf("close connection: %w", err)
	}
	if c.closeErr != nil {
		return fmt.Errorf("close connection's socket: %w", c.closeErr)
	}
	return nil
}

// watch samples the connection until it ends. Then it records the final statistics and releases the
// connection's resources, whichever end closed the connection.
func (c *Conn) watch() {
	defer close(c.done)
	c.sampleUntilDone()
	reason := context.Cause(c.Context())
	if c.peer != nil {
		if m := c.peer.merger.Load(); m != nil {
			m.flush() // sends waiting packets, so that the final statistics include them
		}
	}
	if c.timeline != nil {
		c.cfg.Monitor.close(c.timeline, c.Stats(), c.SocketInfo())
	}
	c.cfg.Logger.Debug("connection closed", "conn", c.id, "role", c.cfg.Role, "reason", reason)
	if c.peer != nil {
		c.sock.udp.peers.unregister(c.remote, c.peer, c)
	}
	if c.forget != nil { // accepted: the socket belongs to the listener
		c.forget(c)
		return
	}
	time.Sleep(c.lingerTime())
	c.closeErr = c.release()
}

// sampleUntilDone records samples for the monitor until the connection ends. If the connection makes
// no progress, it closes it.
func (c *Conn) sampleUntilDone() {
	var monitorTick, progressTick <-chan time.Time // a nil channel never fires
	var ticker *time.Ticker
	var interval time.Duration
	if c.timeline != nil && c.timeline.interval > 0 {
		interval = c.timeline.interval
		ticker = time.NewTicker(interval)
		defer ticker.Stop()
		monitorTick = ticker.C
	}
	var progress *watchdog
	if c.cfg.watched(c.sock) {
		progress = newWatchdog(c.cfg.ProgressTimeout)
		progressTicker := time.NewTicker(progress.interval())
		defer progressTicker.Stop()
		progressTick = progressTicker.C
	}
	for {
		select {
		case <-c.Context().Done():
			return
		case <-progressTick:
			if stuck := progress.addSample(c.newWatchSample()); stuck {
				c.closeForNoProgress()
				return
			}
		case <-monitorTick:
			// The longer the connection lasts, the less often the monitor wants a sample.
			if next := c.cfg.Monitor.add(c.timeline, c.Stats()); next != interval {
				interval = next
				ticker.Reset(interval)
			}
		}
	}
}

// maxLinger limits how long the socket stays open after its connection was closed; see Close.
const maxLinger = 250 * time.Millisecond

// lingerTime returns how long the socket should stay open for a closed connection: three probe
// timeouts (RFC 9000, 10.2) if this end closed it, otherwise 0.
func (c *Conn) lingerTime() time.Duration {
	var (
		app       *quic.ApplicationError
		transport *quic.TransportError
		reason    = context.Cause(c.Context())
	)
	closedHere := errors.As(reason, &app) && !app.Remote || errors.As(reason, &transport) && !transport.Remote
	if !closedHere {
		return 0
	}
	s := c.ConnectionStats()
	probeTimeout := s.SmoothedRTT + max(4*s.MeanDeviation, time.Millisecond)
	return min(3*probeTimeout, maxLinger)
}

// pairName returns a name that both ends of the connection can compute and that no other connection
// has. It is derived from the session's keys.
func pairName(qc *quic.Conn) string {
	state := qc.ConnectionState().TLS
	name, err := state.ExportKeyingMaterial("EXPORTER-felix-connection-name", nil, 8)
	if err != nil {
		return "" // only TLS 1.3 sessions have a name
	}
	return hex.EncodeToString(name)
}

// bytesTaken returns the bytes that the connection has taken from its receive queue.
func (c *Conn) bytesTaken() int64 { return int64(c.ConnectionStats().BytesReceived) }

func (c *Conn) path() pathState {
	s := c.ConnectionStats()
	return pathState{cwnd: int64(s.CongestionWindow), rtt: s.SmoothedRTT}
}
