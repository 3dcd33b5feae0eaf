package client

import (
	"context"
	"errors"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Replacing a connection loses nothing, so one rule decides on it: if the answer to a heartbeat is late, the client dials, and the
// new connection takes over unless the old one is answered first. A renewal of the token that fails counts as a late answer.

// A replacement has helped if it lasts for so many deadlines. Otherwise the deadline of the next one is twice as long.
const deadlinesToHelp = 10

// A watch applies the rule to the successive connections of one place in a pool.
type watch struct {
	link *link
	role string
	// takeOver puts the connection of control in the place of old, and closes that with transport.CodeReplaced. It returns false if
	// the place has another connection by now, or is closed.
	takeOver func(old *transport.Conn, control *authStream) bool

	replacedAt time.Time // when the present connection took over from a late one; zero if it did not
	doublings  int       // of the deadline for that connection
}

// watch replaces conn and its successors when they are late, until one has ended. l may be nil.
func (l *link) watch(conn *transport.Conn, role string, takeOver func(*transport.Conn, *authStream) bool) {
	if l == nil {
		return
	}
	w := &watch{link: l, role: role, takeOver: takeOver}
	l.start(func() {
		for !hasEnded(conn) {
			conn, _ = w.replace(w.awaitLate(conn), conn, l.awaitBroker)
		}
	})
}

// watchFirst is watch for the first connection, which is also replaced if it has ended. Meanwhile the others do not dial.
func (l *link) watchFirst() {
	w := &watch{link: l, role: "client", takeOver: func(_ *transport.Conn, control *authStream) bool {
		old := l.first.Swap(newEventConn(l.client, control))
		l.start(func() { old.closeAs(transport.CodeReplaced) })
		return true
	}}
	defer func() { l.first.Load().close() }() // one may have taken over while the Client was closing
	atOnce := func(context.Context) error { return nil }
	for conn := l.first.Load().quicConn; l.ctx.Err() == nil; {
		late := w.awaitLate(conn)
		ended := hasEnded(conn)
		if ended {
			late, w.replacedAt = l.ctx, time.Time{}
		}
		l.setReachable(false)
		next, err := w.replace(late, conn, atOnce)
		if ended && l.client.isFinal(err) { // from now on, each dial meets such an error by itself, or none
			l.hopeless.Store(true)
			l.setReachable(true)
			return
		}
		if conn = next; !hasEnded(conn) {
			l.setReachable(true)
			l.backoff.reset()
		}
	}
}

// awaitLate blocks until conn is late or has ended. The result is done when it is late no more.
func (w *watch) awaitLate(conn *transport.Conn) context.Context {
	for {
		late, deadline := conn.AwaitLate(), conn.Deadline()
		if time.Since(w.replacedAt) > deadlinesToHelp*deadline<<w.doublings {
			w.replacedAt, w.doublings = time.Time{}, 0
		}
		select {
		case <-time.After(deadline<<w.doublings - deadline):
		case <-late.Done():
		}
		if late.Err() == nil || hasEnded(conn) {
			return late
		}
	}
}

// replace dials until ctx is done, and returns the connection that is in use then. err is final if it is not that of ctx.
func (w *watch) replace(ctx context.Context, old *transport.Conn, awaitTurn func(context.Context) error) (*transport.Conn, error) {
	control, err := w.redial(ctx, old, awaitTurn)
	if err != nil {
		return old, err
	}
	wasLate := !hasEnded(old)
	if !w.takeOver(old, control) {
		control.conn.Close(transport.CodeDone, "")
		return old, nil
	}
	if wasLate {
		if !w.replacedAt.IsZero() {
			w.doublings++
		}
		w.replacedAt = time.Now()
		w.link.client.cfg.Logger.Debug("connection replaced", "old", old.ID(), "new", control.conn.ID())
	}
	return control.conn, nil
}

// redial returns a new connection, unless ctx is done first or a dial meets a final error. A dial that has not ended within two
// deadlines of the old connection goes on, but does not hold up the next: QUIC repeats its packets ever more seldom.
func (w *watch) redial(ctx context.Context, old *transport.Conn, awaitTurn func(context.Context) error) (*authStream, error) {
	l := w.link
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		control *authStream
		err     error
	}
	results := make(chan result)
	dial := func() {
		control, err := l.client.dialConn(ctx, w.role, wire.Auth{})
		select {
		case results <- result{control, err}:
		case <-ctx.Done():
			if err == nil {
				control.conn.Close(transport.CodeDone, "")
			}
		}
	}
	var overdue <-chan time.Time
	for pause := l.backoff.pause(); ctx.Err() == nil; {
		select {
		case <-pause:
			if err := awaitTurn(ctx); err != nil {
				return nil, err
			}
			l.start(dial)
			pause, overdue = nil, time.After(2*old.Deadline()) // for its handshake, and for its auth
		case <-overdue:
			pause, overdue = l.backoff.pause(), nil
		case r := <-results:
			if r.err == nil || l.client.isFinal(r.err) {
				return r.control, r.err
			}
			if hasEnded(old) {
				l.logFailure(r.err)
			}
			if pause == nil {
				pause, overdue = l.backoff.pause(), nil
			}
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

func hasEnded(conn *transport.Conn) bool { return conn.Context().Err() != nil }

// isReplaced reports whether err is that of a connection from which a new one has taken over.
func isReplaced(err error) bool {
	closed, ok := errors.AsType[*quic.ApplicationError](err)
	return ok && !closed.Remote && closed.ErrorCode == transport.CodeReplaced
}
