// Package stalltest gives tests a subscriber that never reads. Felix's client cannot play that part,
// because it reads ahead when the broker stops.
package stalltest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Subscribe subscribes on a new connection, with a window of 64 KiB. The caller must close the connection.
func Subscribe(ctx context.Context, addr string, trust *tls.Config, token string, scope wire.Scope) (*transport.Conn, error) {
	c, err := transport.Dial(ctx, addr, trust, transport.Config{StreamRecvWindow: 64 << 10, ConnRecvWindow: 128 << 10})
	if err != nil {
		return nil, err
	}
	if err := ask(c, wire.Auth{TenantID: scope.Tenant, Token: token}, wire.Subscribe{Scope: scope}); err != nil {
		return nil, errors.Join(err, c.Close(transport.CodeDone, ""))
	}
	return c, nil
}

// ask sends the requests on a new stream, and waits for the reply to each.
func ask(c *transport.Conn, requests ...wire.Message) error {
	s, err := c.OpenStream()
	if err != nil {
		return err
	}
	for _, m := range requests {
		if _, err := s.Write(wire.AppendMessage(nil, m)); err != nil {
			return err
		}
		_, body, err := wire.ReadFrame(s, wire.DefaultMaxFrameBytes)
		if err != nil {
			return err
		}
		reply, err := wire.ParseMessage(body)
		if err != nil {
			return err
		}
		if refusal, refused := reply.(wire.Error); refused {
			return fmt.Errorf("%s: %s", m.Type(), refusal.Message)
		}
	}
	return nil
}
