package mqtt

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// In a case with a backlog, each subscriber is a device with a persistent session (section 4.1). It goes offline for the pause.

// sessionRequest is what a CONNECT says about the session. The zero value asks for one that ends with the connection.
type sessionRequest struct {
	clientID string // "" for a new one
	expiry   uint32 // in seconds; MQTT 3.1.1 keeps a session for ever unless this is 0
	resume   bool
	// unreleased is the part of the session that the client keeps. See conn.
	unreleased map[uint16]bool
}

// sessionID returns the client identifier of a subscriber. Every process of the trial can derive it.
func sessionID(t *driver.Trial, s *driver.Server, stream, i int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d", s.TrialID, stream, i))
	return clientID(t, base32.StdEncoding.EncodeToString(sum[:]))
}

// sessionExpiry outlasts the pause. It matters only if the bench is killed before it can remove the sessions.
func sessionExpiry(c *driver.Case) time.Duration { return time.Hour + 2*c.Backlog.FillTime(c) }

const kindSession driver.ObjectKind = "session"

// Prepare implements driver.Preparer. It creates nothing, but removes the sessions of the subscribers, even if their process has died.
// It refuses a run before its first marker, if that could do harm.
func (m system) Prepare(ctx context.Context, t *driver.Trial, s *driver.Server) ([]string, func(context.Context) error, error) {
	if err := admitMarkers(ctx, t, s); err != nil {
		return nil, nil, err
	}
	leavesSessions := workload.Has(&t.Case, workload.PausedSubscribers)
	topics, err := ownTopics(ctx, t, s, t.InUse || t.UsersServer && leavesSessions)
	if err != nil || !leavesSessions {
		return topics, nil, err
	}
	return topics, func(ctx context.Context) error { return m.Remove(ctx, t, s) }, nil
}

// ownTopics returns topics of the trial's own, if they are wanted, and the user has named none and may use them. Then no subscriber
// of the default topic gets the load, and no session that an earlier run has left, which would spoil the count of drops.
func ownTopics(ctx context.Context, t *driver.Trial, s *driver.Server, wanted bool) ([]string, error) {
	if !wanted || s.StreamsNamed {
		return s.Streams, nil
	}
	own := clients.OwnNames(s)
	in, err := dialInspection(ctx, t, s)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if in.version == version311 && versionOf(t) != version311 && !s.AcceptsDoubts() { // the survey will refuse that server
		return s.Streams, nil
	}
	in.Spread, in.unqueued = spreadOf(t), true
	if in.limits.check(t, own) != nil || in.checkTopic(ctx, own[0], qos(t), driver.Timeout{After: in.patience}) != nil {
		return s.Streams, nil
	}
	return own, nil
}

// listSessions notes the sessions that the subscribers will begin.
func listSessions(t *driver.Trial, s *driver.Server) {
	perStream := t.Case.SubscribersPerStream()
	for i := range t.Case.Subscribers() {
		s.Own().Add(driver.Object{Kind: kindSession, Name: sessionID(t, s, i/perStream, i%perStream)})
	}
}

// Remove implements driver.Remover.
func (system) Remove(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	const atOnce = 16 // each may wait for hangUpTime
	return clients.RemoveEach(ctx, s, kindSession, atOnce, func(o driver.Object) error { return removeSession(ctx, t, s, o.Name) })
}

// removeSession replaces a session with one that ends at once (section 3.1.2.4 in both versions).
func removeSession(ctx context.Context, t *driver.Trial, s *driver.Server, id string) error {
	c, err := dial(ctx, t, s, connHooks{session: sessionRequest{clientID: id}})
	if err != nil {
		return fmt.Errorf("remove the session of the client %s: %w", id, err)
	}
	c.hangUp(ctx)
	return nil
}

// hangUpTime limits the wait for a server to close a connection, which it need not do (section 3.14.4).
const hangUpTime = time.Second

// hangUp is Close, but lets the server close first. That shows that it has read all acks, and has let go of the client identifier.
func (c *conn) hangUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, hangUpTime)
	defer cancel()
	c.Lock()
	c.Add(disconnectPacket)
	c.Send()
	_ = c.Await(ctx, func() bool { return false }) // until either has ended
	c.Unlock()
	c.Conn.Close()
}

