package felix

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"felix/client"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// This file adapts the Felix client to the interfaces of package driver, through which a trial
// drives every messaging system. Publishers and subscribers each dial one client per tenant.
// Package driver identifies a stream by its index, and the Felix client by its wire.Scope.

// felixPublishers implements driver.Publishers. The publishers of one tenant share a client.
type felixPublishers struct {
	clients []*client.Client    // one per tenant
	pools   []*client.Publisher // tenant by tenant; see workload.Case.PublisherPools
	scopes  []wire.Scope        // indexed by stream
	perPool int                 // number of publishers
}

// Publishers dials the broker and opens the publisher pools of each tenant.
func (t Target) Publishers(
	ctx context.Context, a *role.Access, monitor *transport.Monitor, trace sut.Tracing,
) (driver.Publishers, error) {
	clients, err := dialAll(ctx, t.Plan, a, "publisher", monitor, publisherTrace(trace.Tracer, trace.Clock))
	if err != nil {
		return nil, err
	}
	perTenant := t.Case.PublisherPools()
	f := felixPublishers{
		clients: clients, pools: make([]*client.Publisher, perTenant*len(clients)), scopes: a.Scopes, perPool: t.Case.Publishers / perTenant,
	}
	const maxDials = 16 // a QUIC listener refuses a connection if 32 others wait to be accepted
	opening, openCtx := errgroup.WithContext(ctx)
	opening.SetLimit(min(perTenant, maxDials))
	for i := range f.pools {
		opening.Go(func() (err error) {
			if err = openCtx.Err(); err == nil {
				f.pools[i], err = clients[i/perTenant].NewPublisher(openCtx)
			}
			return err
		})
	}
	if err := opening.Wait(); err != nil {
		return nil, errors.Join(loginError(err), sut.CloseAll(ctx, clients))
	}
	return f, nil
}

// Publisher returns publisher i. The publishers are numbered tenant by tenant.
func (f felixPublishers) Publisher(i int) driver.Publisher {
	return felixPublisher{pool: f.pools[i/f.perPool], scopes: f.scopes}
}

