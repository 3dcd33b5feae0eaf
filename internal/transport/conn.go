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

// A Conn is a quic.Conn that also keeps statistics and detects when its full-size packets stop reaching
// the peer. The caller that dialled or accepted the connection must close it.
type Conn struct {
	*quic.Conn

	id       string
	pair     string // identifier that both endpoints share; see pairName
	cfg      Config
	remote   netip.AddrPort // the peer's address when the connection began
	sock     *socket
	peer     *peer      // the socket's counters for the remote address; nil if the socket has no counters
	timeline *timeline  // periodic samples of the statistics; nil without Config.Monitor
	held     *diagnosis // tracks why the connection is not sending; nil without Config.Diagnose

	forget  func(*Conn)  // removes an accepted connection from its listener; nil if dialled
	release func() error // releases the socket of a dialled connection; nil if accepted

	done     chan struct{} // closed when watch returns
	closeErr error         // result of release; valid once done is closed
}

var connNumber atomic.Uint64 // source of connection IDs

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

// ReceiveWindow returns how many unread bytes the peer may send on all streams together.
func (c *Conn) ReceiveWindow() int64 { return c.cfg.ConnRecvWindow }

// ID returns the identifier used in the connection's statistics. It is unique within the process.
func (c *Conn) ID() string { return c.id }

// SocketInfo describes the connection's underlying socket.
func (c *Conn) SocketInfo() SocketInfo {
	gso := c.ConnectionState().GSO
	return c.sock.info(&gso)
}

// Close closes the connection, sending code and msg to the peer. Data that has been written but not yet
// sent is lost. Close waits until the connection's goroutine has exited and, for a dialled connection,
// the socket is released. If the connection has already ended, the original close reason is kept and
// Close only waits.
//
// The socket of a dialled connection lingers for a few round trips, at most 250 ms, so that quic-go can
// repeat a lost closing packet when the peer keeps sending. Otherwise the peer would notice the close
// only after its idle timeout.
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
			m.flush() // send buffered packets, so that the final statistics include them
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

// sampleUntilDone records samples for the monitor until the connection ends. It also runs the watchdog,
// and closes the connection if full-size packets no longer reach the peer.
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
			// The monitor lengthens the sampling interval as the connection ages.
			if next := c.cfg.Monitor.add(c.timeline, c.Stats()); next != interval {
				interval = next
				ticker.Reset(interval)
			}
		}
	}
}

// maxLinger limits how long the socket stays open after its connection was closed; see Close.
const maxLinger = 250 * time.Millisecond

// lingerTime returns how long to keep the socket open after the connection has closed: three probe
// timeouts (RFC 9000, section 10.2) if the close was local, and otherwise 0.
func (c *Conn) lingerTime() time.Duration {
	var (
		app       *quic.ApplicationError
		transport *quic.TransportError
		reason    = context.Cause(c.Context())
	)
	localAppClose := errors.As(reason, &app) && !app.Remote
	localTransportClose := errors.As(reason, &transport) && !transport.Remote
	if !localAppClose && !localTransportClose {
		return 0
	}
	s := c.ConnectionStats()
	probeTimeout := s.SmoothedRTT + max(4*s.MeanDeviation, time.Millisecond) // after RFC 9002, section 6.2.1
	return min(3*probeTimeout, maxLinger)
}

// pairName returns a unique identifier for matching up the two endpoints of a connection. Both
// endpoints derive the same value from the TLS session keys.
func pairName(qc *quic.Conn) string {
	const nameBytes = 8
	state := qc.ConnectionState().TLS
	name, err := state.ExportKeyingMaterial("EXPORTER-felix-connection-name", nil, nameBytes)
	if err != nil {
		return "" // only TLS 1.3 sessions have a name
	}
	return hex.EncodeToString(name)
}

// bytesTaken returns the number of bytes that the connection has consumed from quic-go's receive queue.
func (c *Conn) bytesTaken() int64 { return int64(c.ConnectionStats().BytesReceived) }

// path returns the current congestion window and smoothed round-trip time.
func (c *Conn) path() pathState {
	s := c.ConnectionStats()
	return pathState{cwnd: int64(s.CongestionWindow), rtt: s.SmoothedRTT}
}
