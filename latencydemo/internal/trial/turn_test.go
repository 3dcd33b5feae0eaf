package trial

import (
	"context"
	"sync"
	"testing"
	"time"

	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/system"
)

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
		g.pub, g.turn = d, Turn{Number: i + 1, Of: len(diaries)}
		wg.Go(func() {
			if err := g.run(t.Context(), measure.PhaseMeasure, limit{maxMessages: 1 << 40, duration: 2 * turns * turnTime}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for i, d := range diaries {
		outside := 0
		for _, at := range d.times {
			if turn := at / int64(turnTime) % int64(len(diaries)); turn != int64(i) {
				outside++
			}
		}
		// A busy machine can stop a generator after it has looked at the clock.
		if n := len(d.times); n < turns || outside > 2+n/20 {
			t.Errorf("generator %d published %d times, %d of them outside its turns", i+1, n, outside)
		}
	}
}
