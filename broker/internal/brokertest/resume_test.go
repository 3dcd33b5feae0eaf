package brokertest

import (
	"fmt"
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

// Another client of the tenant names the series of a publisher and of a subscription, whose owner then replaces its connection.
func TestATokenTakesOverOnlyWhatItHasTheRightTo(t *testing.T) {
	other, unknown := Demo, Demo
	other.Stream, unknown.Stream = "other", "unknown"
	const series, later = "name", 100
	type owner struct {
		receipt    wire.PublishReceipt
		subscribed wire.Subscribed
	}
	handover := func(o owner, scope broker.Scope, generation uint64) wire.Subscribe {
		return wire.Subscribe{Scope: scope, Notices: true, Series: wire.Series{Name: series + "s", Generation: generation},
			Life: o.subscribed.Life, Handover: &wire.EventReceipt{SubscriptionID: o.subscribed.SubscriptionID}}
	}
	type opener func(series wire.Series, refusals *uint64) *Stream
	acts := map[string]func(opener, owner){
		"subscribes elsewhere": func(open opener, o owner) { open(wire.Series{}, nil).Message(handover(o, other, later)) },
		"unsubscribes":         func(open opener, _ owner) { open(wire.Series{}, nil).Message(wire.Unsubscribe{Series: series + "s"}) },
		"publishes as the subscription": func(open opener, _ owner) {
			open(wire.Series{Name: series + "s", Generation: later}, nil)
		},
		"subscribes as the publisher": func(open opener, _ owner) {
			open(wire.Series{}, nil).Message(wire.Subscribe{Scope: other, Series: wire.Series{Name: series + "p", Generation: later}})
		},
		"publishes anew": func(open opener, _ owner) { open(wire.Series{Name: series + "p", Generation: later}, nil) },
		"asks for the outcomes": func(open opener, _ owner) {
			open(wire.Series{Name: series + "p", Generation: later}, new(uint64)).Want(wire.Error{Message: wire.MessageForgotten})
		},
	}
	rightsTo := func(scopes ...broker.Scope) (perms []string) {
		for _, scope := range scopes {
			perms = append(perms, broker.ActionPublish.Permission(scope.String()), broker.ActionSubscribe.Permission(scope.String()))
		}
		return perms
	}
	for name, act := range acts {
		for _, publishedTo := range []broker.Scope{Demo, unknown} {
			for _, afterTheLoss := range []bool{false, true} {
				t.Run(fmt.Sprint(name, " ", publishedTo.Stream, " ", afterTheLoss), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						n := Start(t, broker.Config{Streams: []broker.Scope{other}}, Options{})
						defer n.Close()
						as := func(c *transport.Conn, perms ...string) opener {
							return func(series wire.Series, refusals *uint64) *Stream {
								s := n.Open(c)
								s.Message(wire.Auth{TenantID: Tenant, Token: n.TokenFor(Tenant, perms...), ClientFlags: new(wire.KnownFlags),
									Notices: true, Resumes: true, Series: series, Refusals: refusals})
								s.Next()
								return s
							}
						}
						old := n.Dial()
						publisher, control := as(old, AllPerms...)(wire.Series{Name: series + "p"}, nil), as(old, AllPerms...)(wire.Series{}, nil)
						publisher.Publish(publishedTo, "a")
						control.Message(wire.Subscribe{Scope: Demo, Notices: true, Series: wire.Series{Name: series + "s"}})
						o := owner{publisher.Next().(wire.PublishReceipt), control.Next().(wire.Subscribed)}
						if afterTheLoss {
							old.Close(transport.CodeReplaced, "")
						}
						act(as(n.Dial(), rightsTo(other)...), o)
						time.Sleep(time.Second)
						old.Close(transport.CodeReplaced, "")

						open := as(n.Dial(), rightsTo(Demo, publishedTo)...) // less than before, but enough
						publisher, control = open(wire.Series{Name: series + "p", Generation: 1}, new(uint64)), open(wire.Series{}, nil)
						control.Message(handover(o, Demo, 1))
						o.receipt.Resumed = true
						subscribed, _ := control.Next().(wire.Subscribed)
						if diff := cmp.Diff([]any{o.receipt, true}, []any{publisher.Next(), subscribed.Resumed}); diff != "" {
							t.Errorf("the owner's publishes and subscription (-want +got):\n%s", diff)
						}
					})
				})
			}
		}
	}
}

// The broker has room for one connection, and that of client "a" has ended with a subscription that waits.
func TestAWaitingSubscriptionKeepsItsPlaceForItsClient(t *testing.T) {
	for name, config := range map[string]broker.Config{"max_conns": {MaxConns: 1}, "max_conns_per_addr": {MaxConnsPerAddr: 1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := Start(t, config, Options{OneAddress: true})
				defer n.Close()
				var admitted []bool
				join := func(client string) *transport.Conn {
					c := n.Dial()
					s := n.Open(c)
					s.Message(wire.Auth{TenantID: Tenant, Token: n.Token(), ClientFlags: new(wire.KnownFlags), Notices: true, Resumes: true, Client: client})
					_, _, err := s.Frame()
					if admitted = append(admitted, err == nil); err == nil {
						s.Message(wire.Subscribe{Scope: Demo, Notices: true, Series: wire.Series{Name: fmt.Sprint(len(admitted))}})
						s.Next()
					}
					return c
				}
				join("a").Close(transport.CodeReplaced, "")
				join("b")
				second := join("a")
				join("a") // the place is in use
				second.Close(transport.CodeReplaced, "")
				join("a") // it has handed nothing over, and must not pile up subscriptions
				if diff := cmp.Diff([]bool{true, false, true, false, false}, admitted); diff != "" {
					t.Errorf("admitted (-want +got):\n%s", diff)
				}
			})
		})
	}
}
