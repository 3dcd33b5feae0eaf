package rabbitmq

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// filled is a stream with one queue, to which a test publishes numbered messages.
type filled struct {
	trial  *driver.Trial
	server driver.Server
	sent   uint64
	found  map[uint64]bool // by readBack
}

// fill declares the queue at s, and stores n messages in it.
func fill(t *testing.T, s *driver.Server, n int, settings ...string) *filled {
	f := &filled{trial: trialOf(t, caseWith(t, settings...)), server: *s, found: map[uint64]bool{}}
	f.server.Streams = []string{"latency"}
	var err error
	f.server.Streams, _, err = rabbitMQ{}.Prepare(t.Context(), f.trial, &f.server)
	must(t, err)
	subs, _ := f.subscribe(t)
	must(t, subs.Close(t.Context()))
	if n > 0 {
		must(t, f.publish(t, n))
	}
	return f
}

func (f *filled) queue() string { return queueName(f.server.Streams[0], 0) }

func (f *filled) subscribe(t *testing.T) (driver.Subscribers, driver.Subscription) {
	subs, err := rabbitMQ{}.Subscribers(t.Context(), f.trial, &f.server)
	must(t, err)
	sub, err := subs.Subscribe(t.Context(), 0, 0)
	must(t, err)
	return subs, sub
}

// publish sends a batch of n messages, and returns its outcome.
func (f *filled) publish(t *testing.T, n int) error {
	pubs, err := rabbitMQ{}.Publishers(t.Context(), f.trial, &f.server)
	must(t, err)
	defer func() { must(t, pubs.Close(t.Context())) }()
	sizes := make([]int, n)
	for i := range sizes {
		sizes[i] = 64
	}
	ack, err := pubs.Publisher(0).PublishFunc(t.Context(), 0, sizes, func(payloads [][]byte) {
		for _, p := range payloads {
			binary.BigEndian.PutUint64(p, f.sent)
			f.sent++
		}
	}, driver.AcksPerBatch)
	must(t, err)
	return ack.Wait(t.Context())
}

func (f *filled) readBack(ctx context.Context, addr string) error {
	s := f.server
	s.Addr = addr
	found := func(_ int, payload []byte) { f.found[binary.BigEndian.Uint64(payload)] = true }
	return rabbitMQ{}.ReadBack(ctx, f.trial, &s, driver.Reading{Groups: []int{0}, Found: found})
}

// adminChannel returns a channel that ends with the test.
func adminChannel(t *testing.T, s *driver.Server) *amqp.Channel {
	c, err := dial(t.Context(), s, nil)
	must(t, err)
	t.Cleanup(c.socket.abort)
	ch, err := c.Channel()
	must(t, err)
	return ch
}

func testFinalRead(t *testing.T, s *driver.Server) {
	for _, kind := range []string{"queue_type=classic", "queue_type=quorum"} {
		f := fill(t, s, 1000, kind)
		subs, _ := f.subscribe(t) // it holds its prefetch
		if err := f.readBack(t.Context(), s.Addr); err == nil {
			t.Errorf("%s: the final read has succeeded with %d messages, while a consumer holds others", kind, len(f.found))
		}
		must(t, subs.Close(t.Context()))
		eventually(t, "the final read succeeds", func() bool { return f.readBack(t.Context(), s.Addr) == nil })
		if len(f.found) != 1000 {
			t.Errorf("%s: found %d of 1000 messages", kind, len(f.found))
		}
		_, err := adminChannel(t, s).QueueDelete(f.queue(), false, false, false)
		must(t, errors.Join(err, f.readBack(t.Context(), s.Addr)))
	}
}

