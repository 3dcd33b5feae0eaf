package drive

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
)

// lingerer is a producer in front of a pipe. It holds messages until they fill a record batch, or for a time.
type lingerer struct {
	*pipe
	batchBytes int
	linger     func(at time.Duration) time.Duration

	mu    sync.Mutex
	held  [][]byte
	timer *time.Timer
}

func (l *lingerer) PublishFunc(_ context.Context, _ int, sizes []int, fill func([][]byte), _ workload.Acks) (driver.Ack, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.held) == 0 {
		l.timer = time.AfterFunc(l.linger(time.Since(l.began)), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.flush()
		})
	}
	if l.held = append(l.held, new(driver.Batch).Make(sizes, fill)...); len(l.held)*sizes[0] >= l.batchBytes {
		l.flush()
	}
	return driver.Accepted, nil
}

func (l *lingerer) flush() {
	l.timer.Stop()
	if len(l.held) == 0 {
		return
	}
	sizes := make([]int, len(l.held))
	for i := range sizes {
		sizes[i] = len(l.held[i])
	}
	_, _ = l.pipe.PublishFunc(context.Background(), 0, sizes, func(payloads [][]byte) { // never fails
		for i := range payloads {
			copy(payloads[i], l.held[i])
		}
	}, workload.AcksNone)
	l.held = nil
}

// measureWarm measures 2 s through l after an automatic warm-up. It also returns the length of that.
func (l *lingerer) measureWarm(t *testing.T) (rate float64, lead *runrecord.Lead, warmup time.Duration) {
	t.Helper()
	const length = 2 * time.Second
	synctest.Test(t, func(t *testing.T) {
		pubs := l.connect(t, workload.Case{System: workload.SystemNATS, Payload: 8192}, runplan.Sizes{Warmup: -1, Duration: length})
		pubs.generators[0].pub = l
		t.Cleanup(func() { // before the pipe closes
			l.mu.Lock()
			defer l.mu.Unlock()
			l.held = nil
		})
		if _, err := pubs.Warmup(t.Context()); err != nil {
			t.Fatal(err)
		}
		warmup = time.Since(l.began)
		time.Sleep(2 * time.Second)
		pubs.generators[0].sender.Mark()
		before, began := pubs.accepted(), time.Now()
		if _, err := pubs.Measure(t.Context()); err != nil {
			t.Fatal(err)
		}
		rate, lead = float64(pubs.accepted()-before)*8192/time.Since(began).Seconds(), pubs.leadResult
		time.Sleep(time.Minute)
	})
	return rate, lead, warmup
}

// lingersFrom returns a linger that is 0 before a time, which gives the path a short round trip to remember.
func lingersFrom(from, linger time.Duration) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		if at < from {
			return 0
		}
		return linger
	}
}

// The lead once fell below a record batch and stayed there, at a hundredth of the rate.
func TestLeadOutgrowsALingeringBatch(t *testing.T) {
	racetest.Heavy(t)
	const rate, ms = 30e6, time.Millisecond
	hiccup := func(at time.Duration) float64 { // one batch is quick, and sets the shortest round trip
		if at > 1100*ms && at < 1400*ms {
			return 20 * rate
		}
		return rate
	}
	for _, tt := range []struct {
		name       string
		rate       func(time.Duration) float64
		batchBytes int
		linger     func(time.Duration) time.Duration
		warmup     time.Duration // at most
	}{
		{"the first messages do not linger", steady(rate), 1e6, lingersFrom(ms, 200*ms), 6 * time.Second},
		{"one batch is quick", hiccup, 1e6, lingersFrom(0, 200*ms), 6 * time.Second},
		{"a short linger", steady(rate), 1e6, lingersFrom(ms, 20*ms), 9 * time.Second},
		{"a long one", steady(rate), 1e6, lingersFrom(ms, time.Second), 20 * time.Second},
		{"large batches", steady(rate), 4e6, lingersFrom(ms, 200*ms), 8 * time.Second},
	} {
		l := &lingerer{pipe: &pipe{rate: tt.rate, delay: ms}, batchBytes: tt.batchBytes, linger: tt.linger}
		got, lead, warmup := l.measureWarm(t)
		if got < 0.8*rate || lead.Limited || lead.PeakBytes > 17*int64(tt.batchBytes) || warmup > tt.warmup {
			t.Errorf("%s: %.0f bytes/s after a warm-up of %v, lead %+v; want %.0f, not limited", tt.name, got, warmup, lead, rate)
		}
	}
}

