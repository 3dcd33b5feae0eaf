package client

import (
	"bytes"
	"context"
	"errors"
	"math"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// leastRenewalPause keeps a TokenFunc that has no new token from being asked in a tight loop.
const leastRenewalPause = 250 * time.Millisecond

// keepTokenFresh shows the broker a token of Config.TokenFunc whenever half the time of the last one has passed. That keeps all
// streams of the connection open. inDatagrams is wire.AuthOK.Renews.
//
// It goes on after the expiry, ever more seldom, because the broker may have taken a token whose answer has not come.
func (c *Client) keepTokenFresh(conn *transport.Conn, life time.Duration, inDatagrams bool) {
	defer c.renewing.Delete(conn)
	show := c.showOnStream
	if inDatagrams {
		show = c.showInDatagrams
	}
	for expiry := time.Now().Add(life); ; {
		select {
		case <-time.After(max(min(time.Until(expiry).Abs(), life)/2, leastRenewalPause)):
		case <-conn.Context().Done():
			return
		}
		var lasts time.Duration
		token, err := c.token(conn.Context())
		if err == nil {
			if lasts, err = show(conn, token); err != nil && !errors.Is(err, ErrShuttingDown) {
				transport.Doubt(conn, authTimeout) // a new connection may have room in its windows, or newer keys
			}
		}
		switch renewed := time.Now().Add(lasts); {
		case err == nil && lasts == 0:
			return
		case err == nil && renewed.After(expiry):
			expiry, life = renewed, lasts
		case err != nil && !hasEnded(conn) && !errors.Is(err, ErrShuttingDown):
			c.losses.add(loss{text: "cannot renew the token", reason: reasonOf(err)}, 0)
		}
	}
}

// showInDatagrams returns how long the broker takes the token, or 0 for ever.
func (c *Client) showInDatagrams(conn *transport.Conn, token string) (time.Duration, error) {
	ctx, cancel := context.WithTimeoutCause(context.Background(), authTimeout, errAuthTimeout)
	defer cancel()
	reply, err := transport.Request(ctx, conn, wire.AppendMessage(nil, wire.Auth{TenantID: c.cfg.Tenant, Token: token}))
	if err != nil {
		return 0, err
	}
	_, body, _ := wire.ReadFrame(bytes.NewReader(reply), len(reply)) // an empty body does not parse
	answer, err := wire.ParseMessage(body)
	switch m := answer.(type) {
	case nil:
		return 0, err
	case wire.AuthOK:
		return expiresIn(m), nil
	case wire.Error:
		return 0, c.authError(token, m.Message)
	}
	return 0, unexpectedAnswer(answer)
}

// showOnStream is showInDatagrams for an older broker. It takes a stream of its own, because the broker may not be reading the
// others, and needs room in the windows of the connection.
func (c *Client) showOnStream(conn *transport.Conn, token string) (time.Duration, error) {
	s, err := c.openStreamWith(conn.Context(), conn, token, wire.Auth{})
	if err != nil {
		return 0, err
	}
	abandon(s.stream)
	return s.expiresIn, nil
}

func expiresIn(m wire.AuthOK) time.Duration {
	return time.Duration(min(m.ExpiresMs, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}