// A message without a queue counted as acknowledged, and a nacked one as in doubt.
func testReturnsAndNacks(t *testing.T, s *driver.Server) {
	f, admin := fill(t, s, 0), adminChannel(t, s)
	exchange := f.server.Streams[0]
	wantRefusal := func(err error, cause string, partly bool) {
		t.Helper()
		if e, ok := errors.AsType[*driver.PublishError](err); !ok || !e.Refused || e.Partly != partly || !strings.Contains(e.Cause, cause) {
			t.Errorf("outcome %#v, want a refusal with %q, partly: %t", err, cause, partly)
		}
	}
	full, err := admin.QueueDeclare("", false, false, true, false, amqp.Table{"x-max-length": 5, "x-overflow": "reject-publish"})
	must(t, errors.Join(err, admin.QueueBind(full.Name, "", exchange, false, nil), admin.QueueUnbind(f.queue(), "", exchange, nil)))
	must(t, f.publish(t, 3))
	wantRefusal(f.publish(t, 3), "basic.nack", true)
	wantRefusal(f.publish(t, 3), "basic.nack", false)

	must(t, admin.ExchangeDelete(exchange, false, false))
	must(t, admin.ExchangeDeclare(exchange, amqp.ExchangeFanout, false, true, false, false, nil))
	wantRefusal(f.publish(t, 500), "NO_ROUTE", false)
}

// The backlog lay in the consumers' prefetch, from which it was drained at the speed of memory.
func testPause(t *testing.T, s *driver.Server) {
	for _, settings := range []string{"queue_type=classic", "queue_type=quorum", "consumer_acks=off"} {
		f, admin := fill(t, s, 20, settings), adminChannel(t, s)
		subs, sub := f.subscribe(t)
		var received atomic.Int64
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		ended, resume := make(chan error, 2), make(chan struct{})
		go func() { ended <- sub.Run(ctx, func(payloads [][]byte) { received.Add(int64(len(payloads))) }) }()
		go func() { ended <- sub.(driver.PausingSubscription).Pause(ctx, resume) }()
		queue := func() amqp.Queue {
			q, err := admin.QueueDeclarePassive(f.queue(), true, false, false, false, nil)
			must(t, err)
			return q
		}
		eventually(t, "the consumer pauses", func() bool { return queue().Consumers == 0 })
		must(t, f.publish(t, 100))
		eventually(t, "all that is not received waits in the server", func() bool { return queue().Messages == 120-int(received.Load()) })
		if n := received.Load(); n > 20 {
			t.Errorf("%s: %d messages received during the pause", settings, n-20)
		}
		close(resume)
		must(t, <-ended)
		eventually(t, "all is received", func() bool { return received.Load() >= 120 })
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) || received.Load() != 120 {
			t.Errorf("%s: the subscription has ended with %v, after %d of 120 messages", settings, err, received.Load())
		}
		must(t, subs.Close(t.Context()))
	}
}

// A channel that nacks under a fault is replaced on its connection, and no message is in doubt for that.
func testRenewal(t *testing.T, s *driver.Server) {
	f, admin := fill(t, s, 0, "queue_type=quorum"), adminChannel(t, s)
	full, err := admin.QueueDeclare("", false, false, true, false, amqp.Table{"x-max-length": 0, "x-overflow": "reject-publish"})
	must(t, errors.Join(err, admin.QueueBind(full.Name, "", f.server.Streams[0], false, nil)))
	f.trial.Case.Fault.At = time.Second
	pubs, err := rabbitMQ{}.Publishers(t.Context(), f.trial, &f.server)
	must(t, err)
	pub := pubs.Publisher(0).(*publisher)
	first := pub.ch.Channel
	var acks []driver.Ack
	eventually(t, "the channel is renewed", func() bool {
		ack, err := pub.PublishFunc(t.Context(), 0, []int{64}, func([][]byte) {}, driver.AcksPerBatch)
		must(t, err)
		acks = append(acks, ack)
		return pub.ch.Channel != first
	})
	for _, ack := range acks {
		if e, ok := errors.AsType[*driver.PublishError](ack.Wait(t.Context())); !ok || !e.Refused || !e.Partly {
			t.Errorf("outcome %v, want a refusal in part", e)
		}
	}
	must(t, pubs.Close(t.Context()))
}
