package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Errors returned by Dial, NewPublisher and Subscribe. Test for them with errors.Is: the returned error
// also wraps the underlying cause.
var (
	// ErrUnreachable means that the address did not answer in time.
	ErrUnreachable = errors.New("broker unreachable")
	// ErrCertificate means that the broker's certificate is not trusted or belongs to another name.
	ErrCertificate = errors.New("broker's certificate not trusted")
	// ErrHandshake means that the peer answered but refused the QUIC or TLS handshake.
	ErrHandshake = errors.New("handshake refused by the peer")
	// ErrAuth means that the broker rejected the tenant and token. The error is an *AuthError, unless it matches ErrTokenExpired.
	ErrAuth = errors.New("authentication failed")
	// ErrTokenExpired means that the broker has ended a subscription or a publish worker, because its token has expired. Such an
	// error also matches ErrAuth.
	ErrTokenExpired = errors.New(wire.MessageExpired)
	// ErrLimit means that the broker has reached a limit on its clients, either in total or per
	// address. The error is a *LimitError.
	ErrLimit = errors.New("refused by a limit of the broker")
	// ErrConnectionLost means that an established connection ended without a call of Close.
	ErrConnectionLost = errors.New("connection lost")
	// ErrShuttingDown means that the broker has begun to stop, and takes no more requests.
	ErrShuttingDown = errors.New(brokerStops)
)

// Reasons for a *PublishError or *BrokerError. Test for them with errors.Is.
var (
	// ErrOverloaded means that the broker had no room for a publish. It is safe to send the batch again later.
	ErrOverloaded = errors.New("broker overloaded")
	// ErrUnknownStream means that the broker has no stream with the Scope of a publish or a Subscribe.
	ErrUnknownStream = errors.New("unknown stream")
)

// ErrUncommitted is matched by the error of an Ack if a broker with ack_on_commit has accepted the batch, but
// could not offer it to all subscribers in time. It still does so afterwards, so do not send the batch again.
var ErrUncommitted = errors.New("publish not yet committed")

// hasReason reports whether target is the reason that the broker's message gives for a refusal.
func hasReason(message string, target error) bool {
	return errors.Is(target, ErrOverloaded) && strings.HasPrefix(message, wire.PrefixOverloaded) ||
		errors.Is(target, ErrUnknownStream) && strings.HasPrefix(message, wire.PrefixUnknownStream) ||
		errors.Is(target, ErrTooLong) && strings.HasPrefix(message, wire.PrefixTooLarge) ||
		fitsExpiry(target) && message == wire.MessageExpired
}

func fitsExpiry(target error) bool {
	return errors.Is(target, ErrTokenExpired) || errors.Is(target, ErrAuth)
}

// ErrMisaddressed ends a subscription to which the broker has sent a batch with the id of another.
var ErrMisaddressed = errors.New("misaddressed")

// AuthError reports that the broker did not accept the tenant and token. It matches ErrAuth.
type AuthError struct {
	Tenant  string
	Message string // as the broker sent it
	// Expired is the token's expiry time if that time has passed on the local clock, and zero
	// otherwise. The broker does not say why it rejected a token, so expiry is only the likely reason.
	Expired time.Time
}

func (e *AuthError) Error() string {
	text := fmt.Sprintf("tenant %s: %v: %s", e.Tenant, ErrAuth, e.Message)
	if !e.Expired.IsZero() {
		text += ": the token expired at " + e.Expired.UTC().Format(time.RFC3339)
	}
	return text
}

// Is makes errors.Is(err, ErrAuth) true.
func (e *AuthError) Is(target error) bool { return target == ErrAuth }

// LimitError reports that the broker refused a connection because of a limit. It matches ErrLimit.
type LimitError struct {
	Message string // as the broker sent it; names the limit
}

func (e *LimitError) Error() string { return fmt.Sprintf("%v: %s", ErrLimit, e.Message) }

