package client

import (
	"context"
	"fmt"

	"felix/internal/wire"
)

// SubscribeOptions are the options of Subscribe.
type SubscribeOptions struct {
	// Start selects the first message to deliver. The zero value selects the next message published.
	Start wire.Start
}

// Subscribe starts a subscription. It returns when the broker has confirmed the subscription and
// its event stream has arrived. From then on every published message is delivered, unless a queue
// policy drops it.
//
// Subscribe blocks for one round trip, or longer if another Subscribe is in progress on the same
// connection. It stops when ctx is done. If the broker refuses, the error is a *BrokerError or
// *CursorError.
func (c *Client) Subscribe(ctx context.Context, scope wire.Scope, o SubscribeOptions) (*Subscription, error) {
	s, err := c.subscribe(ctx, scope, o)
	if err != nil {
		return nil, fmt.Errorf("subscribe %s: %w", scope, err)
	}
	return s, nil
}

func (c *Client) subscribe(ctx context.Context, scope wire.Scope, o SubscribeOptions) (*Subscription, error) {
	conn, err := c.events.nextConn(ctx)
	if err != nil {
		return nil, err
	}
	request := wire.Subscribe{Scope: scope}
	if o.Start != (wire.Start{}) {
		request.Start = &o.Start
	}
	events, err := conn.subscribe(ctx, request)
	if err != nil {
		return nil, c.orClosed(err)
	}
	s := &Subscription{
		client:    c,
		conn:      conn,
		id:        events.id,
		scope:     scope,
		stream:    events.stream,
		in:        events.in,
		localAddr: conn.quicConn.LocalAddr().String(),
		decoder:   eventDecoder{id: events.id, scope: scope},
	}
	s.in.measure(&s.wakeups)
	if c.cfg.SubQueuePolicy != PolicyBlock {
		s.startReadingAhead(c.cfg.SubQueueCapacity, c.cfg.SubQueuePolicy)
	}
	if !c.events.addSubscription(s) { // Client.Close was called in the meantime
		s.Close()
		return nil, errClientClosed
	}
	return s, nil
}
