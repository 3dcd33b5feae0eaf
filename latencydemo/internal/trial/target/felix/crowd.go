package felix

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"felix/client"
	"felix/internal/felix/wire"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// felixCrowd implements driver.Crowd. A broker has only the streams that are registered, so all idle clients share one, and all
// visitors another. What is new about a visitor is its connection and its subscription.
type felixCrowd struct {
	config      client.Config
	idle, churn wire.Scope
	sender      *client.Client // nil without churn
	pool        *client.Publisher
}

func (t Target) Crowd(ctx context.Context, a *role.Access) (driver.Crowd, error) {
	config, err := clientConfig(t.Plan, a, runplan.ProcessCrowd, nil, nil)
	if err != nil {
		return nil, err
	}
	if t.Case.ConnectRate == 0 { // connecting is not what the case measures, so take the cheapest key exchange that a broker has
		config.TLS.CurvePreferences = []tls.CurveID{tls.CurveP256}
	}
	config.Tenant, config.Token = a.Tenant, a.Token
	config.PublishConnPool, config.PublishStreamsPerConn, config.EventConnPool = 1, 1, 1
	config.SubQueuePolicy = client.PolicyBlock // which needs no queue
	c := &felixCrowd{config: config}
	if c.idle, c.churn = runplan.CrowdScopes(a.Scopes[0]); t.Case.Churn == 0 {
		return c, nil
	}
	if c.sender, err = client.Dial(ctx, config); err != nil {
		return nil, err
	}
	if c.pool, err = c.sender.NewPublisher(ctx); err != nil {
		return nil, errors.Join(err, c.sender.Close(ctx))
	}
	return c, nil
}

func (c *felixCrowd) Idle(ctx context.Context, _ int) (driver.Guest, error) {
	return c.join(ctx, c.idle)
}

func (c *felixCrowd) Visit(ctx context.Context, n int) (driver.Visitor, error) {
	guest, err := c.join(ctx, c.churn)
	if err != nil {
		return nil, err
	}
	return &felixVisitor{Guest: guest, crowd: c, n: n}, nil
}

func (c *felixCrowd) join(ctx context.Context, scope wire.Scope) (driver.Guest, error) {
	conn, err := client.Dial(ctx, c.config)
	if err != nil {
		return nil, err
	}
	s, err := conn.Subscribe(ctx, scope, client.SubscribeOptions{})
	if err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return felixGuest{felixSubscription{Subscription: s}, conn}, nil
}

func (c *felixCrowd) Close(ctx context.Context) error {
	if c.sender == nil {
		return nil
	}
	return c.sender.Close(ctx)
}

type felixGuest struct {
	felixSubscription
	conn *client.Client
}

func (g felixGuest) Leave(ctx context.Context) error { return g.conn.Close(ctx) }

type felixVisitor struct {
	driver.Guest
	crowd *felixCrowd
	n     int
}

// Run leaves out the messages for other visitors that are there at the same time.
func (v *felixVisitor) Run(ctx context.Context, deliver func([][]byte)) error {
	forAnother := func(payload []byte) bool {
		m, ok := role.ParseCrowdMessage(payload)
		return ok && m.Visitor != v.n
	}
	return v.Guest.Run(ctx, func(payloads [][]byte) { deliver(slices.DeleteFunc(payloads, forAnother)) })
}

func (v *felixVisitor) Send(ctx context.Context, payload []byte) error {
	fill := func(payloads [][]byte) { copy(payloads[0], payload) }
	ack, err := v.crowd.pool.PublishFunc(ctx, v.crowd.churn, []int{len(payload)}, fill, wire.AckPerMessage)
	if err != nil {
		return err
	}
	return ack.Wait(ctx)
}
