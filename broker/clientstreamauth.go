package broker

import (
	"errors"
	"os"
	"time"

	"felix/internal/transport"
	"felix/internal/wire"
)

const (
	// authTimeout limits the time from the start of a stream until its auth frame has been read completely.
	authTimeout = 5 * time.Second
	// authFrameBytes limits a frame before authentication. It leaves room for a token with many
	// permissions, but stops unauthenticated clients from making the broker hold megabytes.
	authFrameBytes = 32 << 10
)

// authenticate reads the first frame, which must be an auth message, and answers it.
func (s *clientStream) authenticate() error {
	auth, err := s.readAuth()
	if err != nil {
		return err
	}
	grant, err := s.conn.verifyToken(auth)
	if err != nil {
		s.handleAuthFailure(auth.TenantID, err)
		return &refusal{code: transport.CodeAuth, message: "auth failed"}
	}
	if why := s.conn.broker.connLimits.admit(s.conn, grant.Tenant()); why != "" {
		s.conn.closeOverLimit(transport.CodeLimit, why)
		return errGone
	}
	s.grant = grant
	if auth.ClientFlags == nil {
		s.replies.add(wire.OK{})
		return nil
	}
	s.replies.add(wire.AuthOK{ServerFlags: wire.KnownFlags})
	s.offsets = auth.ClientFlags.Has(wire.FlagEventOffsets)
	return nil
}

// readAuth reads the auth message. Any other frame, or a timeout, counts as a failed authentication.
func (s *clientStream) readAuth() (wire.Auth, error) {
	m, err := s.readFirstMessage()
	timedOut := errors.Is(err, os.ErrDeadlineExceeded) && !s.conn.isDraining() // shutdown also expires the deadline
	if timedOut {
		return wire.Auth{}, s.refuseMissingAuth(errors.New("no auth frame in time"))
	}
	if err != nil && !errors.Is(err, wire.ErrUnknownType) { // unknown types are refused below
		return wire.Auth{}, err
	}
	auth, isAuth := m.(wire.Auth)
	if !isAuth {
		return wire.Auth{}, s.refuseMissingAuth(errors.New("first frame is no auth"))
	}
	return auth, nil
}

// readFirstMessage reads the message in the first frame. The message is nil if the frame is binary.
func (s *clientStream) readFirstMessage() (wire.Message, error) {
	h, err := s.in.Header()
	if err != nil {
		return nil, headerError(err)
	}
	if h.Flags != jsonFrameFlags {
		return nil, nil
	}
	return s.readMessage(h)
}

// refuseMissingAuth counts a failed authentication, and returns the refusal that ends the stream.
func (s *clientStream) refuseMissingAuth(problem error) error {
	s.handleAuthFailure("", problem)
	return &refusal{code: transport.CodeAuth, message: "auth required"}
}

// allowed returns nil if the client may perform the action on the scope, and a refusal otherwise.
func (s *clientStream) allowed(action Action, scope wire.Scope) *refusal {
	switch {
	case scope.Tenant != s.grant.Tenant():
		return &refusal{code: transport.CodeAuth, message: wire.MessageTenantMismatch}
	case !s.grant.Allows(action, scope):
		return &refusal{code: transport.CodeAuth, message: wire.MessageForbidden}
	}
	return nil
}
