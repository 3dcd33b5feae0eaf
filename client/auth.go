package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// authStream is a bidirectional QUIC stream that the broker has authenticated. The protocol
// authenticates every stream separately, not just the connection.
type authStream struct {
	conn   *transport.Conn
	stream *quic.Stream
	in     *frameReader
	series wire.Series
	flags  wire.Flags // the binary frame types that the broker supports
	join   wire.JoinLimits

	// As in wire.AuthOK.
	checksStreams, heartbeats, stopping, renews bool
	expiresIn                                   time.Duration // from the answer on; 0 if the broker does not say
	life                                        string        // "" unless the broker keeps what another connection needs to go on
}

// authTimeout is the maximum time for opening and authenticating one stream, which normally takes one
// round trip and a signature check.
const authTimeout = 5 * time.Second

// openStream opens a stream on conn and authenticates it.
func (c *Client) openStream(ctx context.Context, conn *transport.Conn) (*authStream, error) {
	return c.openStreamAs(ctx, conn, wire.Auth{})
}

// openStreamAs is openStream for a publish worker, which gives the Series and the Refusals.
func (c *Client) openStreamAs(ctx context.Context, conn *transport.Conn, as wire.Auth) (*authStream, error) {
	token, err := c.token(ctx)
	if err != nil {
		return nil, err
	}
	return c.openStreamWith(ctx, conn, token, as)
}

var errAuthTimeout = fmt.Errorf("%w: no answer to auth within %v", ErrUnreachable, authTimeout)

func (c *Client) openStreamWith(ctx context.Context, conn *transport.Conn, token string, as wire.Auth) (*authStream, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, authTimeout, errAuthTimeout)
	defer cancel()
	stream, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, c.openError(ctx, token, err)
	}
	s := &authStream{
		conn:   conn,
		stream: stream,
		series: as.Series,
		in:     newFrameReader(stream, replyBufferBytes, c.cfg.MaxFrameBytes),
	}
	if err := c.authenticate(ctx, s, token, as.Refusals); err != nil {
		abandon(stream)
		return nil, c.openError(ctx, token, err)
	}
	if c.cfg.TokenFunc != nil && s.expiresIn > 0 {
		if _, running := c.renewing.LoadOrStore(conn, nil); !running {
			go c.keepTokenFresh(conn, s.expiresIn, s.renews)
		}
	}
	return s, nil
}

// token returns the token for a new stream.
func (c *Client) token(ctx context.Context) (string, error) {
	if c.cfg.TokenFunc == nil {
		return c.cfg.Token, nil
	}
	token, err := c.cfg.TokenFunc(ctx)
	if err != nil {
		return "", fmt.Errorf("get a token: %w", err)
	}
	return token, nil
}

// authenticate sends the token on a new stream, and notes in s what the broker supports.
func (c *Client) authenticate(ctx context.Context, s *authStream, token string, refusals *uint64) error {
	auth := wire.Auth{
		TenantID:    c.cfg.Tenant,
		Token:       token,
		Series:      s.series,
		ClientFlags: new(wire.KnownFlags),
		Notices:     true,
		Joins:       true,
		Heartbeats:  true,
		Refusals:    refusals,
	}
	if c.link != nil {
		auth.Resumes, auth.Client = true, c.link.name
	}
	answer, err := s.ask(ctx, auth)
	if err != nil {
		return fmt.Errorf("auth: %w", err)
	}
	switch m := answer.(type) {
	case wire.AuthOK:
		s.flags, s.join, s.checksStreams = m.ServerFlags, m.Join, m.ChecksStreams
		s.heartbeats, s.life, s.stopping = m.Heartbeats, m.Life, m.Stopping
		s.expiresIn, s.renews = expiresIn(m), m.Renews
		s.join.Bytes = min(s.join.Bytes, uint64(c.cfg.MaxFrameBytes))
	case wire.OK: // an older broker, which ignores ClientFlags
		s.flags = wire.OriginalV1Flags
	case wire.Error:
		return c.authError(token, m.Message)
	default:
		return fmt.Errorf("auth: unexpected answer %q", m.Type())
	}
	return nil
}

