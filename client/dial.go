package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
)

// dialConn opens a connection and authenticates its first stream. role labels the connection in the
// statistics, unless Config.Transport sets another label.
func (c *Client) dialConn(ctx context.Context, role string) (*authStream, error) {
	transportCfg := c.cfg.Transport
	if transportCfg.Role == "" {
		transportCfg.Role = role
	}
	conn, err := transport.Dial(ctx, c.cfg.Addr, c.cfg.TLS, transportCfg)
	if err != nil {
		return nil, dialError(err)
	}
	s, err := c.openStream(ctx, conn)
	if err != nil {
		conn.Close(transport.CodeDone, "")
		return nil, fmt.Errorf("%s: %w", c.cfg.Addr, err)
	}
	return s, nil
}

// dialError classifies an error from transport.Dial as ErrUnreachable, ErrCertificate or ErrHandshake.
// A cancellation by the caller is returned unchanged.
func dialError(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, transport.ErrUntrusted):
		return &kindError{kind: ErrCertificate, err: err}
	case handshakeRefused(err):
		return &kindError{kind: ErrHandshake, err: err}
	}
	return &kindError{kind: ErrUnreachable, err: err}
}

// handshakeRefused reports whether err means that the peer answered but the QUIC or TLS handshake
// failed.
func handshakeRefused(err error) bool {
	var transportErr *quic.TransportError
	if errors.As(err, &transportErr) && transportErr.ErrorCode.IsCryptoError() {
		return true
	}
	return errors.As(err, new(*quic.ApplicationError)) ||
		errors.As(err, new(*quic.VersionNegotiationError))
}

// kindError makes errors.Is match kind, such as ErrUnreachable, without changing the text of err.
type kindError struct{ kind, err error }

func (e *kindError) Error() string   { return e.err.Error() }
func (e *kindError) Unwrap() []error { return []error{e.kind, e.err} }