// Flush flushes the pools in turn, and stops at the first error.
func (f felixPublishers) Flush(ctx context.Context) error {
	for _, pool := range f.pools {
		if err := pool.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close closes all pools and then all clients, even if some of them fail.
func (f felixPublishers) Close(ctx context.Context) error {
	return errors.Join(closeTogether(ctx, f.pools), closeTogether(ctx, f.clients))
}

// closeTogether closes all pools or clients, and returns the first error. Each waits for a few round trips.
func closeTogether[C interface{ Close(context.Context) error }](ctx context.Context, all []C) error {
	const atOnce = 256
	var closing errgroup.Group
	closing.SetLimit(atOnce)
	for _, c := range all {
		closing.Go(func() error { return c.Close(ctx) })
	}
	return closing.Wait()
}

// Counts combines the statistics of all pools.
func (f felixPublishers) Counts() role.PublisherCounts {
	var sum role.PublisherCounts
	for _, pool := range f.pools {
		s := pool.Stats()
		sum.Written += s.Written
		sum.Frames += s.WrittenFrames
		sum.BlockedAdmissionNs += s.BlockedAdmissionNs
		sum.BlockedQueueNs += s.BlockedQueueNs
		sum.BlockedWriteNs += s.BlockedWriteNs
		sum.AdmittedHighWaterBytes = max(sum.AdmittedHighWaterBytes, s.AdmittedHighWaterBytes)
		sum.QueueHighWater = max(sum.QueueHighWater, s.QueueHighWater)
		sum.WriterWakeups.Add(s.WriterWakeups)
		sum.AckWakeups.Add(s.AckWakeups)
		for _, conn := range s.QUICStreamsUsed {
			sum.StreamsUsed = append(sum.StreamsUsed, conn.QUICStreams)
		}
	}
	return sum
}

// felixPublisher implements driver.Publisher.
type felixPublisher struct {
	pool   *client.Publisher
	scopes []wire.Scope
}

// ackModes maps a workload.Acks to the ack mode of the protocol.
var ackModes = [...]wire.AckMode{
	workload.AcksNone:       wire.AckNone,
	workload.AcksPerMessage: wire.AckPerMessage,
	workload.AcksPerBatch:   wire.AckPerBatch,
}

func (f felixPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (driver.Ack, error) {
	ack, err := f.pool.PublishFunc(ctx, f.scopes[stream], sizes, fill, ackModes[acks])
	if err != nil {
		return nil, publishError(err)
	}
	return felixAck{ack}, nil
}

// felixAck implements driver.Ack.
type felixAck struct{ *client.Ack }

func (a felixAck) Wait(ctx context.Context) error { return publishError(a.Ack.Wait(ctx)) }

// publishError converts a publish error of the Felix client to a *driver.PublishError. Other errors are returned unchanged.
func publishError(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, client.ErrUncommitted) {
		return &driver.PublishError{Cause: "ack_wait_timeout", Err: err}
	}
	if refused, ok := errors.AsType[*client.PublishError](err); ok {
		return &driver.PublishError{Cause: refused.Message, Refused: true, Err: err}
	}
	if worker, ok := errors.AsType[*client.WorkerError](err); ok {
		return &driver.PublishError{Cause: string(worker.Cause), Err: err}
	}
	return err
}

// felixSubscribers implements driver.Subscribers.
type felixSubscribers struct {
	clients  []*client.Client // one per tenant
	scopes   []wire.Scope     // indexed by stream
	tenantOf func(stream int) int
	notices  bool // see role.Access.DropNotices
}

// Subscribers dials the broker. It does not subscribe yet.
func (t Target) Subscribers(
	ctx context.Context, a *role.Access, monitor *transport.Monitor, trace sut.Tracing,
) (driver.Subscribers, error) {
	clients, err := dialAll(ctx, t.Plan, a, "subscriber", monitor, subscriberTrace(trace.Tracer, trace.Clock))
	if err != nil {
		return nil, err
	}
	return felixSubscribers{clients: clients, scopes: a.Scopes, tenantOf: t.Case.TenantOfStream, notices: a.DropNotices}, nil
}

// Subscribe subscribes to a stream through the client of the stream's tenant.
func (f felixSubscribers) Subscribe(ctx context.Context, stream, _ int) (driver.Subscription, error) {
	c := f.clients[f.tenantOf(stream)]
	s, err := c.Subscribe(ctx, f.scopes[stream], client.SubscribeOptions{Notices: f.notices})
	if err != nil {
		return nil, loginError(err)
	}
	if f.notices {
		return felixSubscription{s, new(atomic.Uint64)}, nil
	}
	return felixSubscription{Subscription: s}, nil
}

func (f felixSubscribers) Close(ctx context.Context) error { return closeTogether(ctx, f.clients) }

// felixSubscription implements driver.Subscription.
type felixSubscription struct {
	*client.Subscription
	missed *atomic.Uint64 // the drops of broker and client, or nil if the broker's counters tell its own
}

// Run passes each batch of messages to deliver until reading fails. It always returns an error: a
// trial does not expect the broker to end a subscription.
func (f felixSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		events, err := f.Next(ctx)
		if f.missed != nil && events.Missed > 0 {
			f.missed.Add(events.Missed)
		}
		if errors.Is(err, io.EOF) {
			return errors.New("the broker finished the event stream")
		}
		if errors.Is(err, client.ErrMisaddressed) {
			deliver([][]byte{driver.Misaddressed()})
			return driver.Permanent(err)
		}
		if err != nil {
			return err
		}
		for i := 0; events.Misaddressed && i < len(events.Payloads); i++ {
			events.Payloads[i] = driver.Misaddressed()
		}
		if f.missed == nil || len(events.Payloads) > 0 {
			deliver(events.Payloads)
		}
	}
}

// Dropped leaves out a hole in the offsets of which the broker has not told, so that it shows as a loss without a cause.
func (f felixSubscription) Dropped() uint64 {
	told, tells := any(f.Subscription).(interface{ Drops() uint64 }) // the bench is also built with older clients
	if f.missed == nil || !tells {
		return f.Stats().DroppedMsgs
	}
	return min(f.missed.Load(), told.Drops())
}

func (f felixSubscription) Counts() role.SubscriptionCounts {
	s := f.Stats()
	return role.SubscriptionCounts{Dropped: f.Dropped(), OwnDropped: s.DroppedMsgs, QueueHighWater: s.QueueHighWater, Wakeups: s.Wakeups}
}

// dialAll connects one client per tenant to the broker. role is "publisher" or "subscriber".
func dialAll(
	ctx context.Context, p *runplan.Plan, a *role.Access, role string, monitor *transport.Monitor, trace client.Trace,
) ([]*client.Client, error) {
	// All clients use the same transport configuration, so they share one socket if the settings ask for that.
	cfg, err := clientConfig(p, a, role, monitor, trace)
	if err != nil {
		return nil, err
	}
	var clients []*client.Client
	for _, tenant := range tenantsToDial(p, a) {
		cfg.Tenant = tenant
		cfg.Token = cmp.Or(a.Tokens[tenant], a.Token) // the tenant's own token, if it has one
		c, err := dialInTurn(ctx, a.Logins, cfg)
		if err != nil {
			return nil, errors.Join(err, sut.CloseAll(ctx, clients))
		}
		clients = append(clients, c)
	}
	return clients, nil
}

// dialInTurn waits for the outcome of another login of the process, so that a refused token is not tried by several at once.
func dialInTurn(ctx context.Context, logins *driver.Logins, cfg client.Config) (*client.Client, error) {
	end, err := logins.Begin(ctx, cfg.Addr)
	if err != nil {
		return nil, err
	}
	c, err := client.Dial(ctx, cfg)
	err = loginError(err)
	end(err)
	return c, err
}

// loginError makes the broker's refusal of a token a driver.ErrLogin, and leaves its words as they are.
func loginError(err error) error {
	if errors.Is(err, client.ErrAuth) {
		return refusedTokenError{err}
	}
	return err
}

type refusedTokenError struct{ error }

func (e refusedTokenError) Unwrap() []error { return []error{e.error, driver.ErrLogin} }

// tenantsToDial returns the tenants of the benchmark case, or a.Tenant if the case names none.
func tenantsToDial(p *runplan.Plan, a *role.Access) []string {
	if len(p.Case.Tenants) == 0 {
		return []string{a.Tenant}
	}
	return phrase.Each(p.Case.Tenants, func(tenant workload.Tenant) string { return tenant.Name })
}
