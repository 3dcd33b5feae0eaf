package model_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/client"
	"felix/internal/testkit/racetest"
)

// The rule: a subscriber that replays or reconnects, the latecomer, is no worse off than its twin. The twin has been subscribed
// all along, and reads in the same way. It rests while the latecomer is away, and so is as far behind.

func TestLatecomerIsNoWorseOff(t *testing.T) { runRaces(t, 12) }

func TestLatecomerIsNoWorseOffAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runRaces(t, 300)
}

func runRaces(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, drawRace(rand.New(rand.NewPCG(seed, 7))).play)
		})
	}
}

func TestLatecomerIsNoWorseOffInKnownRaces(t *testing.T) {
	const ms = time.Millisecond
	reload := []rest{{lasts: 2 * time.Second}}
	for name, r := range map[string]race{
		"a reload after the first message": {
			ring: 1024, capacity: 256, history: 2, batch: 500, burst: 1, every: 20 * ms, rests: reload,
		},
		"a reload under block": {
			ring: 1024, lane: broker.PolicyBlock, policy: client.PolicyBlock, history: 2, batch: 500, burst: 1, every: 25 * ms, rests: reload,
		},
		"a queue that is longer than the broker's": {
			ring: 1024, capacity: 512, history: 2, batch: 500, burst: 3, every: 20 * ms, rests: reload,
		},
		"bursts that are larger than the ring": {
			ring: 256, lane: broker.PolicyBlock, capacity: 256, history: 4, batch: 64, size: 400, burst: 40, every: 500 * ms,
		},
		"and a lossless broker": {
			ring: 256, queue: broker.PolicyBlock, lane: broker.PolicyBlock, capacity: 256, history: 4, batch: 64, size: 400, burst: 40, every: 500 * ms,
		},
		"a burst replaces the ring before the replay is sent": {
			ring: 1024, lane: broker.PolicyBlock, capacity: 256, history: 16, batch: 64, size: 2000, burst: 16, every: 500 * ms,
		},
		"a long rest in a long replay": {
			ring: wholeRing, capacity: 8, history: 100, batch: 500, burst: 1, every: 50 * ms, speed: 4, rests: []rest{{lasts: 6 * time.Second}},
		},
		"a reload after the only message that has waited for a new connection": {
			ring: wholeRing, capacity: 8, reconnects: true, history: 1, batch: 1, burst: 1, every: 20 * ms, rests: reload,
		},
		"a slow reader reconnects": {
			ring: 1024, policy: client.PolicyDropOld, capacity: 16, reconnects: true, batch: 1, burst: 1, every: 10 * ms, speed: 0.5,
		},
		"a slow reader of a long replay drops what is new": {
			ring: wholeRing, capacity: 16, history: 3000, batch: 1, burst: 1, every: 10 * ms, speed: 0.5,
		},
		"a slow reader blocks, and the broker drops": {
			ring: wholeRing, policy: client.PolicyBlock, history: 100, batch: 1, size: 2000, burst: 3, every: 10 * ms, speed: 0.5,
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, r.play) })
	}
}

// A race is one stream, and how the latecomer and its twin read it.
type race struct {
	ring        int           // log_capacity
	queue, lane broker.Policy // the broker's
	policy      client.Policy
	capacity    int // of the client's queue

	history, burst int // batches before the latecomer subscribes, and at fixed times afterwards
	batch, size    int // messages, and bytes besides their number
	every          time.Duration

	reconnects bool    // it is live at first, and loses its sockets
	speed      float64 // of the readers, in times that of the stream; 0 if they take no time
	rests      []rest
}

// A rest is a pause of both readers. Its time counts from when the latecomer has subscribed.
type rest struct{ at, lasts time.Duration }

const (
	wholeRing    = 1 << 22 // forgets nothing
	raceQueue    = 64      // subscriber_queue_capacity
	raceLane     = 8       // subscriber_lane_queue_depth
	raceWindow   = 64 << 10
	boundedAfter = 8 * time.Second // from then on, a slow reader's policy must hold
)

