package drive

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// taker is a publisher that accepts every batch at once.
type taker struct {
	at    time.Time
	rooms [][]byte
	// fail is the number of the batch that is refused; 0: none. made says whether the messages of that batch are
	// written before.
	fail int
	made bool
	n    int
}

func (k *taker) PublishFunc(_ context.Context, _ int, sizes []int, fill func([][]byte), _ workload.Acks) (driver.Ack, error) {
	k.n++
	refused := k.n == k.fail
	if !refused || k.made {
		fill(k.rooms[:len(sizes)])
	}
	if refused {
		return nil, errors.New("no more")
	}
	return k, nil
}
func (k *taker) At() time.Time              { return k.at }
func (k *taker) Wait(context.Context) error { return nil }

// newFlood returns a generator that publishes batches of the given shape as fast as k accepts them.
func newFlood(t *testing.T, payload, batch int, k *taker) (*generator, *measure.Sender, *clock.Clock) {
	t.Helper()
	c, err := workload.Case{Payload: payload, Batch: batch, Load: workload.LoadFlood}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	sender, err := measure.NewSender(measure.SenderConfig{Streams: 1, PayloadLen: payload})
	if err != nil {
		t.Fatal(err)
	}
	k.at, k.rooms = time.Now(), make([][]byte, batch)
	for i := range k.rooms {
		k.rooms[i] = make([]byte, payload)
	}
	clock := clock.New()
	g := newGenerator(&c, 0, k, clock, sender, 1)
	g.shapes, g.alarms = batchShapes(&runplan.Plan{Spec: runplan.Spec{Case: c, Sizes: runplan.Sizes{Seed: 1}}}), &alarms{}
	g.changed = make(changeFlags, 1)
	t.Cleanup(g.alarms.close)
	return g, sender, clock
}

// The generator must not allocate in a flood. Its allocations would look like those of the broker or the client.
func TestGeneratorDoesNotAllocate(t *testing.T) {
	racetest.Slow(t)
	g, _, _ := newFlood(t, 4096, 64, &taker{})
	flood := func(batches int64) float64 {
		return testing.AllocsPerRun(20, func() {
			if err := g.run(t.Context(), stamped.PhaseMeasure, limit{maxMessages: 64 * batches, endAt: 1 << 62}); err != nil {
				t.Fatal(err)
			}
		})
	}
	// A phase may allocate, but a batch may not.
	if one, thousand := flood(1), flood(1000); thousand > one+10 {
		t.Errorf("%.0f allocations for a phase of 1,000 batches, %.0f for one of 1; want the same", thousand, one)
	}
}

// A batch that the client refuses was still due. It must count as offered and as failed, whether its messages were
// written or not.
func TestGeneratorCountsWhatIsRefused(t *testing.T) {
	for _, made := range []bool{false, true} {
		g, sender, _ := newFlood(t, 256, 4, &taker{fail: 3, made: made})
		sender.Mark()
		if err := g.run(t.Context(), stamped.PhaseMeasure, limit{maxMessages: 400, endAt: 1 << 62}); err == nil {
			t.Errorf("made %v: no error", made)
		}
		r := sender.Result()
		if r.Offered != 12 || r.Published != 8 || r.Failed["no more"] != 4 || r.PublishedBytes != 8*256 {
			t.Errorf("made %v: offered %d, published %d (%d bytes), failed %v; want 12, 8 (2048), 4", made, r.Offered, r.Published, r.PublishedBytes, r.Failed)
		}
	}
}

