package model_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
)

// dialWith connects with a fixed token, or else with a function.
func (c *churn) dialWith(config client.Config) *client.Client {
	config.Addr, config.TLS, config.Tenant, config.Logger = brokerAddr.String(), c.clientTLS, orders.Tenant, slog.New(slog.DiscardHandler)
	config.SubQueuePolicy, config.AckTimeout = client.PolicyBlock, time.Hour
	config.Transport = c.transport(func() *net.UDPAddr { return c.router.newAddr("") })
	connected, err := client.Dial(c.t.Context(), config)
	c.must(err)
	c.clients = append(c.clients, connected)
	return connected
}

// A subscriber's pause keeps the broker from reading the publisher for longer than a token lasts. What the publisher is told must be
// what has arrived, whether its token is renewed or expires.
func TestATokenEndsItsStreamsUnlessItIsRenewed(t *testing.T) {
	for seed := range uint64(8) {
		renews, reconnects := seed%2 == 0, seed%4 < 2
		t.Run(fmt.Sprint(seed, " renews ", renews, " reconnects ", reconnects), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 4))
			config := blocking
			config.SubscriberQueueCapacity, config.SubscriberLaneQueueDepth, config.PubQueueDepth = 1, 1, 1
			config.AckOnCommit, config.AckWait = r.IntN(2) == 0, time.Hour
			onBroker(t, config, func(c *churn) {
				life := time.Duration(5+r.IntN(15)) * time.Second
				var tested client.Config
				if reconnects {
					tested.Reconnect = &client.Reconnect{}
				}
				if tested.Token, _ = token(orders.Tenant, life); renews {
					tested.TokenFunc = func(context.Context) (string, error) { return token(orders.Tenant, life) }
				}
				ctx := c.t.Context()
				c.streamWindow = 16 << 10
				witness, connected := c.subscribeAs(""), c.dialWith(tested)
				sub, err := connected.Subscribe(ctx, invoices, client.SubscribeOptions{})
				c.must(err)
				p, err := connected.NewPublisher(ctx)
				c.must(err)
				const count = 200
				for range count {
					c.send(p, orders, pick(r, client.AckNone, client.AckNone, client.AckPerBatch), 1, 2000)
				}
				time.Sleep(3 * life)

				c.send(c.publisherAs("", client.Config{}), invoices, client.AckPerBatch, 1, 10)
				arrived := c.readAll(witness).Got
				events, subErr := sub.Next(ctx)
				for subErr == nil && events.Disconnected != nil {
					events, subErr = sub.Next(ctx)
				}
				closeErr := p.Close(ctx)
				type outcome struct {
					Told, Delivered                  int
					PublisherExpired, SubscriberEnds bool
				}
				got := outcome{arrived, len(events.Payloads), errors.Is(closeErr, client.ErrTokenExpired), errors.Is(subErr, client.ErrAuth)}
				if unread, ok := errors.AsType[*client.UnconfirmedError](closeErr); ok {
					got.Told += int(unread.Messages)
				}
				want := outcome{count, 0, true, true}
				if renews {
					want = outcome{count, 1, false, false}
				}
				if diff := cmp.Diff(want, got); diff != "" || (closeErr == nil) != renews {
					c.t.Errorf("Close = %v, and Next = %v (-want +got):\n%s", closeErr, subErr, diff)
				}
			})
		})
	}
}

// A token that allows less must not keep alive what only the old one has allowed.
func TestARenewalBringsItsOwnPermissions(t *testing.T) {
	onBroker(t, broker.Config{}, func(c *churn) {
		const life = 10 * time.Second
		ctx, narrowFrom := c.t.Context(), time.Now().Add(time.Second)
		connected := c.dialWith(client.Config{TokenFunc: func(context.Context) (string, error) {
			if time.Now().Before(narrowFrom) {
				return token(orders.Tenant, life)
			}
			perms := []string{broker.ActionPublish.Permission(invoices.String()), broker.ActionSubscribe.Permission(invoices.String())}
			return broker.MintToken(signingKey, keyID, orders.Tenant, perms, time.Now(), time.Hour)
		}})
		p, err := connected.NewPublisher(ctx)
		c.must(err)
		subs := map[client.Scope]*client.Subscription{}
		for _, scope := range []client.Scope{orders, invoices} {
			c.must(c.send(p, scope, client.AckPerBatch, 1, 10).Wait(ctx))
			subs[scope], err = connected.Subscribe(ctx, scope, client.SubscribeOptions{})
			c.must(err)
		}
		time.Sleep(2 * life)
		for scope, sub := range subs {
			publishErr := c.send(p, scope, client.AckPerBatch, 1, 10).Wait(ctx)
			_, nextErr := sub.Next(ctx)
			got := []bool{errors.As(publishErr, new(*client.PublishError)), errors.Is(nextErr, client.ErrTokenExpired)}
			if diff := cmp.Diff([]bool{scope == orders, scope == orders}, got); diff != "" {
				c.t.Errorf("%s: the publish has %v, and Next %v (-want +got):\n%s", scope, publishErr, nextErr, diff)
			}
		}
	})
}

// A renewal that the broker refuses must keep nothing alive.
func TestATokenFuncWithoutValidTokensEndsItsStreams(t *testing.T) {
	const life = 10 * time.Second
	for name, later := range map[string]func() (string, error){
		"forged":            func() (string, error) { return "forged", nil },
		"expired":           func() (string, error) { return token(orders.Tenant, -time.Second) },
		"of another tenant": func() (string, error) { return token(otherTenant, time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			onBroker(t, broker.Config{}, func(c *churn) {
				begin := time.Now()
				ctx, cancel := context.WithTimeout(c.t.Context(), life+2*time.Second)
				defer cancel()
				sub, err := c.dialWith(client.Config{TokenFunc: func(context.Context) (string, error) {
					if time.Since(begin) < time.Second {
						return token(orders.Tenant, life)
					}
					return later()
				}}).Subscribe(ctx, orders, client.SubscribeOptions{})
				c.must(err)
				if _, err := sub.Next(ctx); !errors.Is(err, client.ErrTokenExpired) {
					c.t.Errorf("Next = %v, want ErrTokenExpired", err)
				}
			})
		})
	}
}
