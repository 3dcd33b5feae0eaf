package felix

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/broker"
	"felix/client"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
)

const testTag = 77

func testTracer(t *testing.T, every uint64) *tracing.Tracer {
	t.Helper()
	tr, err := tracing.NewTracer(tracing.Config{Tag: testTag, Every: every, Events: 1 << 12})
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

// hop is the delay of the simulated network in one direction.
const hop = 10 * time.Millisecond

// simulated is a case on a simulated network.
type simulated struct {
	batch, every int
	late         bool // subscribes after everything was published: the broker then replays messages in joined frames
	encoding     client.Encoding
	policy       client.Policy
}

const simulatedFanout, simulatedBatches = 3, 20

var simulatedStream = broker.Scope{Tenant: "t1", Namespace: "default", Stream: "demo"}

// serveSimulated runs a broker on a simulated network, and returns what its clients need to reach it.
func serveSimulated(t *testing.T, cfg broker.Config) (reach client.Config, stop func()) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	sim := &simnet.Simnet{Router: &simnet.PerfectRouter{}}
	hosts := make(chan net.PacketConn, 9) // the network needs all of them before it starts
	for i := range cap(hosts) {
		hosts <- sim.NewEndpoint(&net.UDPAddr{IP: net.IPv4(1, 0, 0, byte(1+i)), Port: 5000}, simnet.NodeBiDiLinkSettings{Latency: hop})
	}
	nextHost := transport.Config{ListenPacket: func(string, string) (net.PacketConn, error) { return <-hosts, nil }}

	tenant := simulatedStream.Tenant
	public, key, err := ed25519.GenerateKey(nil)
	must(err)
	jwks, err := broker.JWKS(public, "k1")
	must(err)
	token, err := broker.MintToken(key, "k1", tenant, []string{"stream.publish:stream:*", "stream.subscribe:stream:*"}, time.Now(), time.Hour)
	must(err)
	cfg.Streams = []broker.Scope{simulatedStream}
	cfg.Verifier, err = broker.NewKeyring(map[string][]byte{tenant: jwks})
	must(err)
	b, err := broker.New(cfg)
	must(err)

	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	must(err)
	serverTLS, err := transport.ServerTLS(certPEM, keyPEM)
	must(err)
	clientTLS, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: certPEM})
	must(err)
	listener, err := transport.Listen("1.0.0.1:5000", serverTLS, nextHost)
	must(err)
	served := make(chan error, 1)
	go func() { served <- b.Serve(context.Background(), listener) }()
	stop = sync.OnceFunc(func() {
		if err := errors.Join(b.Close(), <-served, listener.Close()); err != nil {
			t.Error(err)
		}
		sim.Close()
		if live := b.Stats().LiveBatches; live != 0 {
			t.Errorf("%d batches are still held after Close", live)
		}
	})
	t.Cleanup(stop)
	return client.Config{
		Addr: listener.Addr().String(), TLS: clientTLS, Tenant: tenant, Token: token, Transport: nextHost,
		PublishConnPool: 1, PublishStreamsPerConn: 1, EventConnPool: 1,
	}, stop
}

// On a simulated network only the link takes time. So each stage is known to the nanosecond, and a gap between two
// stages would show.
func TestStagesSumToEndToEnd(t *testing.T) {
	for name, c := range map[string]simulated{
		"single messages":               {batch: 1, every: 2, policy: client.PolicyBlock},
		"batches":                       {batch: 4, every: 8, policy: client.PolicyBlock},
		"json":                          {batch: 4, every: 4, policy: client.PolicyBlock, encoding: client.EncodingJSON},
		"a replay, joined on the way":   {batch: 1, every: 5, policy: client.PolicyBlock, late: true},
		"a queue in the client":         {batch: 1, every: 1, policy: client.PolicyDropNew},
		"a joined replay, queued there": {batch: 2, every: 4, policy: client.PolicyDropOld, late: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { c.check(t, c.run(t)) })
		})
	}
}

