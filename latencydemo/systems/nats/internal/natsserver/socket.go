package natsserver

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/nats-io/nats.go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// ClientName tells our clients from others on the server's pages.
const ClientName = "latencydemo"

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

// DialSocket returns a connection that has logged in, for a client that speaks the protocol itself.
func DialSocket(ctx context.Context, t *driver.Trial, s *driver.Server) (c *socket.Conn, err error) {
	err = open(t, s, func(o opening) (err error) {
		c, err = socket.Dial(ctx, t, s, func(ctx context.Context, conn *socket.Conn) error { return loginError(logIn(ctx, conn, s, o)) })
		return err
	})
	return c, err
}

func logIn(ctx context.Context, c *socket.Conn, s *driver.Server, o opening) error {
	info, err := o.meet(ctx, c, s)
	if err != nil {
		return err
	}
	options, err := connectArgument(s, info.Nonce)
	if err == nil {
		_, err = askUntil(ctx, c, fmt.Appendf(nil, "CONNECT %s%s%s", options, socket.LineEnd, PingLine), "PONG")
	}
	return driver.Unanswered(err, true)
}

// connectArgument returns the JSON that logs in with the credentials of s.
func connectArgument(s *driver.Server, nonce string) ([]byte, error) {
	const takesLaterInfo = 1 // as every client of today does
	var login nats.Options
	err := setLogin(&login, s)
	options := connectOptions{
		TLS: s.TLS != nil, Name: ClientName, Lang: "go", Protocol: takesLaterInfo,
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
