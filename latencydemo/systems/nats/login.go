package nats

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"felix/latencydemo/driver"
)

// setLogin puts the credentials of s into opts. A password without a user is a token.
func setLogin(opts *nats.Options, s *driver.Server) error {
	if s.User != "" {
		opts.User, opts.Password = s.User, s.Password
	} else {
		opts.Token = s.Password
	}
	if len(s.Creds) == 0 {
		return nil
	}
	key, err := nkeys.ParseDecoratedUserNKey(s.Creds)
	if err != nil {
		return &driver.HintError{
			Err:  fmt.Errorf("--creds: %w", err),
			Hint: "give a .creds file, or a file with the nkey seed of a user, which begins with SU",
		}
	}
	opts.SignatureCB = key.Sign
	if bytes.Contains(s.Creds, []byte("BEGIN NATS USER JWT")) {
		opts.UserJWT = func() (string, error) { return nkeys.ParseDecoratedJWT(s.Creds) }
		return nil
	}
	opts.Nkey, err = key.PublicKey()
	return err
}

// handshakeFirst has the addresses of the servers with the option handshake_first. Such a server says nothing until the
// client begins TLS, so finding that out takes clients.ConnectTimeout.
var handshakeFirst sync.Map

// connect connects with opts, and gives errors the causes that the benchmark knows.
func connect(opts nats.Options, s *driver.Server) (*nats.Conn, error) {
	_, opts.TLSHandshakeFirst = handshakeFirst.Load(s.Addr)
	opts.TLSHandshakeFirst = opts.TLSHandshakeFirst && opts.Secure
	conn, err := opts.Connect()
	if opts.Secure && !opts.TLSHandshakeFirst && errors.Is(err, os.ErrDeadlineExceeded) {
		opts.TLSHandshakeFirst = true
		var again error
		if conn, again = opts.Connect(); again == nil {
			handshakeFirst.Store(s.Addr, true)
		}
		if _, garbled := errors.AsType[tls.RecordHeaderError](again); !garbled { // or else the server was only slow
			err = again
		}
	}

	// If the server asks for TLS, the library turns it on by itself, and the record would be wrong.
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case err == nil && !opts.Secure && conn.TLSRequired():
		conn.Close()
		return nil, driver.ErrNeedsTLS
	case err == nil:
		return conn, nil
	case untrusted && !opts.Secure:
		return nil, driver.ErrNeedsTLS
	case errors.Is(err, nats.ErrSecureConnWanted):
		return nil, driver.ErrNoTLS
	case errors.Is(err, nats.ErrNkeysNotSupported):
		return nil, &driver.HintError{Err: errors.New("the server takes no nkeys"), Hint: "leave --creds out"}
	case isLoginError(err):
		return nil, fmt.Errorf("%w: %w", driver.ErrLogin, err)
	}
	return nil, err
}

// isLoginError reports whether err quotes the server's answer to wrong, missing, expired or revoked credentials.
func isLoginError(err error) bool {
	text := strings.ToLower(err.Error())
	return strings.Contains(text, "authorization violation") || strings.Contains(text, "authentication expired") ||
		strings.Contains(text, "authentication revoked")
}
