package main

import (
	"context"
	"fmt"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"felix/client"
	"felix/internal/felix/wire"
)

// cmdLag uses the default windows, which hold all messages. So the broker has written them long before they are read.
func cmdLag(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: lag NAME DIR T/N/S")
	}
	name, dir := args[0], args[1]
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	scope, err := wire.ParseScope(args[2])
	ts.Check(err)
	trust, token := credentials(ts, dir, "token")
	c, err := client.Dial(ctx, client.Config{Addr: ts.Getenv(name + "_addr"), TLS: trust, Tenant: scope.Tenant,
		Token: token, SubQueuePolicy: client.PolicyBlock})
	ts.Check(err)
	defer c.Close(ctx)
	sub, err := c.Subscribe(ctx, scope, client.SubscribeOptions{})
	ts.Check(err)
	publish(ctx, ts, c, scope, 1000)
	cmdSignal(ts, false, []string{name, "TERM"})
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for got := 0; ; {
		events, err := sub.Next(ctx)
		if err != nil {
			fmt.Fprintf(ts.Stdout(), "%d messages, then %v\n", got, err)
			break
		}
		got += len(events.Payloads)
		for range events.Payloads {
			<-pace.C
		}
	}
	<-find(ts, name).done // the broker must not need the client to disconnect
}
