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
	CodeSilent     ApplicationErrorCode = 6 // the peer has not answered in time, which may be the fault of the network
	CodeReplaced   ApplicationErrorCode = 7 // another connection has taken over
	CodeExpired    ApplicationErrorCode = 8 // the token of the stream has expired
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

// explainHandshakeError turns a handshake failure into a one-line error that names the likely cause.
// answered says whether any packet was received from the server's address.
func explainHandshakeError(err error, cfg Config, answered bool) error {
	if handshakeTimedOut(err) {
		return noAnswerError(cfg, answered)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err // the caller's context has ended
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("%w: nobody listens there", ErrRefused)
	}
	if cause := certificateError(err); cause != nil {
		return fmt.Errorf("%w: %w", ErrUntrusted, cause)
	}
	if RefusedByServer(err) { // Dial has already retried until the timeout
		return fmt.Errorf("%w by the server for %v: it is stopping, or has too many handshakes in progress",
			ErrRefused, cfg.HandshakeTimeout)
	}
	return err
}

// handshakeTimedOut reports whether err comes from Dial's own timeout or from one of quic-go's.
func handshakeTimedOut(err error) bool {
	var (
		idleErr      *quic.IdleTimeoutError
		handshakeErr *quic.HandshakeTimeoutError
	)
	return errors.Is(err, errDialTimeout) || errors.As(err, &idleErr) || errors.As(err, &handshakeErr)
}

// noAnswerError describes a handshake that timed out.
func noAnswerError(cfg Config, answered bool) error {
	if answered {
		return fmt.Errorf("%w: the handshake did not complete within %v", ErrNoAnswer, cfg.HandshakeTimeout)
	}
	sizeHint := ""
	if cfg.PacketSize > minPacketSize { // the path may not carry such large packets
		sizeHint = fmt.Sprintf(" to packets of %d bytes", cfg.PacketSize)
	}
	return fmt.Errorf("%w within %v: nothing came back from that address%s",
		ErrNoAnswer, cfg.HandshakeTimeout, sizeHint)
}

// RefusedByServer reports whether the server answered with a QUIC CONNECTION_REFUSED error. A closed
// port does not count. If the server's accept queue is full, that error ends a connection for which Dial has succeeded.
func RefusedByServer(err error) bool {
	var transportErr *quic.TransportError
	if !errors.As(err, &transportErr) {
		return false
	}
	return transportErr.Remote && transportErr.ErrorCode == quic.ConnectionRefused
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

// MayResume reports whether err has ended a connection, and neither end has meant to end what was under way on it.
func MayResume(err error) bool {
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return closed.ErrorCode == CodeReplaced || closed.ErrorCode == CodeSilent || closed.ErrorCode == CodeNoProgress
	}
	return errors.As(err, new(*quic.IdleTimeoutError)) || errors.As(err, new(*quic.StatelessResetError))
}
