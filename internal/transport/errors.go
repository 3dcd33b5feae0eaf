package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"syscall"

	"github.com/quic-go/quic-go"
)

// An ApplicationErrorCode tells the peer why a connection or stream was closed.
type ApplicationErrorCode = quic.ApplicationErrorCode

// Error codes used by the Felix broker and client.
const (
	CodeDone       ApplicationErrorCode = 0 // finished without an error
	CodeProtocol   ApplicationErrorCode = 1 // the peer violated the protocol
	CodeAuth       ApplicationErrorCode = 2 // the peer is not authenticated or has no permission
	CodeLimit      ApplicationErrorCode = 3 // a limit was exceeded
	CodeShutdown   ApplicationErrorCode = 4 // this end is shutting down
	CodeNoProgress ApplicationErrorCode = 5 // full-size packets do not reach the peer; see IsNoProgress
)

// Errors that Dial may wrap. Test for them with errors.Is.
var (
	// ErrUntrusted means that the client does not trust the server's certificate.
	ErrUntrusted = errors.New("the server's certificate is not trusted")
	// ErrNoAnswer means that the handshake did not complete in time.
	ErrNoAnswer = errors.New("no answer")
	// ErrRefused means that no program listens at the address, or the server refuses connections.
	ErrRefused = errors.New("connection refused")
)

// errDialTimeout is the context cause when Config.HandshakeTimeout expires.
var errDialTimeout = errors.New("handshake timeout")

// dialError turns a handshake failure into a one-line error that names the likely cause. The answered
// flag says whether any packet was received from addr.
func dialError(addr string, err error, cfg Config, answered bool) error {
	timedOut := errors.Is(err, errDialTimeout) ||
		errors.As(err, new(*quic.IdleTimeoutError)) ||
		errors.As(err, new(*quic.HandshakeTimeoutError))
	switch {
	case timedOut:
		if answered {
			return fmt.Errorf("dial %s: %w: the handshake did not complete within %v",
				addr, ErrNoAnswer, cfg.HandshakeTimeout)
		}
		sizeHint := ""
		if cfg.PacketSize > minPacketSize { // the path may not carry such large packets
			sizeHint = fmt.Sprintf(" to packets of %d bytes", cfg.PacketSize)
		}
		return fmt.Errorf("dial %s: %w within %v: nothing came back from that address%s",
			addr, ErrNoAnswer, cfg.HandshakeTimeout, sizeHint)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("dial %s: %w", addr, err) // the caller's context has ended
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("dial %s: %w: nobody listens there", addr, ErrRefused)
	}
	if cause := certificateError(err); cause != nil {
		return fmt.Errorf("dial %s: %w: %w", addr, ErrUntrusted, cause)
	}
	if refusedByServer(err) { // Dial has already retried until the timeout
		return fmt.Errorf("dial %s: %w by the server for %v: it is stopping, or has too many handshakes in progress",
			addr, ErrRefused, cfg.HandshakeTimeout)
	}
	return fmt.Errorf("dial %s: %w", addr, err)
}

// refusedByServer reports whether the server answered with a QUIC CONNECTION_REFUSED error. A closed
// port does not count.
func refusedByServer(err error) bool {
	var t *quic.TransportError
	return errors.As(err, &t) && t.Remote && t.ErrorCode == quic.ConnectionRefused
}

// certificateError extracts from err the reason why the client rejected the server's certificate. It
// returns nil if err is not a certificate error.
func certificateError(err error) error {
	var (
		verification *tls.CertificateVerificationError
		authority    x509.UnknownAuthorityError
		hostname     x509.HostnameError
		invalid      x509.CertificateInvalidError
		pin          *PinError
	)
	switch {
	case errors.As(err, &pin):
		return pin
	case errors.As(err, &verification):
		return verification.Err
	case errors.As(err, &authority):
		return authority
	case errors.As(err, &hostname):
		return hostname
	case errors.As(err, &invalid):
		return invalid
	}
	return nil
}