// expired reports whether the broker has ended the stream because of its token.
func (s *authStream) expired() bool {
	stop, ok := errors.AsType[*quic.StreamError](context.Cause(s.stream.Context()))
	return ok && stop.ErrorCode == quic.StreamErrorCode(transport.CodeExpired)
}

// openError converts a failure in openStream into one of this package's errors. If ctx is done, its
// cause takes precedence, because err is then only a consequence.
func (c *Client) openError(ctx context.Context, token string, err error) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, context.DeadlineExceeded) {
		// This is the caller's deadline: authTimeout sets a different cause.
		return &kindError{kind: ErrUnreachable, err: fmt.Errorf("no answer to auth: %w", cause)}
	}
	if cause != nil {
		return cause
	}
	var closeErr *quic.ApplicationError
	closedByBroker := errors.As(err, &closeErr) && closeErr.Remote
	if closedByBroker {
		switch closeErr.ErrorCode {
		case transport.CodeAuth:
			return c.authError(token, cmp.Or(closeErr.ErrorMessage, "connection closed"))
		case transport.CodeLimit:
			return &LimitError{Message: closeErr.ErrorMessage}
		}
	}
	return markLost(err)
}

// authError returns the error for a token that the broker did not accept.
func (c *Client) authError(token, message string) *AuthError {
	expiredAt := tokenExpired(token, time.Now())
	return &AuthError{Tenant: c.cfg.Tenant, Message: message, Expired: expiredAt}
}

// ask sends a message and returns the broker's answer. It fails when ctx is done.
func (s *authStream) ask(ctx context.Context, m wire.Message) (wire.Message, error) {
	stop := interrupt(ctx, s.stream.SetDeadline)
	defer stop()
	if _, err := s.stream.Write(wire.AppendMessage(nil, m)); err != nil {
		return nil, err
	}
	return s.answer()
}

// answer reads the broker's next message.
func (s *authStream) answer() (wire.Message, error) {
	h, body, err := s.in.next()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the broker ended the stream without an answer")
	}
	if err != nil {
		return nil, err
	}
	if h.Flags != jsonFlags {
		return nil, fmt.Errorf("frame with flags %s instead of an answer", h.Flags)
	}
	return wire.ParseMessage(body)
}

// unexpectedAnswer returns the error for an answer that does not match the request. If the answer is a
// refusal by the broker, the error is a *BrokerError.
func unexpectedAnswer(m wire.Message) error {
	if refusal, ok := m.(wire.Error); ok {
		return &BrokerError{Message: refusal.Message}
	}
	return fmt.Errorf("answered with %q", m.Type())
}

// abandon cancels both directions of a stream. Data still in flight is lost.
func abandon(s *quic.Stream) {
	s.CancelRead(quic.StreamErrorCode(transport.CodeDone))
	s.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
}

// interrupt makes blocked reads or writes fail when ctx is done, by setting their deadline to the
// current time. The caller must call stop afterwards, which stops watching ctx and clears any deadline
// that was set.
func interrupt(ctx context.Context, setDeadline func(time.Time) error) (stop func()) {
	deadlineSet := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		_ = setDeadline(time.Now()) // cannot fail on a QUIC stream
		close(deadlineSet)
	})
	return func() {
		if !unwatch() { // the callback has already started: wait for it, then undo its deadline
			<-deadlineSet
			_ = setDeadline(time.Time{})
		}
	}
}

// tokenExpired returns the expiry time of a JWT if that time is before now. It returns the zero time if
// the token has not expired or cannot be parsed. It does not verify the signature, because the result
// is only used to explain a failed authentication in an error message.
func tokenExpired(token string, now time.Time) time.Time {
	// A JWT has the form header.payload.signature.
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	var claims struct {
		Exp float64 `json:"exp"` // Unix time in seconds
	}
	data, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(data, &claims) != nil || claims.Exp == 0 {
		return time.Time{}
	}
	if exp := time.Unix(int64(claims.Exp), 0); exp.Before(now) {
		return exp
	}
	return time.Time{}
}
