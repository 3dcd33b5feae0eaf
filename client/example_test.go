package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"felix/broker"
	"felix/client"
)

var (
	orders = client.Scope{Tenant: "acme", Namespace: "shop", Stream: "orders"}
	prices = client.Scope{Tenant: "acme", Namespace: "shop", Stream: "prices"}
)

// Publish a batch, receive it, and read the counters.
func Example() {
	ctx := context.Background()
	cfg, stop := startBroker()
	defer stop()
	c := must(client.Dial(ctx, cfg))
	defer c.Close(ctx)

	sub := must(c.Subscribe(ctx, orders, client.SubscribeOptions{}))
	pub := must(c.NewPublisher(ctx))
	ack := must(pub.Publish(ctx, orders, [][]byte{[]byte("tea"), []byte("milk")}, client.AckPerBatch))
	check(ack.Wait(ctx))

	fmt.Printf("%s\n", must(sub.Next(ctx)).Payloads)
	check(pub.Close(ctx))
	fmt.Println("acked:", pub.Stats().Acked, "dropped:", sub.Stats().DroppedMsgs)
	// Output:
	// [tea milk]
	// acked: 2 dropped: 0
}

// The errors of Dial tell its causes apart.
func ExampleDial() {
	cfg, stop := startBroker()
	defer stop()
	cfg.Token = "wrong"
	_, err := client.Dial(context.Background(), cfg)
	switch {
	case errors.Is(err, client.ErrAuth):
		fmt.Println("get a new token")
	case errors.Is(err, client.ErrUnreachable):
		fmt.Println("try again later")
	}
	// Output: get a new token
}

// A subscription can begin with messages that were published before it.
func ExampleClient_Subscribe_replay() {
	ctx := context.Background()
	cfg, stop := startBroker()
	defer stop()
	c := must(client.Dial(ctx, cfg))
	defer c.Close(ctx)
	batch := [][]byte{[]byte("tea"), []byte("milk"), []byte("bread")}
	check(must(must(c.NewPublisher(ctx)).Publish(ctx, orders, batch, client.AckPerBatch)).Wait(ctx))

	from := client.Start{Kind: client.StartOffset, Offset: 1}
	sub := must(c.Subscribe(ctx, orders, client.SubscribeOptions{Start: from}))
	events := must(sub.Next(ctx))
	fmt.Printf("from offset %d: %s\n", events.BaseOffset, events.Payloads)
	// Output: from offset 1: [milk bread]
}

// Missed counts the messages that will never arrive. Here the subscriber is away for five, of which the broker keeps three.
func ExampleEvents_missed() {
	ctx := context.Background()
	cfg, stop := startBroker()
	defer stop()
	c := must(client.Dial(ctx, cfg))
	defer c.Close(ctx)
	sub := must(c.Subscribe(ctx, orders, client.SubscribeOptions{}))
	position := sub.Position()
	check(sub.Close())

	batch := bytes.Fields([]byte("tea milk bread jam salt"))
	check(must(must(c.NewPublisher(ctx)).Publish(ctx, orders, batch, client.AckPerBatch)).Wait(ctx))

	sub = must(c.Subscribe(ctx, orders, client.SubscribeOptions{From: position}))
	events, err := sub.Next(ctx)
	if events.Missed > 0 { // look first, because a loss can come with an error
		fmt.Println("missed:", events.Missed)
	}
	check(err)
	fmt.Printf("%s\n", events.Payloads)
	// Output:
	// missed: 2
	// [bread jam salt]
}

func ExampleClient_CachePut() {
	ctx := context.Background()
	cfg, stop := startBroker()
	defer stop()
	c := must(client.Dial(ctx, cfg))
	defer c.Close(ctx)

	check(c.CachePut(ctx, prices, "tea", []byte("3.50"), time.Hour))
	value, found, err := c.CacheGet(ctx, prices, "tea")
	check(err)
	fmt.Println(string(value), found)
	// Output: 3.50 true
}

// startBroker embeds a broker, and returns how to reach it. For a broker elsewhere, endpoint.ClientTLS makes the field TLS.
func startBroker() (cfg client.Config, stop func()) {
	b := must(broker.StartLocal(broker.Config{
		Streams:     []broker.Scope{orders},
		Caches:      []broker.Scope{prices},
		AckOnCommit: true, // an acked message is ready for replay
		LogCapacity: 3,    // messages kept for replay
	}))
	return client.Config{Addr: b.Addr, TLS: b.TLS, Tenant: "acme", Token: b.Tokens["acme"]}, func() { check(b.Close()) }
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
