package model_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/client"
	"felix/internal/testkit/racetest"
)

// The rule: a subscriber that keeps up gets exactly what it would get without the others, unless block was asked for, and each is
// told of all that it has missed. The flows are light enough that, alone, it would get every message, and at once.

func TestSubscriberShedsAlone(t *testing.T) {
	racetest.HeavyButRaced(t)
	runScenes(t, 4)
}

func TestSubscriberShedsAloneAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runScenes(t, 200)
}

func runScenes(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			racetest.FewSeeds(t, seed)
			synctest.Test(t, drawScene(rand.New(rand.NewPCG(seed, 2))).play)
		})
	}
}

// Each of these scenes has once broken the rule. Messages, windows and limits are scaled down together.
func TestSubscriberShedsAloneInKnownScenes(t *testing.T) {
	racetest.HeavyButRaced(t)
	idle := flow{size: 8, every: 100 * time.Millisecond, burst: 1}
	for name, s := range map[string]scene{
		"a process with 200 subscriptions is killed": {
			budget: 1 << 20, flows: [...]flow{{size: 1024, every: 10 * time.Millisecond, burst: 3}, idle, idle},
			processes: []process{{dies: true, roles: []role{{count: 200}}}, {roles: []role{{count: 1}, {count: 1, stream: 1}}}},
		},
		"the dead really fill the budget": {
			budget: 512 << 10, flows: [...]flow{{size: 4000, every: 20 * time.Millisecond, burst: 2}, {size: 4000, every: time.Second, burst: 8}, idle},
			processes: []process{{dies: true, roles: []role{{count: 20}}}, {roles: []role{{count: 1}, {count: 1, stream: 1}}}},
		},
		"stalled replays fill the budget": {
			budget: 256 << 10, flows: [...]flow{{history: 200, size: 4000}, {size: 4000, every: time.Second, burst: 8}, idle},
			processes: []process{
				{policy: client.PolicyBlock, roles: []role{{count: 2, replays: true, conduct: stalls}}},
				{roles: []role{{count: 1, stream: 1}}},
				{at: sceneLasts / 2, roles: []role{{count: 1, replays: true}}},
			},
		},
		"24 clients go on from one position": {
			budget: 1 << 20, flows: [...]flow{{history: 100, size: 2000}, {}, {}},
			processes: []process{{copies: 24, roles: []role{{count: 1, replays: true}}}},
		},
		"a long replay that is ten times as fast as its stream": {
			flows:     [...]flow{{history: 6000, size: 300, every: 5 * time.Millisecond, burst: 1}, {}, {}},
			processes: []process{{roles: []role{{count: 1, replays: true, conduct: plods}}}},
		},
		"slow replays share a connection": {
			flows:     [...]flow{{history: 800, size: 1000}, idle, {}},
			processes: []process{{asks: true, roles: []role{{count: 4, replays: true, conduct: crawls}, {count: 1, stream: 1}}}},
		},
		"an unread replay of a lossless broker": {
			regime: lossless, flows: [...]flow{{history: 100, size: 1000, every: 10 * time.Millisecond, burst: 2}, {}, {}},
			processes: []process{{roles: []role{{count: 1, replays: true, conduct: stalls}}}, {roles: []role{{count: 1}}}},
		},
		"a paused replay, a refusal and a stop": {
			flows:     [...]flow{{history: 1000, size: 1000}, {}, {}},
			processes: []process{{asks: true, roles: []role{{count: 1, replays: true, conduct: stalls}}}},
		},
		"the ingress drops while a subscriber is away": {
			regime: overrun, flows: [...]flow{{size: 1000, every: 10 * time.Millisecond, burst: 4}, {}, {}},
			processes: []process{
				{policy: client.PolicyBlock, roles: []role{{count: 1, conduct: stalls}}},
				{roles: []role{{count: 1, conduct: resumes}}},
			},
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, s.play) })
	}
}

// A scene has three streams, the last of which is another tenant's, and the processes that subscribe to them.
type scene struct {
	regime      regime
	queue, lane broker.Policy // if the regime is dropping
	budget      int64         // subscriber_queue_max_bytes_total
	shortRing   bool          // otherwise the rings forget nothing
	flows       [3]flow
	processes   []process
}

// A regime says what the broker does for a subscriber that is full.
type regime int

const (
	dropping regime = iota
	lossless
	overrun // it blocks, and the ingress drops what is published meanwhile
)

// A flow is what is published to a stream: the history, and then a burst at fixed times while the scene lasts.
type flow struct {
	history, size int
	every         time.Duration
	burst         int
}

// A process is a client, whose streams are all of one tenant.
type process struct {
	copies     int // 0 is 1
	conns      int // likewise
	policy     client.Policy
	at         time.Duration // when it begins its replays, and when its mishap happens
	dies       bool
	reconnects bool // after it has lost its sockets
	asks       bool // it makes other requests meanwhile
	roles      []role
}

// A role is what some subscriptions of a process do.
type role struct {
	count, stream int
	replays       bool // from the first message; otherwise it begins after the history
	conduct       conduct
}

type conduct int

const (
	reads   conduct = iota
	plods           // it takes plodPace for a message, which is faster than any flow
	resumes         // it is away for a while, and goes on from its position
	crawls          // it takes crawlPace for a message while the scene lasts
	stalls          // it reads nothing
)

func (c conduct) keepsUp() bool { return c < crawls }

func drawScene(r *rand.Rand) scene {
	drops := []broker.Policy{broker.PolicyDropNew, broker.PolicyDropOld}
	s := scene{regime: pick(r, dropping, dropping, dropping, dropping, lossless, overrun), shortRing: r.IntN(5) == 0}
	if s.regime == dropping {
		s.queue, s.lane = pick(r, drops...), pick(r, append(drops, broker.PolicyBlock)...)
		s.budget = pick[int64](r, 512<<10, 512<<10, 1<<20, 0)
	}
	for i := range s.flows {
		s.flows[i] = flow{
			history: pick(r, 0, 30, 400), size: pick(r, 8, 300, 2000),
			every: pick(r, 20*time.Millisecond, 100*time.Millisecond), burst: pick(r, 1, 4),
		}
	}
	s.processes = []process{{roles: []role{{count: 1}, {count: 1, stream: 1}}}, {roles: []role{{count: 1, stream: 2}}}}
	for range 1 + r.IntN(4) {
		s.processes = append(s.processes, s.drawProcess(r))
	}
	return s
}

func (s scene) drawProcess(r *rand.Rand) process {
	p := process{
		copies: pick(r, 1, 1, 1, 6), conns: pick(r, 1, 1, 3), at: pick(r, 0, sceneLasts/10, sceneLasts/2), asks: r.IntN(2) == 0,
		policy: pick(r, client.PolicyDropNew, client.PolicyDropOld, client.PolicyBlock),
	}
	conducts := []conduct{reads, plods, resumes, crawls, stalls, stalls}
	if s.regime == lossless { // whatever asks for block may hold up the others
		p.policy = pick(r, client.PolicyDropNew, client.PolicyDropOld)
	} else {
		p.dies = r.IntN(3) == 0
		p.reconnects = !p.dies && r.IntN(4) == 0
	}
	streams := pick(r, []int{0}, []int{0, 1}, []int{2})
	for range 1 + r.IntN(3) {
		count := pick(r, 1, 1, 5)
		if p.dies && p.at == 0 && p.copies == 1 { // messages for so many would take long to simulate
			count = pick(r, 1, 70)
		}
		p.roles = append(p.roles, role{count, pick(r, streams...), r.IntN(2) == 0, pick(r, conducts...)})
	}
	return p
}
