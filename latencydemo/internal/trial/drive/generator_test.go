package drive

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"felix/internal/racetest"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/system"
	"felix/latencydemo/internal/trial/plan"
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

func (k *taker) PublishFunc(_ context.Context, _ int, sizes []int, fill func([][]byte), _ workload.Acks) (system.Ack, error) {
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
	return newGenerator(&c, 0, k, clock, sender, 1), sender, clock
}

// The generator must not allocate in a flood. Its allocations would look like those of the broker or the client.
func TestGeneratorDoesNotAllocate(t *testing.T) {
	racetest.Slow(t)
	g, _, _ := newFlood(t, 4096, 64, &taker{})
	flood := func(batches int64) float64 {
		return testing.AllocsPerRun(20, func() {
			if err := g.run(t.Context(), measure.PhaseMeasure, limit{maxMessages: 64 * batches, endAt: 1 << 62}); err != nil {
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
		if err := g.run(t.Context(), measure.PhaseMeasure, limit{maxMessages: 400, endAt: 1 << 62}); err == nil {
			t.Errorf("made %v: no error", made)
		}
		r := sender.Result()
		if r.Offered != 12 || r.Published != 8 || r.Failed["no more"] != 4 || r.PublishedBytes != 8*256 {
			t.Errorf("made %v: offered %d, published %d (%d bytes), failed %v; want 12, 8 (2048), 4", made, r.Offered, r.Published, r.PublishedBytes, r.Failed)
		}
	}
}

// diary is a publisher that takes a millisecond for a batch, and writes down when it began.
type diary struct {
	taker
	clock *clock.Clock
	times []int64
}

func (d *diary) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks) (system.Ack, error) {
	d.times = append(d.times, d.clock.Now())
	time.Sleep(time.Millisecond)
	return d.taker.PublishFunc(ctx, stream, sizes, fill, acks)
}

// Generators that take turns must not publish at the same time, and each must get its turns.
func TestTurnsDoNotOverlap(t *testing.T) {
	const turns = 4
	diaries := make([]diary, 2)
	var wg sync.WaitGroup
	for i := range diaries {
		d := &diaries[i]
		g, _, clock := newFlood(t, 256, 1, &d.taker)
		d.clock = clock
		g.pub, g.turn = d, plan.Turn{Number: i + 1, Of: len(diaries)}
		wg.Go(func() {
			if err := g.run(t.Context(), measure.PhaseMeasure, limit{maxMessages: 1 << 40, duration: 2 * turns * plan.TurnTime}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for i, d := range diaries {
		outside := 0
		for _, at := range d.times {
			if turn := at / int64(plan.TurnTime) % int64(len(diaries)); turn != int64(i) {
				outside++
			}
		}
		// A busy machine can stop a generator after it has looked at the clock.
		if n := len(d.times); n < turns || outside > 2+n/20 {
			t.Errorf("generator %d published %d times, %d of them outside its turns", i+1, n, outside)
		}
	}
}