// Publishers that a stall held up beyond the end gave up at once. So the stall was missing from the latencies, and lowered the rate.
func TestWhatWasDueIsStillSent(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for _, tt := range []struct {
		name        string
		stall, each time.Duration // the time of a publish at 3 s, and of any other
		want        int           // messages of a publisher, of which 40 are due
	}{
		{"a stall across the end", 2 * s, 0, 40},
		{"a little too slow", 0, 120 * ms, 40},
		{"far too slow", 0, 500 * ms, 9},
	} {
		for _, size := range []int{1, minForTimetable} {
			synctest.Test(t, func(t *testing.T) {
				c, err := workload.Case{Publishers: size, Rate: 10 * float64(size)}.Resolve()
				if err != nil {
					t.Fatal(err)
				}
				plan := &runplan.Plan{Spec: runplan.Spec{Case: c, Sizes: runplan.Sizes{Duration: 4 * s, IdleTimeout: 5 * s}}}
				system := &stalling{began: time.Now(), stall: tt.stall, each: tt.each}
				pubs := &publishers{plan: plan, clock: clock.New(), system: system, shapes: batchShapes(plan), changed: make(changeFlags, size)}
				for i := range size {
					if err := pubs.addGenerator(i, 1); err != nil {
						t.Fatal(err)
					}
					pubs.generators[i].sender.Mark()
				}
				done, err := pubs.Measure(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff([]int64{int64(tt.want * size)}, done.Counts); diff != "" {
					t.Errorf("%s, %d publishers:\n%s", tt.name, size, diff)
				}
			})
		}
	}
}

// stalling is a system whose publishes each take a while, and which accepts none for some time from 3 s on.
type stalling struct {
	crowd
	began       time.Time
	stall, each time.Duration
}

func (s *stalling) Publisher(int) driver.Publisher { return s }

func (s *stalling) PublishFunc(_ context.Context, _ int, sizes []int, fill func([][]byte), _ workload.Acks) (driver.Ack, error) {
	if into := time.Since(s.began) - 3*time.Second; into >= 0 {
		time.Sleep(s.stall - into)
	}
	time.Sleep(s.each)
	fill([][]byte{make([]byte, sizes[0])})
	return driver.Accepted, nil
}

// diary is a publisher that takes a millisecond for a batch, and writes down when it began.
type diary struct {
	taker
	clock *clock.Clock
	times []int64
	sent  []int64 // the timestamp in the first message of each batch
}

func (d *diary) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks) (driver.Ack, error) {
	d.times = append(d.times, d.clock.Now())
	time.Sleep(time.Millisecond)
	ack, err := d.taker.PublishFunc(ctx, stream, sizes, fill, acks)
	stamp, _ := stamped.ParseStamp(d.rooms[0])
	d.sent = append(d.sent, stamp.Sent)
	return ack, err
}

// newDiary returns a generator that publishes to a diary.
func newDiary(t *testing.T, batch int) (*generator, *diary) {
	d := &diary{}
	g, _, clock := newFlood(t, 256, batch, &d.taker)
	d.clock = clock
	g.pub = d
	return g, d
}

func publish(t *testing.T, g *generator, lim limit) {
	t.Helper()
	lim.endAt = noDeadline
	if err := g.run(t.Context(), stamped.PhaseMeasure, lim); err != nil {
		t.Fatal(err)
	}
}

// A generator that takes turns must publish only in its own, and must get them.
func TestTurnsDoNotOverlap(t *testing.T) {
	const turns, trials = 4, 2
	for i := range trials {
		synctest.Test(t, func(t *testing.T) {
			g, d := newDiary(t, 1)
			g.turn = runplan.Turn{Number: i + 1, Of: trials}
			publish(t, g, limit{maxMessages: unlimited, duration: trials * turns * runplan.TurnTime})
			for _, at := range d.times {
				if turn := at / int64(runplan.TurnTime) % trials; turn != int64(i) {
					t.Fatalf("generator %d published in turn %d", i+1, turn+1)
				}
			}
			if n := len(d.times); n < turns*48 {
				t.Errorf("generator %d published %d times, want 49 times a turn", i+1, n)
			}
		})
	}
}

// An open loop publishes at its rate, and a canary's rate holds a flood to the same pace.
func TestPace(t *testing.T) {
	for name, set := range map[string]func(*generator){
		"open loop": func(g *generator) { g.plan.Load, g.plan.Rate = workload.LoadOpen, 500 },
		"canary":    func(g *generator) { g.canary.Rate = 500 },
	} {
		synctest.Test(t, func(t *testing.T) {
			g, d := newDiary(t, 10)
			set(g)
			publish(t, g, limit{maxMessages: 95})
			if len(d.times) != 10 {
				t.Fatalf("%s: %d batches, want 10", name, len(d.times))
			}
			for i, at := range d.times {
				if got, want := time.Duration(at-d.times[0]), time.Duration(i)*20*time.Millisecond; got != want {
					t.Errorf("%s: batch %d after %v, want %v", name, i, got, want)
				}
			}
		})
	}
}

// A canary's delay comes after the timestamp, so it counts as latency. Its pause comes before. Both wait in a busy loop,
// which needs the real clock, but a busy machine can only make them longer.
func TestWhereACanaryWaits(t *testing.T) {
	const wait = 3 * time.Millisecond
	g, d := newDiary(t, 1)
	g.canary = runplan.Canary{Delay: wait}
	publish(t, g, limit{maxMessages: 1})
	if got := time.Duration(d.times[0] - d.sent[0]); got < wait {
		t.Errorf("published %v after the timestamp, want a delay of %v", got, wait)
	}
	g, d = newDiary(t, 1)
	g.canary = runplan.Canary{Pause: wait}
	publish(t, g, limit{maxMessages: 2})
	if got := time.Duration(d.sent[1] - d.times[0]); got < wait {
		t.Errorf("the timestamp is %v after the previous publish, want a pause of %v", got, wait)
	}
}