// Is makes errors.Is(err, ErrLimit) true.
func (e *LimitError) Is(target error) bool { return target == ErrLimit }

// BrokerError reports that the broker answered a request with an error message.
type BrokerError struct{ Message string }

func (e *BrokerError) Error() string { return e.Message }

// Is matches ErrOverloaded, ErrUnknownStream, ErrTooLong or ErrTokenExpired, if that is the broker's reason.
func (e *BrokerError) Is(target error) bool { return hasReason(e.Message, target) }

// CursorError reports that the broker cannot start a subscription at the requested offset.
type CursorError struct {
	Reason    string // "too_old" or "in_future"
	Requested uint64 // the offset in the request
	Available uint64 // the nearest offset that the broker can serve
}

func (e *CursorError) Error() string {
	return fmt.Sprintf("start offset %d is %s: available is %d", e.Requested, e.Reason, e.Available)
}

// PublishError reports that the broker refused one publish. If the publish was sent as JSON and
// the reason is a wrong tenant or a missing permission, the worker that sent it also ends, with
// CauseBroker.
type PublishError struct{ Message string }

func (e *PublishError) Error() string { return "publish refused: " + e.Message }

// Is matches ErrOverloaded, ErrUnknownStream or ErrTooLong, if that is the broker's reason.
func (e *PublishError) Is(target error) bool { return hasReason(e.Message, target) }

// FailCause is the reason why a publish worker ended. A worker sends a Publisher's batches over one
// QUIC stream. The causes are the keys of PublisherStats.Failed.
type FailCause string

const (
	// CauseTimeout means that an ack did not arrive within Config.AckTimeout.
	CauseTimeout FailCause = "ack_timeout"
	// CauseDecode means that the broker sent something that is not an ack.
	CauseDecode FailCause = "ack_decode"
	// CauseOrder means that an ack did not belong to the oldest outstanding request.
	CauseOrder FailCause = "ack_order"
	// CauseBroker means that the broker sent an error message, reset the stream or ended it too early.
	CauseBroker FailCause = "broker_ended"
	// CauseConnection means that the connection was lost.
	CauseConnection FailCause = "connection_lost"
	// CauseClosed means that the context passed to Close was done before the worker had finished.
	CauseClosed FailCause = "closed"
)

// WorkerError reports why a publish worker ended. All of the worker's queued and unacknowledged batches
// fail with this error, as does every later Publish to that worker. With Config.Reconnect, only batches
// that were written can fail, unless the worker gives up.
type WorkerError struct {
	Worker int // index in the Publisher's pool
	Cause  FailCause
	Err    error
}

func (e *WorkerError) Error() string {
	return fmt.Sprintf("publish worker %d ended (%s): %v", e.Worker, e.Cause, e.Err)
}

func (e *WorkerError) Unwrap() error { return e.Err }

// UnconfirmedError is returned by Publisher.Close. It counts the batches whose outcome is unknown:
// Publish accepted them, but the broker neither acked nor refused them. A batch sent without acks is
// counted unless the broker is known to have read it.
type UnconfirmedError struct {
	Batches  uint64
	Messages uint64 // the messages in those batches
	Cause    error  // the first known reason; never nil
}

func (e *UnconfirmedError) Error() string {
	return fmt.Sprintf("%d batches (%d messages) not confirmed: %v", e.Batches, e.Messages, e.Cause)
}

func (e *UnconfirmedError) Unwrap() error { return e.Cause }

// ResetError reports that the broker reset a subscription's event stream, which ends the subscription.
type ResetError struct {
	SubscriptionID uint64
	Scope          Scope
	Code           uint64 // application error code, such as endpoint.CodeDone
}

func (e *ResetError) Error() string {
	return fmt.Sprintf("subscription %d of %s: ended by the broker (%s)",
		e.SubscriptionID, e.Scope, codeName(e.Code))
}

