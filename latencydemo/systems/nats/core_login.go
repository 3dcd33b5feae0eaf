package nats

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// serverInfo is the part of the server's INFO that a client needs to log in.
type serverInfo struct {
	TLSRequired  bool   `json:"tls_required"`
	TLSAvailable bool   `json:"tls_available"`
	Nonce        string `json:"nonce"`
}

// connectOptions is the argument of CONNECT. It does not ask for headers, so the server sends every message as a MSG.
type connectOptions struct {
	Verbose   bool   `json:"verbose"`
	Pedantic  bool   `json:"pedantic"`
	TLS       bool   `json:"tls_required"`
	Name      string `json:"name"`
	Lang      string `json:"lang"`
	Protocol  int    `json:"protocol"`
	User      string `json:"user,omitempty"`
	Password  string `json:"pass,omitempty"`
	Token     string `json:"auth_token,omitempty"`
	JWT       string `json:"jwt,omitempty"`
	Nkey      string `json:"nkey,omitempty"`
	Signature string `json:"sig,omitempty"`
}

var errNoInfo = errors.New("the server sent no INFO")

// dial connects c, whose hooks must be set.
func (c *coreConn) dial(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	attempt := func(tlsFirst bool) (err error) {
		c.Conn, err = socket.Dial(ctx, t, s, func(ctx context.Context, conn *socket.Conn) error { return greet(ctx, conn, s, tlsFirst) })
		return err
	}
	_, tlsFirst := handshakeFirst.Load(s.Addr)
	err := attempt(tlsFirst && s.TLS != nil)
	if s.TLS != nil && !tlsFirst && errors.Is(err, errNoInfo) && errors.Is(err, context.DeadlineExceeded) {
		if again := attempt(true); !errors.Is(again, driver.ErrNoTLS) { // or else the server was only slow
			err = again
		}
		if err == nil {
			handshakeFirst.Store(s.Addr, true)
		}
	}
	if err == nil {
		c.Start(c)
	} else if isLoginError(err) {
		return fmt.Errorf("%w: %w", driver.ErrLogin, err)
	}
	return err
}

// greet reads the server's INFO, begins TLS before or after that, and logs in.
func greet(ctx context.Context, c *socket.Conn, s *driver.Server, tlsFirst bool) error {
	if tlsFirst {
		if err := c.Secure(ctx, s); err != nil {
			return err
		}
	}
	var info serverInfo
	text, err := askUntil(ctx, c, nil, "INFO")
	if err == nil {
		err = json.Unmarshal([]byte(text), &info)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", errNoInfo, err)
	case tlsFirst:
	case s.TLS == nil && info.TLSRequired:
		return driver.ErrNeedsTLS
	case s.TLS != nil && !info.TLSRequired && !info.TLSAvailable:
		return driver.ErrNoTLS
	default:
		if err := c.Secure(ctx, s); err != nil {
			return err
		}
	}
	options, err := connectArgument(s, info.Nonce)
	if err == nil {
		_, err = askUntil(ctx, c, fmt.Appendf(nil, "CONNECT %s%s%s", options, socket.LineEnd, pingLine), "PONG")
	}
	return err
}

// askUntil sends request, reads up to the wanted operation, and returns its arguments.
func askUntil(ctx context.Context, c *socket.Conn, request []byte, want string) (answer string, err error) {
	for found := false; !found && err == nil; {
		err = c.Ask(ctx, request, func(data []byte) (int, error) {
			line, n, err := socket.Line(data)
			request = nil
			switch op, args := cutWord(line); {
			case n == 0:
			case isOp(op, want):
				answer, found = string(args), true
			case isOp(op, "PING"):
				request = []byte(pongLine)
			case isOp(op, "-ERR"):
				err = serverError(args)
			case !isOp(op, "INFO") && !isOp(op, "+OK"):
				err = socket.Garbled(line)
			}
			return n, err
		})
	}
	return answer, err
}

// connectArgument returns the JSON that logs in with the credentials of s.
func connectArgument(s *driver.Server, nonce string) ([]byte, error) {
	const takesLaterInfo = 1 // as every client of today does
	var login nats.Options
	err := setLogin(&login, s)
	options := connectOptions{
		TLS: s.TLS != nil, Name: "latencydemo", Lang: "go", Protocol: takesLaterInfo,
		User: login.User, Password: login.Password, Token: login.Token, Nkey: login.Nkey,
	}
	if err == nil && login.UserJWT != nil {
		options.JWT, err = login.UserJWT()
	}
	if err == nil && login.SignatureCB != nil {
		var signature []byte
		signature, err = login.SignatureCB([]byte(nonce))
		options.Signature = base64.RawURLEncoding.EncodeToString(signature)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(options)
}
