package model_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"sync"
	"testing"
	"time"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
)

const numberBytes = 4 // at the head of each message

// A heat is a race while it is run.
type heat struct {
	race
	*world
	twin, latecomer runner

	mu      sync.Mutex
	batches []time.Time // when each was published

	// These are set before started is closed.
	began    time.Time // when the latecomer has subscribed, or has done so again
	firstNew int       // the first message after that
	started  chan struct{}

	ended time.Time // when the stream stopped flowing
	over  chan struct{}
}

// A runner is what one application has seen.
type runner struct {
	receipts   []receipt
	told, sent int // messages up to the last that it has got or was told of, and all
	caughtUpAt int // the first new message that it has had to wait for
}

type receipt struct {
	first, count int
	at           time.Time
}

func (r race) play(t *testing.T) {
	h := &heat{race: r, started: make(chan struct{}), over: make(chan struct{}), world: newWorld(t, broker.Config{
		LogCapacity: r.ring, SubscriberQueuePolicy: r.queue, SubscriberLaneQueuePolicy: r.lane, AckOnCommit: true,
		SubscriberQueueCapacity: raceQueue, SubscriberLaneQueueDepth: raceLane,
	})}
	h.streamWindow = 4 * raceWindow // so a burst reaches the broker faster than it leaves
	h.start()
	h.streamWindow = raceWindow
	h.run()
	if err := errors.Join(h.checkTwin(), h.checkRing(), h.checkAge()); err != nil {
		t.Error(err)
	}
	if t.Failed() {
		t.Logf("%+v", r)
	}
}

func (h *heat) run() {
	ctx := h.t.Context()
	readCtx, stopReading := context.WithCancel(ctx)
	defer stopReading()
	var reading, publishing sync.WaitGroup
	publisher, err := h.connect("publisher").NewPublisher(ctx)
	h.must(err)
	twin, lateClient := h.subscribe(h.connect("twin"), client.Position{}), h.connect("latecomer")
	first := twin.Position()
	reading.Go(func() { h.read(readCtx, &h.twin, twin) })
	flow := func() {
		for tick, flows := time.Tick(h.every), true; flows; {
			h.publish(publisher, h.burst)
			select {
			case <-tick:
			case <-h.over:
				flows = false
			}
		}
	}

	var late *client.Subscription
	if h.reconnects {
		late = h.subscribe(lateClient, client.Position{})
		h.router.unplug("latecomer")
		h.publishHistory(publisher, max(1, h.history))
		for old := late.ConnID(); late.ConnID() == old; {
			time.Sleep(latency)
		}
	} else {
		h.publishHistory(publisher, h.history)
		late = h.subscribe(lateClient, first)
	}
	h.began, h.firstNew = time.Now(), len(h.batches)*h.batch
	close(h.started)
	reading.Go(func() { h.read(readCtx, &h.latecomer, late) })
	publishing.Go(flow)

	time.Sleep(h.lasts())
	h.ended = time.Now()
	close(h.over)
	publishing.Wait()
	time.Sleep(2 * time.Second) // the readers now take no time
	stopReading()
	reading.Wait()
	h.stop(idleTimeout)
	for _, r := range []*runner{&h.twin, &h.latecomer} {
		if r.sent = len(h.batches) * h.batch; r.told != r.sent {
			h.t.Errorf("a reader was told of %d messages of %d", r.told, r.sent)
		}
	}
}

func (h *heat) connect(name string) *client.Client {
	config := client.Config{SubQueuePolicy: h.policy, SubQueueCapacity: h.capacity, Transport: endpoint.Config{Role: name}}
	if h.reconnects {
		config.Reconnect = &client.Reconnect{MaxDelay: retryDelay}
	}
	c, err := h.dial(h.t.Context(), config)
	h.must(err)
	h.t.Cleanup(func() { c.Close(h.t.Context()) })
	return c
}

func (h *heat) subscribe(c *client.Client, from client.Position) *client.Subscription {
	sub, err := c.Subscribe(h.t.Context(), orders, client.SubscribeOptions{From: from, Notices: true})
	h.must(err)
	return sub
}

func (h *heat) publishHistory(p *client.Publisher, batches int) {
	const atOnce = 20
	for ; batches > 0; batches -= atOnce {
		h.publish(p, min(batches, atOnce))
	}
}

// publish publishes some batches at once, and waits for their acks.
func (h *heat) publish(p *client.Publisher, batches int) {
	ctx, cancel := context.WithTimeout(h.t.Context(), promptly)
	defer cancel()
	var err error
	for ; batches > 0 && err == nil; batches-- {
		h.mu.Lock()
		first := len(h.batches) * h.batch
		h.batches = append(h.batches, time.Now())
		h.mu.Unlock()
		payloads := make([][]byte, h.batch)
		for i := range payloads {
			payloads[i] = make([]byte, numberBytes+h.size)
			binary.BigEndian.PutUint32(payloads[i], uint32(first+i))
		}
		_, err = p.Publish(ctx, orders, payloads, client.AckPerBatch)
	}
	if err = errors.Join(err, p.Flush(ctx)); err != nil {
		h.t.Errorf("the publisher was held up or refused: %v", err)
	}
}

func (h *heat) sentAt(message int) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.batches[message/h.batch]
}

// isFresh reports whether a message has been published only just now, or not yet.
func (h *heat) isFresh(message int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return message/h.batch >= len(h.batches) || time.Since(h.batches[message/h.batch]) < 5*latency
}

func (h *heat) read(ctx context.Context, r *runner, sub *client.Subscription) {
	defer sub.Close()
	r.caughtUpAt = math.MaxInt
	<-h.started
	for rests := h.rests; ; {
		asked := time.Now()
		events, err := sub.Next(ctx)
		if err != nil {
			return
		}
		if waited := time.Since(asked) > 0; waited && r.told >= h.firstNew && h.isFresh(r.told) {
			r.caughtUpAt = min(r.caughtUpAt, r.told)
		}
		r.told += int(events.Missed)
		for _, payload := range events.Payloads {
			if n := int(binary.BigEndian.Uint32(payload)); n != r.told {
				h.t.Errorf("before message %d a reader was told of %d", n, r.told)
				return
			}
			r.told++
		}
		count := len(events.Payloads)
		if count == 0 {
			continue
		}
		r.receipts = append(r.receipts, receipt{r.told - count, count, time.Now()})
		if len(rests) > 0 && time.Since(h.began) >= rests[0].at {
			sleep(time.Until(h.began.Add(rests[0].at+rests[0].lasts)), h.over)
			rests = rests[1:]
		}
		sleep(time.Duration(count)*h.pace(), h.over)
	}
}

// missing returns the numbers of the messages that the reader has not got.
func (r *runner) missing() (numbers []int) {
	next := 0
	for _, d := range append(r.receipts, receipt{first: r.sent}) {
		for ; next < d.first; next++ {
			numbers = append(numbers, next)
		}
		next = d.first + d.count
	}
	return numbers
}
