package model_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"felix/client"
)

// history is all that happened under one seed.
type history struct {
	lossless    bool // the broker's settings rule out drops
	unacked     bool // some batches wanted no ack
	lives       []*life
	sent        []*batch
	quietFrom   int // the number of the first message after all mishaps
	subscribers []*subscriber
}

// The seeds must lead to each of these situations, or the test proves little.
const (
	delivery    = "deliveries"
	miss        = "missed messages"
	restart     = "restarts"
	cut         = "cuts"
	completeEnd = "complete ends"
	unknownFate = "messages of unknown fate"
)

var situations = []string{delivery, miss, restart, cut, completeEnd, unknownFate}

// check holds each subscriber's sights against what the publisher and the operator know, and counts the situations in met.
func (h *history) check(t *testing.T, met map[string]int) {
	for _, b := range h.sent {
		if b.fate == unknown && !h.unacked {
			met[unknownFate]++
		}
	}
	if !h.lives[len(h.lives)-1].drained {
		t.Error("the last stop was not complete, although all clients had everything")
	}
	for i, s := range h.subscribers {
		a := audit{history: h, subscriber: s, met: met, account: account{attached: true}}
		if err := a.run(); err != nil {
			t.Errorf("subscriber %d, which %s, with %v: %v\nin life %d: %+v", i, s.habit, s.config.SubQueuePolicy, err, a.life, *h.lives[a.life])
		}
	}
}

// account is what a subscriber has been told of one life.
type account struct {
	life     int
	told     uint64 // messages that were delivered, or reported as missed
	attached bool   // it was reading this life before the broker began to stop
	ended    bool   // it was told of an end, complete or not
	complete bool   // it was told of a complete end
}

// audit follows one subscriber through a history.
type audit struct {
	*history
	account
	subscriber *subscriber
	met        map[string]int
	next       int // no message with a lower number may come
}

func (a *audit) run() error {
	for i, s := range a.subscriber.seen {
		for _, step := range []func(sight) error{a.followLife, a.countMissed, a.countMessages, a.noteEnd} {
			if err := step(s); err != nil {
				return fmt.Errorf("%w\nafter %+v", err, a.subscriber.seen[max(0, i-2):i+1])
			}
		}
	}
	if a.life != len(a.lives)-1 || !a.complete {
		return errors.New("it has not read to the end of the last life")
	}
	return nil
}

func (a *audit) followLife(s sight) error {
	now := slices.IndexFunc(a.lives, func(l *life) bool { return l.name == s.position.Life })
	if now < a.life || s.restarted != (now > a.life) {
		return fmt.Errorf("its position is in life %d, and Restarted is %v", now, s.restarted)
	}
	if s.restarted {
		if !a.ended && a.subscriber.habit != hops {
			return errors.New("it was not told that its connection had ended")
		}
		a.met[restart]++
		a.account = account{life: now}
	}
	return nil
}

// undisturbed reports whether one subscription has lasted from before the broker's stop, which was complete.
func (a *audit) undisturbed() bool {
	l := a.lives[a.life]
	return a.attached && l.drained && !l.partitioned && a.subscriber.habit != hops
}

func (a *audit) countMissed(s sight) error {
	a.told += s.missed
	a.met[miss] += int(s.missed)
	switch {
	case s.missed == 0:
		return nil
	case a.lossless && a.subscriber.config.SubQueuePolicy == client.PolicyBlock && a.undisturbed():
		return errors.New("it has missed messages with lossless settings")
	case a.life == len(a.lives)-1 && !s.at.Before(a.lives[a.life].stopped):
		return errors.New("only the stop has told it of messages that were dropped long before")
	}
	return nil
}

func (a *audit) countMessages(s sight) error {
	for _, n := range s.messages {
		switch b := a.sent[n]; {
		case n < a.next:
			return fmt.Errorf("message %d has come twice, or out of order", n)
		case b.fate == refused:
			return fmt.Errorf("message %d has come, although it was refused", n)
		case a.life < b.firstLife || a.life > b.lastLife:
			return fmt.Errorf("message %d is of life %d", n, b.lastLife)
		}
		least, most := a.reached(n)
		if !a.exact() {
			_, most = a.reached(len(a.sent))
		}
		if a.told < least || a.told > most {
			return fmt.Errorf("before message %d it was told of %d messages, want %d to %d", n, a.told, least, most)
		}
		a.next = n + 1
		a.told++
		a.met[delivery]++
		a.attached = a.attached || s.at.Before(a.lives[a.life].stopped)
	}
	if a.exact() && a.told != s.position.Offset {
		return fmt.Errorf("it was told of %d messages, and its position is %d", a.told, s.position.Offset)
	}
	return nil
}

func (a *audit) noteEnd(s sight) error {
	if s.end == nil {
		return nil
	}
	a.ended = true
	if !errors.Is(s.end, io.EOF) {
		a.met[cut]++
		if a.undisturbed() && !a.complete {
			return fmt.Errorf("the broker calls its stop complete, but the subscription was cut: %w", s.end)
		}
		return nil
	}
	a.met[completeEnd]++
	a.complete = true
	l := a.lives[a.life]
	least, most := a.reached(len(a.sent))
	if a.life == len(a.lives)-1 && a.subscriber.habit != hops { // in the quiet time, messages without acks reach the broker too
		leastBefore, mostBefore := a.reached(a.quietFrom)
		least = leastBefore + most - mostBefore
	}
	if a.told < least || a.told > most || a.exact() && a.told != l.published {
		return fmt.Errorf("at a complete end it was told of %d messages, want %d to %d, and as the broker counts", a.told, least, most)
	}
	return nil
}

// exact reports whether each message of this life that a subscriber can hear of has an offset. Those that the broker loses
// earlier, for want of room or at a stop that runs out of time, have no place in the order.
func (a *audit) exact() bool {
	l := a.lives[a.life]
	return (!a.unacked || a.lossless) && (l.drained || l.stopped.IsZero())
}

// reached returns how many of the first n messages have reached this life, as far as the publisher knows.
func (a *audit) reached(n int) (least, most uint64) {
	for _, b := range a.sent[:n] {
		if b.fate != refused && b.firstLife <= a.life && a.life <= b.lastLife {
			most++
			if b.fate == acked {
				least++
			}
		}
	}
	return least, most
}