// device is a subscription with a persistent session.
type device struct {
	socket.Subscription
	all    *subscribers
	hooks  connHooks
	online *visit // the latest connection
}

// visit is one connection of a device. Once it is leaving, it neither delivers nor acknowledges, so the server must send
// the rest again on the next one, and the device gets nothing twice.
type visit struct {
	*conn
	handling, leaving bool // guarded by the lock of conn
}

func (v *visit) Handle(data []byte) (int, error) {
	v.Lock()
	leaving := v.leaving
	v.handling = !leaving
	v.Unlock()
	if leaving {
		return len(data), nil
	}
	n, err := v.conn.Handle(data)
	v.Lock()
	v.handling = false
	v.Unlock()
	return n, err
}

func (v *visit) Ended(err error) {
	if !v.leaving {
		v.conn.Ended(err)
	}
}

// leave disconnects after the ack of the message that is being delivered.
func (v *visit) leave(ctx context.Context) error {
	v.Lock()
	v.leaving = true
	err := v.Await(ctx, func() bool { return !v.handling })
	v.Unlock()
	v.hangUp(ctx)
	return err
}

// subscribeDevice subscribes in a new session. hooks put the messages into inbox.
func (subs *subscribers) subscribeDevice(ctx context.Context, stream, i int, inbox *driver.Inbox, hooks connHooks) (driver.Subscription, error) {
	t, id := subs.trial, sessionID(subs.trial, subs.server, stream, i)
	d := &device{Subscription: socket.Subscription{Inbox: inbox}, all: subs, hooks: hooks}
	d.hooks.session = sessionRequest{clientID: id, expiry: uint32(sessionExpiry(&t.Case).Seconds()), unreleased: map[uint16]bool{}}
	if versionOf(t) != version5 { // 3.1.1 cannot both start afresh and persist, and the check of the server has used this identifier
		if err := removeSession(ctx, t, subs.server, id); err != nil {
			return nil, err
		}
	}
	if err := d.connect(ctx); err != nil {
		return nil, err
	}
	subs.Keep(d)
	if kept, limited := d.keptFor(); limited && kept <= t.Case.Backlog.FillTime(&t.Case) {
		return nil, cli.Usagef("raise the server's limit for the Session Expiry Interval",
			"the server keeps a session for %v, which is too short for --backlog %s", kept, t.Case.Backlog)
	}
	return d, d.online.subscribeTo(ctx, subs.filter(stream, i), qos(t), skipRetained)
}

// keptFor returns the Session Expiry Interval that the server has set in place of the client's, if it has.
func (d *device) keptFor() (_ time.Duration, limited bool) {
	seconds := d.online.limits.sessionExpiry
	return time.Duration(optional.OrZero(seconds)) * time.Second, seconds != nil
}

func (d *device) connect(ctx context.Context) error {
	ctx, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	v, hooks := &visit{}, d.hooks
	hooks.protocol = func(c *conn) socket.Protocol {
		v.conn = c
		return v
	}
	if _, err := dial(ctx, d.all.trial, d.all.server, hooks); err != nil {
		return err
	}
	d.online = v
	return nil
}

// Pause implements driver.PausingSubscription. The device does not subscribe again, because that is part of its session.
func (d *device) Pause(ctx context.Context, resume <-chan struct{}) error {
	left := time.Now()
	kept, limited := d.keptFor()
	if err := d.online.leave(ctx); err != nil {
		return err
	}
	select {
	case <-resume:
	case <-ctx.Done():
	}
	if err := d.all.returning.Acquire(ctx, 1); err != nil {
		return err
	}
	defer d.all.returning.Release(1)
	d.hooks.session.resume = true
	err := d.connect(ctx)
	switch away := time.Since(left).Round(time.Millisecond); {
	case err != nil:
		return fmt.Errorf("connect again: %w", err)
	case d.online.sessionPresent:
		return nil
	case limited && away >= kept:
		return finding.CodeSessionExpired.Errorf("the server keeps a session for %v, and the client was offline for %v", kept, away)
	default:
		return fmt.Errorf("%w after %v offline", driver.ErrSessionForgotten, away)
	}
}

// Close leaves the session to the remove of Prepare.
func (d *device) Close() {
	d.all.closing.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), hangUpTime)
		defer cancel()
		_ = d.online.leave(ctx) // the connection ends either way
	})
}
