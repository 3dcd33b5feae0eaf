// Command peer starts the brokerd that its argument names, and uses it with every kind of request. It compiles with the last
// release too.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"felix/client"
	"felix/client/endpoint"
)

var (
	orders = client.Scope{Tenant: "t", Namespace: "n", Stream: "orders"}
	flood  = client.Scope{Tenant: "t", Namespace: "n", Stream: "flood"}
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	broker := exec.Command(os.Args[1], "--dev", "creds", "--quic-bind", "127.0.0.1:0", "--metrics-bind", "127.0.0.1:0",
		"--stream", orders.String(), "--stream", flood.String(), "--cache", orders.String(), "--set", "ack_on_commit=true")
	log := bufio.NewScanner(must(broker.StderrPipe()))
	check(broker.Start())
	defer broker.Process.Kill()
	cfg := client.Config{Tenant: "t", Transport: endpoint.Config{StreamRecvWindow: 64 << 10}}
	for cfg.Addr == "" && log.Scan() {
		_, rest, _ := strings.Cut(log.Text(), "listening on ")
		cfg.Addr, _, _ = strings.Cut(rest, ",")
	}
	cfg.Token = strings.TrimSpace(string(must(os.ReadFile("creds/token"))))
	cfg.TLS = must(endpoint.ClientTLS(endpoint.ClientTLSOptions{CAPEM: must(os.ReadFile("creds/cert.pem"))}))
	c := must(client.Dial(ctx, cfg))
	cfg.Encoding, cfg.SubQueuePolicy = client.EncodingJSON, client.PolicyBlock
	other := must(client.Dial(ctx, cfg))

	live := must(c.Subscribe(ctx, orders, client.SubscribeOptions{}))
	pub := must(c.NewPublisher(ctx))
	for _, p := range []*client.Publisher{pub, must(other.NewPublisher(ctx))} {
		must(p.Publish(ctx, orders, [][]byte{[]byte("a")}, client.AckNone))
		check(must(p.Publish(ctx, orders, [][]byte{[]byte("b"), []byte("c")}, client.AckPerBatch)).Wait(ctx))
	}
	replay := must(other.Subscribe(ctx, orders, from(2)))
	_, err := c.Subscribe(ctx, orders, from(99))
	fmt.Println("in the future:", errors.As(err, new(*client.CursorError)))
	err = must(pub.Publish(ctx, client.Scope{Tenant: "t", Namespace: "n", Stream: "typo"}, [][]byte{nil}, client.AckPerBatch)).Wait(ctx)
	fmt.Println("refused:", errors.As(err, new(*client.PublishError)))
	check(c.CachePut(ctx, orders, "key", []byte("value"), 0))
	value, _, err := other.CacheGet(ctx, orders, "key")
	fmt.Println("cache:", string(value), err)

	const floodSize = 700
	slow := must(other.Subscribe(ctx, flood, client.SubscribeOptions{}))
	for range floodSize {
		check(must(pub.Publish(ctx, flood, [][]byte{make([]byte, 64<<10)}, client.AckPerBatch)).Wait(ctx))
	}

	// A message from after the flood shows that the subscription goes on beyond its gap.
	received := 0
	for events := must(slow.Next(ctx)); len(events.Payloads) == 0 || events.BaseOffset < floodSize; events = must(slow.Next(ctx)) {
		received += len(events.Payloads)
		must(pub.Publish(ctx, flood, [][]byte{nil}, client.AckPerBatch))
	}
	fmt.Println("some dropped:", received < floodSize)

	// Closing the slow subscription instead would race with the signal: what is still queued for it would count as discarded.
	check(broker.Process.Signal(os.Interrupt))
	if _, end := readAll(ctx, slow); !errors.Is(end, io.EOF) {
		panic(end)
	}
	fmt.Println(readAll(ctx, live))
	fmt.Println(readAll(ctx, replay))
	c.Close(ctx)
	other.Close(ctx)
	fmt.Println("exit:", broker.Wait())
}

func from(offset uint64) client.SubscribeOptions {
	return client.SubscribeOptions{Start: client.Start{Kind: client.StartOffset, Offset: offset}}
}

func readAll(ctx context.Context, sub *client.Subscription) (got []string, end error) {
	for {
		events, err := sub.Next(ctx)
		if err != nil {
			return got, err
		}
		for _, payload := range events.Payloads {
			got = append(got, string(payload))
		}
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
