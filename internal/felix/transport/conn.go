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

	id     string // unique within the process
	pair   string // the same at both ends of the connection, to match up their statistics
	cfg    Config
	remote netip.AddrPort // the peer's address when the connection began
	sock   *socket
	moved  atomic.Bool // the peer has used another address, so the socket has not counted everything

	heartbeat atomic.Pointer[heartbeat] // nil until StartHeartbeat

	// Optional parts of the statistics.
	peer      *peer      // the socket's counters for the remote address; nil if the socket has none
	timeline  *timeline  // periodic samples; nil without Config.Monitor
	diagnosis *diagnosis // tracks why the connection is not sending; nil without Config.Diagnose

	bytesRead atomic.Int64 // by CountedReader, if the pieces cannot be counted

	// Exactly one of these is set. It is called when the connection has ended.
	leaveListener func(*Conn)  // for an accepted connection
	releaseSocket func() error // for a dialled connection

	done     chan struct{} // closed when run returns
	closeErr error         // result of releaseSocket; valid once done is closed
}

var connNumber atomic.Uint64 // source of connection IDs

// newConn wraps an established connection. The caller must then call startAccepted or startDialled.
func newConn(qc *quic.Conn, sock *socket, p *peer, cfg Config) *Conn {
	return &Conn{
		Conn:      qc,
		id:        fmt.Sprintf("c%d", connNumber.Add(1)),
		pair:      pairName(qc),
		cfg:       cfg,
		remote:    addrPort(qc.RemoteAddr()),
		sock:      sock,
		peer:      p,
		diagnosis: diagnosisOf(qc.Context()),
		done:      make(chan struct{}),
	}
}

// startAccepted starts a connection whose socket belongs to a listener.
func (c *Conn) startAccepted(leaveListener func(*Conn)) {
	c.leaveListener = leaveListener
	c.start()
}

// startDialled starts a connection that must release its socket when it ends.
func (c *Conn) startDialled(releaseSocket func() error) {
	c.releaseSocket = releaseSocket
	SendsMessages(c)
	c.start()
}

// start links the connection to its counters and its monitor, and starts its goroutine.
func (c *Conn) start() {
	if c.peer != nil {
		c.sock.udp.peers.attach(c.peer, c)
		if c.diagnosis != nil {
			c.diagnosis.watchSends(&c.peer.sending)
		}
	}
	if c.cfg.Monitor != nil {
		c.timeline = c.cfg.Monitor.open(c)
	}
	c.cfg.Logger.Debug("connection opened",
		"conn", c.id, "role", c.cfg.Role, "local", c.LocalAddr(), "remote", c.RemoteAddr())
	go c.run()
}

// ReceiveWindow returns how many unread bytes the peer may send on all streams together.
func (c *Conn) ReceiveWindow() int64 { return c.cfg.ConnRecvWindow }

// ID returns the identifier used in the connection's statistics. It is unique within the process.
func (c *Conn) ID() string { return c.id }

// SocketInfo describes the connection's underlying socket.
func (c *Conn) SocketInfo() SocketInfo {
	info := c.sock.info()
	if c.peer != nil && c.peer.gsoRefused.Load() {
		info.GSO = new(false)
	}
	return info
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

// run is the connection's goroutine. It samples the connection until either end closes it, and then
// cleans up.
func (c *Conn) run() {
	defer close(c.done)
	c.sampleUntilDone()
	c.recordEnd()
	c.release()
}

// sampleUntilDone records samples for the monitor until the connection ends. Unless the peer answers
// heartbeats, it also runs the watchdog, and closes the connection if full-size packets no longer reach the peer.
func (c *Conn) sampleUntilDone() {
	var (
		monitorTick   <-chan time.Time // stays nil, and so never fires, without periodic sampling
		monitorTicker *time.Ticker
		interval      time.Duration
	)
	if c.timeline != nil && c.timeline.interval > 0 {
		interval = c.timeline.interval
		monitorTicker = time.NewTicker(interval)
		defer monitorTicker.Stop()
		monitorTick = monitorTicker.C
	}

	progress := watchdog{timeout: c.cfg.ProgressTimeout}
	progressTimer := time.NewTimer(progress.interval())
	defer progressTimer.Stop()
	if c.cfg.ProgressTimeout < 0 {
		progressTimer.Stop()
	}

	for {
		select {
		case <-c.Context().Done():
			return
		case <-progressTimer.C:
			if c.heartbeat.Load() != nil {
				continue
			}
			c.hasMoved() // the peer may be back before anybody asks
			if stuck := progress.look(c.ConnectionStats()); stuck && c.cfg.closesIfStuck() {
				c.closeForNoProgress(c.cfg.ProgressTimeout)
				return
			}
			if progress.wantsAck() && c.cfg.closesIfStuck() {
				c.Ping()
			}
			progressTimer.Reset(progress.untilNextLook(time.Now()))
		case <-monitorTick:
			// The monitor lengthens the sampling interval as the connection ages or idles.
			if next := c.cfg.Monitor.add(c); next != interval {
				interval = next
				monitorTicker.Reset(interval)
			}
		}
	}
}

// recordEnd gives the final statistics to the monitor and logs why the connection ended.
func (c *Conn) recordEnd() {
	reason := context.Cause(c.Context())
	if c.peer != nil {
		c.peer.flush() // so that the final statistics include buffered packets
	}
	if c.timeline != nil {
		c.cfg.Monitor.close(c.timeline, c.Stats(), c.SocketInfo())
	}
	c.cfg.Logger.Debug("connection closed", "conn", c.id, "role", c.cfg.Role, "reason", reason)
}

// release gives up the ended connection's counters, and its listener or socket.
func (c *Conn) release() {
	if c.peer != nil {
		c.sock.udp.peers.unregister(c.remote, c.peer, c)
	}
	if c.leaveListener != nil {
		c.leaveListener(c)
		return
	}
	time.Sleep(c.lingerTime())
	c.closeErr = c.releaseSocket()
}

// maxLinger limits how long the socket stays open after its connection was closed; see Close.
const maxLinger = 250 * time.Millisecond

// lingerTime returns how long to keep the socket open after the connection has closed: three probe
// timeouts (RFC 9000, section 10.2) if the close was local, and otherwise 0.
func (c *Conn) lingerTime() time.Duration {
	if !closedLocally(context.Cause(c.Context())) {
		return 0
	}
	s := c.ConnectionStats()
	probeTimeout := s.SmoothedRTT + max(4*s.MeanDeviation, time.Millisecond) // after RFC 9002, section 6.2.1
	return min(3*probeTimeout, maxLinger)
}

// closedLocally reports whether a connection that ended for this reason was closed by this end.
func closedLocally(reason error) bool {
	var appErr *quic.ApplicationError
	if errors.As(reason, &appErr) && !appErr.Remote {
		return true
	}
	var transportErr *quic.TransportError
	return errors.As(reason, &transportErr) && !transportErr.Remote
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

// hasMoved reports whether the peer has been seen at another address than its first.
func (c *Conn) hasMoved() bool {
	if addrPort(c.RemoteAddr()) != c.remote {
		c.moved.Store(true)
	}
	return c.moved.Load()
}

// bytesTaken returns the number of bytes that the connection has consumed from quic-go's receive queue.
func (c *Conn) bytesTaken() int64 { return int64(c.ConnectionStats().BytesReceived) }

// path returns the current congestion window and smoothed round-trip time.
func (c *Conn) path() pathState {
	s := c.ConnectionStats()
	return pathState{cwnd: int64(s.CongestionWindow), rtt: s.SmoothedRTT}
}