// run publishes to all subscribers and returns the traced journeys.
func (c simulated) run(t *testing.T) []tracing.Journey {
	clock, ctx := clock.New(), t.Context()
	pub, mid, sub := testTracer(t, uint64(c.every)), testTracer(t, uint64(c.every)), testTracer(t, uint64(c.every))
	reach, stop := serveSimulated(t, broker.Config{Trace: brokerTrace{mid, clock}, SubscriberQueuePolicy: broker.PolicyBlock})
	dial := func(trace client.Trace) *client.Client {
		cfg := reach
		cfg.Encoding, cfg.SubQueuePolicy, cfg.Trace = c.encoding, c.policy, trace
		cl, err := client.Dial(ctx, cfg)
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}
	subscriber, publisher := dial(clientTrace{tracer: sub, clock: clock}), dial(clientTrace{tracer: pub, clock: clock, publisher: true})
	var wait func()
	if !c.late {
		wait = c.subscribe(t, subscriber, sub, clock)
	}
	c.publish(t, publisher, clock)
	if c.late {
		wait = c.subscribe(t, subscriber, sub, clock)
	}
	wait()
	for _, cl := range []*client.Client{publisher, subscriber} {
		if err := cl.Close(context.WithoutCancel(ctx)); err != nil {
			t.Error(err)
		}
	}
	stop()
	journeys, _, _ := tracing.Join(uint64(c.every), pub.Result(), mid.Result(), sub.Result())
	return journeys
}

// publish sends the batches so far apart that none waits for another.
func (c simulated) publish(t *testing.T, publisher *client.Client, clock *clock.Clock) {
	p, err := publisher.NewPublisher(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	sender, err := measure.NewSender(measure.SenderConfig{Tag: testTag, Streams: 1})
	if err != nil {
		t.Fatal(err)
	}
	sender.Mark()
	payloads := make([][]byte, c.batch)
	for i := range payloads {
		payloads[i] = make([]byte, stamped.StampLen)
	}
	for range simulatedBatches {
		sender.Stamp(0, payloads, clock.Now(), clock.Now())
		if _, err := p.Publish(t.Context(), simulatedStream, payloads, wire.AckNone); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * hop)
	}
}

// subscribe starts the subscribers. wait returns when they have received everything.
func (c simulated) subscribe(t *testing.T, subscriber *client.Client, tracer *tracing.Tracer, clock *clock.Clock) (wait func()) {
	var all sync.WaitGroup
	for i := range simulatedFanout {
		s, err := subscriber.Subscribe(t.Context(), simulatedStream, client.SubscribeOptions{Start: wire.Start{Kind: wire.StartEarliest}})
		if err != nil {
			t.Fatal(err)
		}
		recv, err := measure.NewReceiver(measure.ReceiverConfig{ID: fmt.Sprint(i), Tag: testTag, Publishers: 1, Tracer: tracer, Subscription: s.ID()})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			got, largest := 0, 0
			for got < simulatedBatches*c.batch {
				ev, err := s.Next(t.Context())
				if err != nil {
					t.Error(err)
					return
				}
				recv.RecordBatch(ev.Payloads, clock.Now())
				got, largest = got+len(ev.Payloads), max(largest, len(ev.Payloads))
			}
			if joined := largest > c.batch; joined != c.late {
				t.Errorf("frames of up to %d messages, published in batches of %d", largest, c.batch)
			}
		})
	}
	return all.Wait
}

func (c simulated) check(t *testing.T, journeys []tracing.Journey) {
	if want := simulatedBatches * c.batch / c.every * simulatedFanout; len(journeys) != want {
		t.Fatalf("%d journeys, want %d", len(journeys), want)
	}
	for _, j := range journeys {
		var sum int64
		for _, s := range tracing.Stages(false, true) {
			ns, ok := j.Takes(s)
			sum += ns
			want := int64(0)
			switch {
			case s.Name == "network in" || s.Name == "network out":
				want = int64(hop)
			case s.Name == "broker queue" && c.late:
				want = j.EndToEnd() - 2*int64(hop) // the message waited in the replay ring
			}
			if !ok || ns != want {
				t.Errorf("seq %d: %s took %v (known %v), want %v", j.Seq, s.Name, time.Duration(ns), ok, time.Duration(want))
			}
		}
		if sum != j.EndToEnd() || sum != 2*int64(hop) && !c.late {
			t.Errorf("seq %d: stages sum to %v, end to end %v, the links take %v", j.Seq, time.Duration(sum), time.Duration(j.EndToEnd()), 2*hop)
		}
	}
}
