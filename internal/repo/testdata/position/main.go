// Position prints the position of a subscription after two messages, as an application would store it. scripts/release runs it
// with the broker and the client of a release.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"time"

	"felix/broker"
	"felix/client"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	orders := client.Scope{Tenant: "acme", Namespace: "shop", Stream: "orders"}
	b := must(broker.StartLocal(broker.Config{Streams: []broker.Scope{orders}}))
	c := must(client.Dial(ctx, client.Config{Addr: b.Addr, TLS: b.TLS, Tenant: orders.Tenant, Token: b.Tokens[orders.Tenant]}))
	sub := must(c.Subscribe(ctx, orders, client.SubscribeOptions{}))
	must(must(c.NewPublisher(ctx)).Publish(ctx, orders, [][]byte{[]byte("tea"), []byte("milk")}, client.AckPerBatch))
	must(sub.Next(ctx))
	if err := json.NewEncoder(os.Stdout).Encode(sub.Position()); err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
