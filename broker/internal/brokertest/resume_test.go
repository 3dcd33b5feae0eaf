package brokertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Whoever has learnt the name of a series gets its state only with a token of the same tenant, and only for so long.
func TestWhoMayResume(t *testing.T) {
	type outcome struct{ Publishes, Subscription bool }
	for name, tt := range map[string]struct {
		scope broker.Scope
		after time.Duration
		want  outcome
	}{
		"the same tenant":        {Demo, 29 * time.Second, outcome{true, true}},
		"after the idle timeout": {Demo, 31 * time.Second, outcome{}},
		"another tenant":         {greedyScope(0), time.Second, outcome{}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := Start(t, broker.Config{Streams: greedyScopes(1)}, Options{})
				defer n.Close()
				open := func(c *transport.Conn, tenant string, series wire.Series, refusals *uint64) *Stream {
					s := n.Open(c)
					s.Message(wire.Auth{TenantID: tenant, Token: n.TokenFor(tenant, AllPerms...), ClientFlags: new(wire.KnownFlags),
						Notices: true, Resumes: true, Series: series, Refusals: refusals})
					s.Next()
					return s
				}
				old := n.Dial()
				publisher, control := open(old, Tenant, wire.Series{Name: "p"}, nil), open(old, Tenant, wire.Series{}, nil)
				publisher.Publish(Demo, "a")
				receipt := publisher.Next().(wire.PublishReceipt)
				control.Message(wire.Subscribe{Scope: Demo, Notices: true, Series: wire.Series{Name: "s"}})
				first := control.Next().(wire.Subscribed)
				old.Close(transport.CodeReplaced, "")
				time.Sleep(tt.after)

				c := n.Dial()
				publisher = open(c, tt.scope.Tenant, wire.Series{Name: "p", Generation: 1}, new(uint64))
				control = open(c, tt.scope.Tenant, wire.Series{}, nil)
				control.Message(wire.Subscribe{Scope: tt.scope, Notices: true, Series: wire.Series{Name: "s", Generation: 1},
					Life: first.Life, Handover: &wire.EventReceipt{SubscriptionID: first.SubscriptionID}})
				receipt.Resumed = true
				got := outcome{publisher.Next() == any(receipt), control.Next().(wire.Subscribed).Resumed}
				if diff := cmp.Diff(tt.want, got); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			})
		})
	}
}
