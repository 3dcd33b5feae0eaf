package client_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"felix/broker/service"
	"felix/client"
	"felix/client/endpoint"
)

// A subscription outlasts a restart of its broker, and says what has happened.
func ExampleReconnect() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "felix"))
	defer func() { check(os.RemoveAll(dir)) }()
	first, cfg := startDevBroker(dir, "127.0.0.1:0")

	cfg.Reconnect = &client.Reconnect{}
	c := must(client.Dial(ctx, cfg))
	sub := must(c.Subscribe(ctx, orders, client.SubscribeOptions{}))

	must(first.Stop(ctx))
	second, _ := startDevBroker(dir, cfg.Addr)
	must(must(c.NewPublisher(ctx)).Publish(ctx, orders, [][]byte{[]byte("tea")}, client.AckPerBatch))

	var events client.Events
	for len(events.Payloads) == 0 {
		events = must(sub.Next(ctx))
		if events.Disconnected != nil {
			fmt.Println("disconnected")
		}
		if events.Restarted {
			fmt.Println("the broker has restarted")
		}
	}
	fmt.Printf("%s\n", events.Payloads)
	check(c.Close(ctx))
	must(second.Stop(ctx))
	// Output:
	// disconnected
	// the broker has restarted
	// [tea]
}

// startDevBroker does what brokerd --dev does. It keeps its keys in dir, so that its clients trust the next one too.
func startDevBroker(dir, addr string) (*service.Service, client.Config) {
	request := service.Request{Dev: dir, Streams: []string{orders.String()}, QUICBind: addr, MetricsBind: "127.0.0.1:0"}
	options, _, err := request.Options()
	check(err)
	s := must(service.New(options))
	return s, client.Config{
		Addr:   must(s.Start(context.Background())).Addr,
		TLS:    must(endpoint.ClientTLS(endpoint.ClientTLSOptions{CAPEM: s.CertPEM()})),
		Tenant: orders.Tenant,
		Token:  strings.TrimSpace(string(must(os.ReadFile(filepath.Join(dir, "token"))))),
	}
}
