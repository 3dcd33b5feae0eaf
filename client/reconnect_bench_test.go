package client_test

import (
	"context"
	"log/slog"
	"testing"

	"felix/broker"
	"felix/client"
)

// BenchmarkReconnect shows what it costs to keep messages for another connection, from a publisher to a subscriber over loopback.
func BenchmarkReconnect(b *testing.B) {
	for _, load := range []struct {
		name        string
		batch, size int
		mode        client.AckMode
	}{
		{"single", 1, 64, client.AckNone},
		{"acked", 1, 256, client.AckPerBatch},
		{"large", 64, 4096, client.AckNone},
	} {
		for name, reconnect := range map[string]*client.Reconnect{"without": nil, "with": {}} {
			b.Run(load.name+"/"+name, func(b *testing.B) {
				ctx, quiet := context.Background(), slog.New(slog.DiscardHandler)
				local := must(broker.StartLocal(broker.Config{Streams: []broker.Scope{orders}, Logger: quiet, PubIngressWait: true,
					SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock}))
				defer local.Close()
				c := must(client.Dial(ctx, client.Config{Addr: local.Addr, TLS: local.TLS, Tenant: orders.Tenant, Token: local.Tokens[orders.Tenant],
					Reconnect: reconnect, SubQueuePolicy: client.PolicyBlock, Logger: quiet}))
				defer c.Close(ctx)
				sub, p := must(c.Subscribe(ctx, orders, client.SubscribeOptions{})), must(c.NewPublisher(ctx))
				payloads := make([][]byte, load.batch)
				for i := range payloads {
					payloads[i] = make([]byte, load.size)
				}
				b.SetBytes(int64(load.batch * load.size))
				b.ReportAllocs()
				b.ResetTimer()
				go func() {
					for range b.N {
						must(p.Publish(ctx, orders, payloads, load.mode))
					}
				}()
				for got := 0; got < b.N*load.batch; {
					got += len(must(sub.Next(ctx)).Payloads)
				}
				b.StopTimer()
			})
		}
	}
}
