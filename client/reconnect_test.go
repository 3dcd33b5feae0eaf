package client

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

func TestBackoffIsSharedAndHasJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := backoff{least: time.Second, most: 5 * time.Second}
		var pauses []time.Duration
		limits := []int{1, 2, 4, 5, 5, 5}
		for range limits {
			begin := time.Now()
			one, other := b.pause(), b.pause()
			<-one
			<-other
			pauses = append(pauses, time.Since(begin))
		}
		for i, seconds := range limits {
			if limit := time.Duration(seconds) * time.Second; pauses[i] < limit/2 || pauses[i] > limit {
				t.Errorf("pause %d is %v, want %v to %v", i, pauses[i], limit/2, limit)
			}
		}
		if len(slices.Compact(pauses[3:])) == 1 {
			t.Error("the pauses have no jitter")
		}
	})
}

// The broker drops the connection when it has read the batch "doubtful", and then wants another token.
func TestPublisherReconnects(t *testing.T) {
	for name, tt := range map[string]struct {
		mode        AckMode
		renew       bool
		arrived     []string
		laterErr    error
		unconfirmed uint64
	}{
		"with acks":     {AckPerBatch, true, []string{"doubtful", "later"}, nil, 1},
		"without acks":  {AckNone, true, []string{"doubtful", "later"}, nil, 1},
		"a fixed token": {AckPerBatch, false, []string{"doubtful"}, ErrAuth, 2},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 10*time.Millisecond, func(t *testing.T, n *network) {
				var valid atomic.Pointer[string]
				valid.Store(new("secret"))
				read := make(chan string, 10)
				defer n.fake(t, &fakeBroker{
					auth: func(a wire.Auth) wire.Message {
						if a.Token != *valid.Load() {
							return wire.Error{Message: "auth failed"}
						}
						return wire.AuthOK{ServerFlags: wire.KnownFlags}
					},
					stream: func(f *fakeStream) {
						for b, _, err := f.publish(); err == nil; b, _, err = f.publish() {
							read <- string(b.Payloads[0])
							if string(b.Payloads[0]) == "doubtful" {
								valid.Store(new("renewed"))
								f.conn.Close(transport.CodeShutdown, "")
							}
							f.ack(b.RequestID, "")
						}
					},
				}, transport.Config{})()
				var losses atomic.Int32
				cfg := n.config()
				cfg.Reconnect = &Reconnect{OnLoss: func(error) { losses.Add(1) }}
				if tt.renew {
					cfg.Token, cfg.TokenFunc = "", func(context.Context) (string, error) { return *valid.Load(), nil }
				}
				ctx := within(t, time.Minute)
				c := n.dial(t, cfg)
				defer c.Close(ctx)
				p := must(c.NewPublisher(ctx))

				doubtful := must(p.Publish(ctx, demo, payloads("doubtful"), tt.mode))
				pass(time.Second)
				if err := doubtful.Err(); tt.mode != AckNone && !errors.Is(err, ErrConnectionLost) {
					t.Errorf("the doubtful batch ended with %v", err)
				}
				if first, second := p.Flush(ctx), p.Flush(ctx); !errors.Is(first, ErrConnectionLost) || second != nil {
					t.Errorf("Flush = %v and then %v, want the loss once", first, second)
				}
				if err := must(p.Publish(ctx, demo, payloads("later"), AckPerBatch)).Wait(ctx); !errors.Is(err, tt.laterErr) {
					t.Errorf("the later batch ended with %v, want %v", err, tt.laterErr)
				}
				err := p.Close(ctx)
				if u, ok := errors.AsType[*UnconfirmedError](err); !ok || u.Batches != tt.unconfirmed || !errors.Is(u, ErrConnectionLost) {
					t.Errorf("Close = %v, want %d batches lost with the connection", err, tt.unconfirmed)
				}
				var arrived []string
				for len(read) > 0 {
					arrived = append(arrived, <-read)
				}
				if diff := cmp.Diff(tt.arrived, arrived); diff != "" || losses.Load() != 1 {
					t.Errorf("%d calls of OnLoss, want 1; arrived (-want +got):\n%s", losses.Load(), diff)
				}
			})
		})
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
