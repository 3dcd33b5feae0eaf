// Package model_test holds broker and client to six rules: every message is delivered, or the application is told that it was
// not; a client that reconnects loses nothing without need; replacing a connection is free; a subscriber sheds alone;
// one that replays is no worse off than a live one; and one that keeps up gets the whole burst.
// It uses only their public API, in simulated time.
//
// A seed chooses the settings, the applications and the mishaps. It does not fix the order in which goroutines run, so repeat
// a seed that has failed with -count.
package model_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/client"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

func TestNothingIsLostInSilence(t *testing.T) {
	racetest.HeavyButRaced(t)
	runSeeds(t, 16)
}

func TestNothingIsLostInSilenceAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runSeeds(t, 500)
}

func runSeeds(t *testing.T, seeds uint64) {
	var ran uint64
	met := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			racetest.FewSeeds(t, seed)
			ran++
			synctest.Test(t, func(t *testing.T) { play(t, seed).check(t, met) })
		})
	}
	t.Log(met)
	for _, situation := range situations {
		if ran == seeds && met[situation] == 0 {
			t.Errorf("no seed has led to %s", situation)
		}
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// fork returns a generator for another goroutine.
func fork(r *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(r.Uint64(), 0)) }

func brokerConfig(r *rand.Rand, lossless bool) broker.Config {
	policies := []broker.Policy{broker.PolicyBlock}
	if !lossless {
		policies = append(policies, broker.PolicyDropNew, broker.PolicyDropOld)
	}
	return broker.Config{
		SubscriberQueuePolicy: pick(r, policies...), SubscriberQueueCapacity: pick(r, 2, 32),
		SubscriberLaneQueuePolicy: pick(r, policies...), SubscriberLaneQueueDepth: pick(r, 1, 8),
		PubIngressWait: pick(r, lossless, true), PubQueueDepth: pick(r, 1, 64),
		AckOnCommit: pick(r, false, true), SingleEvent: pick(r, false, false, true), LogCapacity: pick(r, 10, 300),
		AckWait: time.Hour, // after this time, a publish gets an error and is delivered nevertheless
	}
}

func newSubscriber(w *world, r *rand.Rand, h habit) *subscriber {
	s := &subscriber{world: w, random: fork(r), habit: h,
		pace: pick(r, 0, time.Millisecond, 15*time.Millisecond), stall: pick(r, 0, 1500*time.Millisecond)}
	s.config.SubQueuePolicy = pick(r, client.PolicyBlock, client.PolicyBlock, client.PolicyDropNew, client.PolicyDropOld)
	s.config.SubQueueCapacity = pick(r, 1, 16)
	if h == reconnects {
		s.config.Reconnect = &client.Reconnect{MaxDelay: retryDelay}
	}
	return s
}

// mishap does one thing to the broker or the network.
func mishap(w *world, r *rand.Rand) {
	switch pick(r, "partition", "freeze", "vanish", "kill", "stop", "hasty stop") {
	case "freeze":
		w.freeze(pick(r, idleTimeout/2, idleTimeout, 2*idleTimeout))
		return
	case "vanish":
		w.vanish()
		return
	case "partition":
		w.partition(pick(r, idleTimeout/10, 2*idleTimeout))
		return
	case "kill":
		w.kill()
	case "stop":
		w.stop(time.Minute)
	case "hasty stop":
		w.stop(pick(r, 0, 2*latency, 50*latency))
	}
	time.Sleep(pick(r, 0, time.Second, 2*idleTimeout))
	w.start()
}

// play runs the applications through some mishaps, a quiet time and an orderly stop.
func play(t *testing.T, seed uint64) *history {
	const settle = 2 * time.Minute // enough for the slowest subscriber to read all that queues can hold
	ctx := t.Context()
	r := rand.New(rand.NewPCG(seed, 0))
	h := &history{lossless: r.IntN(3) == 0, unacked: r.IntN(4) == 0}
	overrun := seed%6 == 4 // a subscriber blocks until the ingress drops, which chance alone seldom brings about
	config := brokerConfig(r, h.lossless || overrun)
	if overrun {
		h.lossless, h.unacked = false, true
		config.PubIngressWait, config.AckOnCommit, config.PubQueueDepth, config.SubscriberQueueCapacity = false, false, 1, 2
	}
	w := newWorld(t, config)
	w.start()

	var reading, publishing sync.WaitGroup
	readCtx, stopReading := context.WithCancel(ctx)
	defer reading.Wait()
	defer stopReading()
	for _, habit := range []habit{reconnects, redials, pick(r, reconnects, hops)} {
		s := newSubscriber(w, r, habit)
		if overrun && habit == redials {
			s.config.SubQueuePolicy, s.pace = client.PolicyBlock, 15*time.Millisecond
		}
		w.must(s.connect(ctx, client.Position{}))
		h.subscribers = append(h.subscribers, s)
		reading.Go(func() { s.run(readCtx) })
	}

	c, err := w.dial(ctx, client.Config{Reconnect: &client.Reconnect{MaxDelay: retryDelay}, PublishInflightBytes: 64 << 10,
		AckTimeout: time.Hour, Encoding: pick(r, client.EncodingBinary, client.EncodingJSON)})
	w.must(err)
	p := &publisher{world: w, random: fork(r), unacked: h.unacked}
	p.Publisher, err = c.NewPublisher(ctx)
	w.must(err)
	for range r.IntN(5) {
		publishCtx, stopPublishing := context.WithCancel(ctx)
		lead := pick(r, latency, 3*latency, 100*latency, 3*time.Second) // a short one puts the mishap into the burst
		publishing.Go(func() {
			p.burst(publishCtx, 60)
			p.run(publishCtx)
		})
		time.Sleep(lead)
		mishap(w, r)
		stopPublishing()
		publishing.Wait()
		time.Sleep(pick(r, 0, 3*idleTimeout))
	}

	time.Sleep(settle)
	h.quietFrom = len(p.sent)
	lastCtx, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	p.burst(lastCtx, 60)
	if overrun {
		p.burst(lastCtx, 400) // more than all buffers hold
	}
	c.Close(lastCtx)
	p.acks.Wait()
	if !slices.ContainsFunc(p.sent[h.quietFrom:], func(b *batch) bool { return b.fate == acked }) {
		t.Error("the publisher has not recovered")
	}
	time.Sleep(settle)
	w.stop(time.Minute)
	time.Sleep(time.Second)
	h.lives, h.sent = w.lives, p.sent
	return h
}
