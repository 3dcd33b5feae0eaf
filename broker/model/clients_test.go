package model_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"felix/client"
)

const retryDelay = 300 * time.Millisecond

// fate is what a publisher knows of a message.
type fate int

const (
	unknown fate = iota // sent without an ack, or failed
	acked
	refused
)

// A batch is what the publisher knows of the messages of one publish.
type batch struct {
	fate                fate
	firstLife, lastLife int       // the lives that it can have reached
	at, resolved        time.Time // when it was published, and when its Ack resolved
}

// publisher is an application that numbers its messages, and never sends one again.
type publisher struct {
	*client.Publisher
	world   *world
	random  *rand.Rand
	unacked bool     // some batches want no ack
	sent    []*batch // by the number of the message
	acks    sync.WaitGroup
}

// run publishes bursts until ctx ends.
func (p *publisher) run(ctx context.Context) {
	for ctx.Err() == nil {
		p.burst(ctx, pick(p.random, 1, 5, 40))
		time.Sleep(pick(p.random, time.Millisecond, 100*time.Millisecond, 2*time.Second))
	}
}

func (p *publisher) burst(ctx context.Context, batches int) {
	for range batches {
		payloads := make([][]byte, pick(p.random, 1, 1, 3, 8))
		for i := range payloads {
			payloads[i] = make([]byte, pick(p.random, 8, 100, 1000))
			binary.BigEndian.PutUint64(payloads[i], uint64(len(p.sent)+i))
		}
		b := &batch{at: time.Now(), firstLife: int(p.world.current.Load())}
		for range payloads {
			p.sent = append(p.sent, b)
		}
		mode := client.AckPerBatch
		if p.unacked {
			mode = pick(p.random, client.AckPerBatch, client.AckNone)
		}
		ack, err := p.Publish(ctx, orders, payloads, mode)
		if err != nil {
			b.fate = refused
			continue
		}
		p.acks.Go(func() {
			err := ack.Wait(context.Background())
			b.lastLife, b.resolved = int(p.world.current.Load()), time.Now()
			switch {
			case err == nil && mode != client.AckNone:
				b.fate, b.firstLife = acked, b.lastLife
			case errors.As(err, new(*client.PublishError)):
				b.fate = refused
			}
		})
	}
}

// habit is how a subscriber goes on.
type habit string

const (
	reconnects habit = "reconnects" // with Config.Reconnect
	redials    habit = "redials"    // by itself, from its Position
	hops       habit = "hops"       // likewise, and now and then it closes a sound subscription
)

// A sight is the result of one call of Next.
type sight struct {
	at        time.Time
	restarted bool
	missed    uint64
	messages  []int
	end       error
	position  client.Position
}

// subscriber is an application that writes down all that it is told.
type subscriber struct {
	world  *world
	random *rand.Rand
	config client.Config
	habit  habit
	pace   time.Duration // for each message
	stall  time.Duration // now and then

	client *client.Client
	sub    *client.Subscription
	seen   []sight
	pause  atomic.Int64 // a time.Duration for which it stops reading once
}

func (s *subscriber) connect(ctx context.Context, from client.Position) (err error) {
	if s.client == nil {
		if s.client, err = s.world.dial(ctx, s.config); err != nil {
			return err
		}
	}
	if s.sub, err = s.client.Subscribe(ctx, orders, client.SubscribeOptions{From: from, Notices: true}); err != nil {
		s.disconnect(ctx)
	}
	return err
}

func (s *subscriber) disconnect(ctx context.Context) {
	if s.client != nil {
		s.client.Close(ctx)
		s.client = nil
	}
}

// run reads until ctx ends.
func (s *subscriber) run(ctx context.Context) {
	defer s.disconnect(ctx)
	for ctx.Err() == nil {
		events, err := s.sub.Next(ctx)
		if ctx.Err() != nil {
			return
		}
		seen := sight{at: time.Now(), restarted: events.Restarted, missed: events.Missed,
			end: errors.Join(err, events.Disconnected), position: s.sub.Position()}
		for _, payload := range events.Payloads {
			seen.messages = append(seen.messages, int(binary.BigEndian.Uint64(payload)))
		}
		s.seen = append(s.seen, seen)

		time.Sleep(time.Duration(len(seen.messages))*s.pace + time.Duration(s.pause.Swap(0)))
		nowAndThen := s.random.IntN(40) == 0
		switch {
		case err != nil && s.habit == reconnects:
			s.world.t.Errorf("a subscription has given up reconnecting: %v", err)
			return
		case err != nil, nowAndThen && s.habit == hops:
			s.sub.Close()
			for s.connect(ctx, seen.position) != nil && ctx.Err() == nil {
				time.Sleep(retryDelay)
			}
		case nowAndThen:
			time.Sleep(s.stall)
		}
	}
}