func TestLeadThatStillBoundsTheRateIsBlamed(t *testing.T) {
	const ms = time.Millisecond
	for name, l := range map[string]*lingerer{
		"by the server's limit":     {pipe: &pipe{capacity: 300_000}, linger: lingersFrom(ms, 200*ms)},
		"after a change in the run": {pipe: &pipe{}, linger: lingersFrom(4500*ms, 200*ms)},
	} {
		l.rate, l.delay, l.batchBytes = steady(30e6), ms, 1e6
		// The warm-up may last long enough to see the change. The lead then bounds nothing.
		if got, lead, _ := l.measureWarm(t); !lead.Limited && got < 0.8*30e6 || l.capacity > 0 && lead.PeakBytes > l.capacity+8192 {
			t.Errorf("%s: %.0f bytes/s, lead %+v; want it limited", name, got, lead)
		}
	}
}

// A slow server holds the lead at its minimum, so steps are tried all the time. Its speed changes by chance.
func TestSearchDoesNotGrowWithTheQueue(t *testing.T) {
	racetest.Heavy(t)
	for _, tt := range []struct {
		rate, noise float64
		most        int64
	}{{500e3, 0, 2 * minAutoLead}, {500e3, 0.5, 4 * minAutoLead}, {20e3, 0, initialLead}} {
		for seed := range uint64(3) {
			p := &pipe{delay: time.Millisecond / 10, rate: func(at time.Duration) float64 {
				spell := rand.New(rand.NewPCG(seed, uint64(at/(300*time.Millisecond))))
				return tt.rate * (1 + tt.noise*(2*spell.Float64()-1))
			}}
			_, lead, err := p.saturate(t, workload.Case{Payload: 1024}, runplan.Sizes{Duration: 30 * time.Second})
			if err != nil || lead.Limited || lead.PeakBytes > tt.most+10*1024 || lead.MeanBytes > tt.most*2/3 {
				t.Errorf("%+v, seed %d: lead %+v, error %v", tt, seed, lead, err)
			}
		}
	}
}

// A server that sleeps in each publish, and flushes when it has worked through its input, once got "held by our window".
func TestLeadIsNotBlamedForAServerThatSleeps(t *testing.T) {
	const perByte, roundTrip = 2 * time.Microsecond, time.Millisecond
	limit, s := newLeadLimit(&workload.Case{Batch: 1, Payload: 256}, 0), &leadSearch{}
	limit.roundTrip = roundTrip
	limit.setFloor(0)
	for range 20 {
		delay := time.Duration(limit.bytes) * perByte
		s.round = searchRound{limit: limit.bytes, batches: 1, awaited: 1, overtaken: limit.bytes, delay: delay, silence: delay}
		s.endRound(&limit, int64(delay))
	}
	if blamed := max(s.heldNs, s.boundNs); blamed != 0 {
		t.Errorf("the lead is blamed for %v, although a larger one gave no higher rate", time.Duration(blamed))
	}
}

// A path that turns slow takes the limit down with it. The blame must last until a step of the search has decided.
func TestBlameWhileTheLeadCollapses(t *testing.T) {
	const linger, perByte = 220 * time.Millisecond, 2 * time.Microsecond
	limits := []int64{490_000, 215_000, 107_000, 68_000, 33_000}
	for _, tt := range []struct {
		name       string
		delay      func(limit int64) time.Duration
		failedStep int64 // the limit of a round whose step gains nothing
		heldRounds int64
	}{
		{"the path lingers, whatever the lead", func(int64) time.Duration { return linger }, 0, 5},
		{"a larger lead does not help", func(int64) time.Duration { return linger }, 107_000, 3},
		{"the server sleeps for each byte", func(limit int64) time.Duration { return time.Duration(limit) * perByte }, 0, 2},
	} {
		limit, s := newLeadLimit(&workload.Case{Batch: 1, Payload: 256}, 0), &leadSearch{}
		for _, bytes := range limits {
			delay := tt.delay(bytes)
			limit.bytes = bytes / 2
			if bytes == tt.failedStep {
				s.trying, s.need = true, 2*float64(bytes)/delay.Seconds()
			}
			s.round = searchRound{limit: bytes, batches: 1, awaited: 1, overtaken: bytes, delay: delay, silence: delay}
			s.endRound(&limit, 1) // so that heldNs counts rounds
		}
		if diff := cmp.Diff(tt.heldRounds, s.heldNs); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
