package validity

import (
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/experiment/ratesearch"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// underQuota holds the deliveries in each 200 ms of Kafka 4.4 with a producer_byte_rate of 1 MiB, when offered 1.5 MB/s.
var underQuota = []int{
	0, 0, 0, 1019, 243, 228, 210, 220, 296, 115, 163, 276, 34, 0, 0, 0, 0, 131, 180, 468, 0, 966, 0, 0, 0, 0, 820, 0, 0, 0,
	0, 0, 0, 0, 0, 274, 0, 0, 0, 0, 0, 207, 2433, 0, 0, 0, 0, 966, 0, 0, 0, 966, 0, 966, 0, 0, 0, 0, 966, 0,
	0, 0, 0, 1380, 0, 966, 0, 0, 0, 0, 966, 0, 0, 0, 0, 0, 0, 0, 0, 0, 966, 0, 0, 0, 0, 966, 0, 0, 0, 610,
}

func TestGrowingBacklog(t *testing.T) {
	const s, ms, invalid, warned = time.Second, time.Millisecond, "invalid rate-not-sustained", "rate-not-sustained"
	open, fast, slow := workload.Case{Rate: 1000}, reads(20_000), reads(830)
	stall := func(at, length time.Duration) workload.Case {
		c := open
		if err := c.Stall.Set("*:" + at.String() + ":" + length.String()); err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, tt := range []struct {
		name    string
		c       workload.Case
		length  time.Duration
		readers []reader
		want    string
	}{
		{"17 % short", open, 8 * s, []reader{slow}, invalid},
		{"for one second", open, s, []reader{slow}, invalid},
		{"for half a second", open, s / 2, []reader{slow}, invalid},
		{"all is published at once", workload.Case{Rate: 100_000}, 10 * ms, []reader{slow}, invalid},
		{"2 % short", open, 8 * s, []reader{reads(980)}, invalid},
		{"0.1 % short, for long", open, 200 * s, []reader{reads(999)}, invalid},
		{"a low rate", workload.Case{Rate: 10}, 8 * s, []reader{reads(5)}, invalid},
		{"one subscriber of five", open, 8 * s, []reader{fast, fast, slow, fast, fast}, invalid},
		{"from a third of the run on", open, 9 * s, []reader{fast.then(3*s, slow)}, invalid},
		{"in the last tenth of a long run", open, 200 * s, []reader{fast.then(180*s, slow)}, invalid},
		{"drained quickly once the publishers rest", open, 8 * s, []reader{slow.then(8*s, fast)}, invalid},
		{"in the bursts of a quota of Kafka", workload.Case{Rate: 1500}, 12 * s, []reader{inBursts(200*ms, underQuota...)}, invalid},
		{"on a noisy machine", open, 8 * s, []reader{slow.noisy(1)}, invalid},
		{"an early --stall is no excuse", stall(s, s/10), 8 * s, []reader{slow.stalled(s, s/10)}, invalid},
		{"--overload", workload.Case{Rate: 1000, Overload: true}, 8 * s, []reader{slow}, warned},
		{"a --stall beyond the end", stall(s, 9*s), 8 * s, []reader{fast.stalled(s, 9*s)}, warned},

		{"just enough", open, 8 * s, []reader{reads(1001)}, ""},
		{"in bursts that are large enough", open, 12 * s, []reader{inBursts(1700*ms, 0, 1700)}, ""},
		{"an early stall, and a slow recovery", open, 8 * s, []reader{reads(1100).stalled(s, s)}, ""},
		{"a stall that is never made up for", open, 8 * s, []reader{reads(1000).stalled(5*s, s)}, ""},
		{"a late stall", open, 8 * s, []reader{fast.stalled(6*s, 2500*ms)}, ""},
		{"a late stall of a short run", open, s / 2, []reader{fast.stalled(200*ms, 400*ms)}, ""},
		{"a late stall of a long run", open, 200 * s, []reader{fast.stalled(196*s, 4900*ms)}, ""},
		{"a stall long after the end", open, 4 * s, []reader{fast.stalled(3900*ms, 3*s)}, ""},
		{"starved while the publishers are busy", open, 4 * s, []reader{fast.stalled(s/2, 3550*ms)}, invalid},
		{"slowed down too late to tell", open, 2 * s, []reader{fast.then(1700*ms, reads(200))}, "long drain"},
		{"a late --stall", stall(3900*ms, 3*s), 4 * s, []reader{fast.stalled(3900*ms, 3*s)}, ""},
	} {
		if got := findings(queued(t, tt.c, tt.length, tt.readers...)); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestLastBatchIsNoGrowth(t *testing.T) {
	const s, ms, invalid = time.Second, time.Millisecond, "invalid rate-not-sustained"
	fetch := []driver.ClientWindow{{Receiving: true, Linger: 10 * s, FullAt: 100}}
	lastFetches := reads(20_000).then(6500*ms, reads(15)) // they end one after another
	for name, tt := range map[string]struct {
		windows []driver.ClientWindow
		reader  reader
		want    string
	}{
		"the last fetches wait":        {fetch, lastFetches, ""},
		"no setting lets them wait":    {nil, lastFetches, invalid},
		"the server has half the rate": {fetch, reads(50), invalid},
	} {
		l := loop{c: workload.Case{Rate: 100}, length: 8 * s, readers: []reader{tt.reader}, windows: tt.windows}
		if diff := cmp.Diff(tt.want, findings(l.run(t))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestNoiseIsNoGrowth(t *testing.T) {
	racetest.Heavy(t)
	for _, length := range []time.Duration{500 * time.Millisecond, time.Second, 3 * time.Second} {
		for seed := range uint64(100) {
			if r := queued(t, workload.Case{Rate: 1000}, length, reads(5000).noisy(seed)); !r.Valid {
				t.Errorf("%v, seed %d: %q", length, seed, r.Reasons)
			}
		}
	}
}

// Queues took the first half of an overload on schedule. The median delay was small, so the run had no finding.
func TestOpenLoopIntoQueues(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	fast := reads(50_000)
	for _, tt := range []struct {
		name string
		loop loop
		want string
	}{
		{"on schedule", loop{readers: []reader{fast}}, ""},
		{"queues absorb 60 %", loop{room: 950, readers: []reader{reads(250)}}, notAchieved},
		{"queues absorb 95 %", loop{room: 1660, readers: []reader{reads(250)}}, notAchieved},
		{"over in a moment", loop{length: 50 * ms, room: 5, readers: []reader{reads(1000)}}, notAchieved},
		{"a long drain under a quota", loop{throttled: 4 * s, readers: []reader{fast.stalled(900*ms, 4*s)}}, notSustained},
		{"throttled too briefly to explain it", loop{throttled: s, readers: []reader{fast.stalled(900*ms, 4*s)}}, ""},
		{"throttled, but caught up", loop{throttled: s / 2, readers: []reader{fast.stalled(200*ms, s/2)}}, ""},
	} {
		tt.loop.c.Rate = 2000
		if tt.loop.length == 0 {
			tt.loop.length = s
		}
		if got := findings(tt.loop.run(t)); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

const notAchieved, notSustained, generatorBound = "invalid rate-not-achieved", "invalid rate-not-sustained", "invalid generator-bound"

// sweptRate is the rate of the sweeps, in messages/s.
const sweptRate = 400

// shapes are the ways of offering sweptRate, none of which may change a verdict.
var shapes = []struct {
	name string
	loop
}{
	{"never blocked", loop{c: workload.Case{Rate: sweptRate}}},
	{"blocked", loop{c: workload.Case{Rate: sweptRate}, room: 5}},
	{"--total", loop{c: workload.Case{Rate: sweptRate}, room: 5, byTotal: true}},
	{"batches", loop{c: workload.Case{Rate: sweptRate, Batch: 10}, room: 2}},
	{"publishers", loop{c: workload.Case{Rate: sweptRate, Publishers: 4}, room: 8}},
	{"poisson", loop{c: workload.Case{Rate: sweptRate, Publishers: 2, Arrival: workload.ArrivalPoisson}, room: 5}},
}

// carries returns a server that carries a multiple of sweptRate.
func carries(share float64) reader { return reads(share * sweptRate) }

// sweep calls try with times from first to last, whose step is in tune with no period and no interval. The shapes take them in
// turns, except in the nightly simulations, where each takes all.
func sweep(shape int, first, last time.Duration, try func(time.Duration)) {
	const step = 353 * time.Millisecond
	for i, at := 0, first; at <= last; i, at = i+1, at+step {
		if i%len(shapes) == shape || os.Getenv(racetest.StepEnv) == string(racetest.Simulations) {
			try(at)
		}
	}
}

// verdict is all that must not depend on where a sound run ends.
type verdict struct {
	Findings, Bottleneck, BreaksCapacity string
	RatesKept                            bool
}

func verdictOf(r *runrecord.Record, l loop) verdict {
	offered := float64(r.Counts.Published) / l.length.Seconds()
	near := func(rate *float64) bool { return math.Abs(*rate/offered-1) < 0.01 }
	v := verdict{Findings: findings(r), BreaksCapacity: ratesearch.FallsBehind(r)}
	v.RatesKept = near(r.Rates.PublishedMsgsPerSec) && near(r.Rates.DeliveredMsgsPerSec)
	if r.Bottleneck != nil && *r.Latency.EndToEnd.P50Ns < int64(measure.MinWait) { // or stalls have made the median
		v.Bottleneck = string(r.Bottleneck.Code)
	}
	return v
}

func TestAStallIsLatencyWhereverTheRunEnds(t *testing.T) {
	racetest.Heavy(t)
	const s, ms = time.Second, time.Millisecond
	for i, tt := range shapes {
		shape, l := tt.name, tt.loop
		check := func(server string, length time.Duration, read reader) {
			l.length, l.readers, l.seed = length, []reader{read}, l.seed+1
			if diff := cmp.Diff(verdict{RatesKept: true}, verdictOf(l.run(t), l)); diff != "" {
				t.Errorf("%s, %s, for %v:\n%s", shape, server, length, diff)
			}
		}
		sweep(i, 8*s, 13*s, func(end time.Duration) {
			check("1.2 s in every 5", end, carries(50).stallsEvery(5*s, 2*s, 1200*ms))
			check("1.2 s in every 5, with little to spare", end, carries(1.6).stallsEvery(5*s, 2*s, 1200*ms))
			check("150 ms in every second", end, carries(50).stallsEvery(s, s/2, 150*ms))
			check("a third of the rate for 1.2 s in every 5", end, carries(50).every(5*s, 2*s, 1200*ms, carries(0.33)))
		})
		sweep(i, 0, 5*s, func(at time.Duration) {
			for _, share := range []float64{50, 1.3} {
				check(fmt.Sprintf("%v times the rate, and 2 s from %v", share, 5*s-at-ms), 5*s, carries(share).stalled(5*s-at-ms, 2*s))
			}
		})
		check("2 s from the start", 5*s, carries(50).stalled(0, 2*s))
	}
}

func TestTooSlowWhereverTheRunEnds(t *testing.T) {
	racetest.Heavy(t)
	const s, ms = time.Second, time.Millisecond
	for i, tt := range shapes {
		shape, l := tt.name, tt.loop
		want := notAchieved
		if l.room == 0 {
			want = notSustained
		}
		check := func(server string, length time.Duration, read reader) {
			l.length, l.readers = length, []reader{read}
			if got := findings(l.run(t)); got != want {
				t.Errorf("%s, %s, for %v: %q, want %q", shape, server, length, got, want)
			}
		}
		sweep(i, 15*s, 20*s, func(end time.Duration) {
			check("90 %", end, carries(0.9))
			check("97 %", end, carries(0.97))
			check("97 %, and a stall", end, carries(0.97).stalled(17*s, 2*s))
			check("90 %, and quick once the publishers rest", end, carries(0.9).then(end, carries(50)))
			check("half, for the last 2 s", end, carries(50).stalled(s, 3*s).then(end-2*s, carries(0.5)))
			check("a quota", end, inBursts(s, 0.9*sweptRate))
			if l.room == 0 { // the queue is still empty now and then
				check("a quota, early on", end-9*s, inBursts(s, 0.9*sweptRate))
			}
			check("stalls that add up", end, carries(1.2).stallsEvery(5*s, 3800*ms, 1200*ms))
		})
	}
}

func TestASlowBenchIsBlamedWhereverTheRunEnds(t *testing.T) {
	racetest.Heavy(t)
	const s, ms = time.Second, time.Millisecond
	for i, tt := range shapes {
		shape, l := tt.name, tt.loop
		sweep(i, 8*s, 13*s, func(end time.Duration) {
			for share, read := range map[float64]reader{0.9: carries(50), 0.5: carries(50).stallsEvery(5*s, 2*s, 600*ms)} {
				batchesPerSec := share * sweptRate / float64(max(1, l.c.Batch)*max(1, l.c.Publishers))
				l.length, l.readers, l.cost = end, []reader{read}, time.Duration(1e9/batchesPerSec)
				if got := findings(l.run(t)); got != generatorBound {
					t.Errorf("%s, %v of the rate, for %v: %q", shape, share, end, got)
				}
			}
		})
	}
}

func TestProfileWhereverTheRunEnds(t *testing.T) {
	racetest.Heavy(t)
	const s, ms = time.Second, time.Millisecond
	// Each has a cycle of 4 s, and the mean sweptRate.
	for _, profile := range []string{"100:3s,1300:1s", "1300:1s,100:3s", "0:2s,1600:1s,0:1s"} {
		for i, tt := range shapes {
			shape, l := tt.name, tt.loop
			if l.byTotal {
				continue
			}
			if err := l.c.RateProfile.Set(profile); err != nil {
				t.Fatal(err)
			}
			check := func(who string, length time.Duration, read reader, cost time.Duration, want string) {
				l.length, l.readers, l.cost = length, []reader{read}, cost*time.Duration(max(1, l.c.Batch)*max(1, l.c.Publishers))
				if got := findings(l.run(t)); got != want {
					t.Errorf("%s, %s, %s, for %v: %q, want %q", profile, shape, who, length, got, want)
				}
			}
			tooSlow := notAchieved
			if l.room == 0 {
				tooSlow = notSustained
			}
			sweep(i, 4*s, 9*s, func(end time.Duration) {
				check("a server that catches up", end, carries(1.2), 0, "")
				check("one that also stalls", end, carries(2).stalled(7500*ms, 1200*ms), 0, "")
				check("one that carries a backlog over", end, carries(0.8), 0, tooSlow)
				check("a bench that misses the highest step", end, carries(50), ms, generatorBound)
			})
		}
	}
}

// After an hour, an interval of the time series holds several stalls, or several cycles.
func TestLagInARunOfHours(t *testing.T) {
	racetest.Heavy(t)
	const s, ms, length = time.Second, time.Millisecond, 150*time.Minute + 3*time.Second
	even, uneven, fast := workload.Case{Rate: 5}, workload.Case{}, reads(500)
	if err := uneven.RateProfile.Set("1:3s,17:1s"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		c    workload.Case
		read reader
		want string
	}{
		{"stalls", even, reads(8).stallsEvery(5*s, 2*s, 1200*ms), ""},
		{"bursts", uneven, reads(6), ""},
		{"too slow in the last five minutes", even, fast.then(length-5*time.Minute, reads(4.5)), notSustained},
		{"bursts that add up", uneven, reads(4.99), notSustained},
	} {
		if got := findings(queued(t, tt.c, length, tt.read)); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestEveryShapeAtEveryEnd(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Run("stall", TestAStallIsLatencyWhereverTheRunEnds)
	t.Run("too slow", TestTooSlowWhereverTheRunEnds)
	t.Run("bench", TestASlowBenchIsBlamedWhereverTheRunEnds)
	t.Run("profile", TestProfileWhereverTheRunEnds)
}