// Is matches ErrTokenExpired, if that is the broker's reason.
func (e *ResetError) Is(target error) bool {
	return e.Code == uint64(transport.CodeExpired) && fitsExpiry(target)
}

// codeName describes an application error code for use in error messages.
func codeName(code uint64) string {
	switch code {
	case uint64(transport.CodeDone):
		return "done"
	case uint64(transport.CodeProtocol):
		return "protocol error"
	case uint64(transport.CodeAuth):
		return "not authorized"
	case uint64(transport.CodeLimit):
		return "limit exceeded"
	case uint64(transport.CodeShutdown):
		return "shutting down"
	case uint64(transport.CodeSilent):
		return "no answer"
	case uint64(transport.CodeReplaced):
		return "replaced"
	case uint64(transport.CodeExpired):
		return wire.MessageExpired
	}
	return fmt.Sprintf("code %d", code)
}

// lostError makes a quic-go error match ErrConnectionLost. It deliberately has no Unwrap method, in
// order to hide any net.ErrClosed in the cause: this package reserves net.ErrClosed for the case that
// the application itself called Close.
type lostError struct{ cause error }

func (e *lostError) Error() string {
	closed, ok := errors.AsType[*quic.ApplicationError](e.cause)
	if ok && closed.ErrorCode == transport.CodeSilent {
		return fmt.Sprintf("%v: %s", ErrConnectionLost, closed.ErrorMessage)
	}
	if isReplaced(e.cause) {
		return fmt.Sprintf("%v: the broker no longer answers on it", ErrConnectionLost)
	}
	if ok && isStop(closed) {
		return fmt.Sprintf("%v: %s", ErrConnectionLost, cmp.Or(closed.ErrorMessage, brokerStops))
	}
	if errors.As(e.cause, new(*quic.StatelessResetError)) {
		return fmt.Sprintf("%v: the broker has restarted, or has given up this connection", ErrConnectionLost)
	}
	return fmt.Sprintf("%v: %v", ErrConnectionLost, e.cause)
}

func (e *lostError) Is(target error) bool {
	if target == net.ErrClosed {
		return false
	}
	return target == ErrConnectionLost || target == ErrShuttingDown && isStop(e.cause) || errors.Is(e.cause, target)
}

func (e *lostError) As(target any) bool { return errors.As(e.cause, target) }

const brokerStops = "the broker is shutting down"

// stopError puts into words that a stopping broker has ended a stream.
type stopError struct{ cause error }

func (e *stopError) Error() string { return brokerStops }
func (e *stopError) Unwrap() error { return e.cause }

func (e *stopError) Is(target error) bool { return target == ErrShuttingDown }

// isStop reports whether err is that of a stream or a connection which a stopping broker has ended.
func isStop(err error) bool {
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return closed.Remote && closed.ErrorCode == transport.CodeShutdown
	}
	stop, ok := errors.AsType[*quic.StreamError](err)
	return ok && stop.ErrorCode == quic.StreamErrorCode(transport.CodeShutdown)
}

// reasonOf words the loss of a stream for the log, alike for all streams that share the cause.
func reasonOf(err error) string {
	if isStop(err) || errors.Is(err, io.EOF) {
		return brokerStops
	}
	if lost, ok := errors.AsType[*lostError](err); ok {
		return lost.Error()
	}
	return err.Error()
}

// markLost makes err match ErrConnectionLost if the whole connection has ended, and ErrShuttingDown if the broker stops.
func markLost(err error) error {
	switch {
	case isConnectionError(err):
		return &lostError{err}
	case isStop(err):
		return &stopError{err}
	}
	return err
}

// isConnectionError reports whether err means that the whole connection has ended.
func isConnectionError(err error) bool {
	return errors.As(err, new(*quic.ApplicationError)) ||
		errors.As(err, new(*quic.TransportError)) ||
		errors.As(err, new(*quic.IdleTimeoutError)) ||
		errors.As(err, new(*quic.StatelessResetError)) ||
		errors.Is(err, net.ErrClosed)
}
