package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// handshakes protects a listener from handshake floods by limiting the handshakes in progress.
//
// A client can forge its source address, and each such client costs the listener about 100 KiB until
// the handshake times out. Clients must therefore first prove that they receive packets at their
// address (QUIC Retry) when they arrive above a certain rate, or when half of the handshake slots are
// in use. A Retry keeps no state on the listener.
type handshakes struct {
	maxInProgress int // maximum number of concurrent handshakes
	maxUnverified int // clients per second that may skip address validation; none if negative
	logger        *slog.Logger

	mu          sync.Mutex
	inProgress  int                  // includes connections that wait for Accept
	byHost      map[netip.Prefix]int // inProgress broken down by HostOf; see begin
	unverified  int                  // clients with unverified addresses since windowStart
	windowStart time.Time            // start of the current one-second window
}

var errManyHandshakes = errors.New("too many handshakes in progress")

func newHandshakes(cfg Config) *handshakes {
	return &handshakes{
		maxInProgress: cfg.MaxHandshakes,
		maxUnverified: cfg.UnverifiedHandshakes,
		logger:        cfg.Logger,
		byHost:        make(map[netip.Prefix]int),
	}
}

// verifySourceAddress reports whether a client must prove its address. quic-go calls it once per new
// client with an unverified address, so it also measures the arrival rate of such clients.
func (h *handshakes) verifySourceAddress(net.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.Sub(h.windowStart) >= time.Second {
		h.windowStart, h.unverified = now, 0
	}
	h.unverified++
	overRate := h.unverified > h.maxUnverified
	halfFull := 2*h.inProgress >= h.maxInProgress
	return overRate || halfFull
}

// A countedHandshake identifies a handshake's slot. begin stores it in the connection's context, and
// done retrieves it.
type countedHandshake struct {
	host netip.Prefix
	stop func() bool // cancels the automatic release of the slot; see context.AfterFunc
}

type handshakeKey struct{} // context key

// begin reserves a slot for a new handshake, until done is called or the connection ends. If no slot is
// available to the client, begin returns an error, and quic-go refuses the client.
func (h *handshakes) begin(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	// All unverified addresses count as one host, so that an attacker cannot exhaust a victim's share
	// by forging the victim's address.
	var host netip.Prefix
	if client.AddrVerified {
		host = HostOf(client.RemoteAddr)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	// A host gets another slot only while it holds fewer slots than remain free. One host can thus take
	// half of the slots and two hosts a third each, which leaves room for other hosts.
	free := h.maxInProgress - h.inProgress
	if h.byHost[host] >= free {
		warnOnce(h.logger, fmt.Sprintf(
			"refusing clients: one address has too many of the %d handshakes that may be in progress", h.maxInProgress))
		return nil, errManyHandshakes
	}
	h.inProgress++
	h.byHost[host]++
	// ctx ends with the connection, even if the handshake fails.
	stop := context.AfterFunc(ctx, func() { h.end(host) })
	return context.WithValue(ctx, handshakeKey{}, countedHandshake{host, stop}), nil
}

// done releases the slot of a connection that has been accepted.
func (h *handshakes) done(c *quic.Conn) {
	counted, ok := c.Context().Value(handshakeKey{}).(countedHandshake)
	if ok && counted.stop() { // stop returns false if the connection has ended, which releases the slot
		h.end(counted.host)
	}
}

// end releases one of the host's slots.
func (h *handshakes) end(host netip.Prefix) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inProgress--
	h.byHost[host]--
	if h.byHost[host] == 0 {
		delete(h.byHost, host)
	}
}

func (h *handshakes) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.inProgress
}

// HostOf returns the key under which per-host limits count a client. For IPv4 the key is the address.
// For IPv6 it is the /64 network, the smallest block assigned to a customer.
func HostOf(a net.Addr) netip.Prefix {
	ip := addrPort(a).Addr().Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.Prefix(bits) // the zero Prefix for an invalid address
	return p
}