func drawRace(random *rand.Rand) race {
	const ms = time.Millisecond
	drops := []broker.Policy{broker.PolicyDropNew, broker.PolicyDropOld}
	r := race{
		ring: pick(random, 100, 1024, wholeRing, wholeRing), queue: pick(random, drops...), lane: pick(random, append(drops, broker.PolicyBlock)...),
		policy: pick(random, client.PolicyDropNew, client.PolicyDropOld, client.PolicyBlock), capacity: pick(random, 8, 64, 256),
		history: pick(random, 1, 5, 100), batch: pick(random, 1, 20, 500), every: pick(random, 20*ms, 100*ms, 400*ms), burst: 1,
		reconnects: random.IntN(3) == 0, speed: pick(random, 0, 0, 3, 0.5),
	}
	if r.every > 20*ms {
		r.burst = pick(random, 1, 4, int(r.every/(10*ms)))
	}
	if r.batch < 500 {
		r.size = pick(random, 0, 2000/r.batch)
	}
	if mayBlock := r.policy == client.PolicyBlock || r.reconnects; random.IntN(4) == 0 && !mayBlock { // a lost subscription rightly does
		r.queue, r.lane = broker.PolicyBlock, broker.PolicyBlock
	}
	for _, at := range []time.Duration{0, 2 * time.Second} {
		if lasts := pick(random, 0, 300*ms, 1500*ms); lasts > 0 {
			r.rests = append(r.rests, rest{at, lasts})
		}
	}
	return r
}

func (r race) slow() bool { return r.speed > 0 && r.speed < 1 }

// pace is the time that a reader takes for a message.
func (r race) pace() time.Duration {
	if r.speed == 0 {
		return 0
	}
	return time.Duration(float64(r.every) / float64(r.burst*r.batch) / r.speed)
}

// lasts is how long the stream flows once the latecomer has subscribed.
func (r race) lasts() time.Duration {
	var rested time.Duration
	for _, rest := range r.rests {
		rested = rest.at + rest.lasts
	}
	if r.slow() {
		return rested + boundedAfter + 2*time.Second
	}
	return rested + time.Second
}

// checkTwin: the latecomer misses no new message that its twin gets. A twin that has dropped some is no longer as far behind, and
// chance decides which of two live readers drops more. So then only the numbers compare, until the latecomer has caught up.
func (h *heat) checkTwin() error {
	twinMissed := len(h.twin.missing())
	missedNew := slices.DeleteFunc(h.latecomer.missing(), func(n int) bool {
		return n < h.firstNew || twinMissed > 0 && (h.slow() || n >= h.latecomer.caughtUpAt)
	})
	if len(missedNew) > twinMissed {
		return fmt.Errorf("it has missed %d new messages from %d on, and its twin %d in all", len(missedNew), missedNew[0], twinMissed)
	}
	return nil
}

// checkRing: until it has caught up, a latecomer that is faster than the stream misses nothing that the ring holds. Of a ring that
// forgets, that is what it held when the latecomer subscribed.
func (h *heat) checkRing() error {
	missing := slices.DeleteFunc(h.latecomer.missing(), func(n int) bool {
		inRing := h.ring == wholeRing || n >= h.firstNew-h.ring && n < h.firstNew
		return !inRing || n >= h.latecomer.caughtUpAt
	})
	if !h.slow() && len(missing) > 0 {
		return fmt.Errorf("it is faster than the stream, and has missed %d messages from %d on", len(missing), missing[0])
	}
	return nil
}

// checkAge: a slower one soon gets no message that is older than the queues of a live subscription can make it.
func (h *heat) checkAge() error {
	if !h.slow() {
		return nil
	}
	const joined = 64 // messages in a frame, unless a batch has more
	frames, inWindow := h.capacity+2, 0
	if h.policy == client.PolicyBlock {
		const readBuffer = 64 << 10
		frames += raceQueue + raceLane
		inWindow = (raceWindow + readBuffer) / (numberBytes + h.size)
	}
	queued := inWindow + frames*min(h.burst*h.batch, max(h.batch, joined))
	bound := time.Duration(queued)*h.pace() + h.every + promptly
	from := h.ended.Add(-2 * time.Second)
	for _, d := range h.latecomer.receipts {
		if age := d.at.Sub(h.sentAt(d.first)); d.at.After(from) && d.at.Before(h.ended) && age > bound {
			return fmt.Errorf("%v after it has subscribed, a message is %v old, want at most %v", d.at.Sub(h.began), age, bound)
		}
	}
	return nil
}
