package drive

import (
	"container/heap"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/alarm"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/clock"
)

// timetable runs the open loops of many generators for one phase. A generator that waits for its next batch is only an entry
// here: it has no goroutine, whose stack the collector would scan, and no timer. When it is due, a worker publishes for it.
// A new worker starts whenever none is idle, so a publisher that the server blocks holds up no other.
type timetable struct {
	clock *clock.Clock
	alarm *alarm.Alarm // wakes dispatch

	due     chan *departure // to an idle worker
	idle    atomic.Int32    // workers
	workers sync.WaitGroup

	mu         sync.Mutex
	waiting    departures
	unfinished int   // generators that wait or are with a worker
	ringsAt    int64 // when dispatch wakes up; 0 while it is awake
}

const (
	// minForTimetable is the number of publishers from which they share a timetable. Fewer sleep on their own, which saves each
	// batch the handover to a worker.
	minForTimetable = 65
	maxIdleWorkers  = 8
)

// departure is the next batch of one generator.
type departure struct {
	*generator
	state    publishState
	intended int64
	err      error // what has ended the generator's phase
}

func (d *departure) wakeAt() int64 { return d.intended - d.state.brake.pause }

// over reports whether the generator's phase ends without this batch.
func (d *departure) over(ctx context.Context) bool {
	s := &d.state
	return d.err != nil || d.stop.Load() || ctx.Err() != nil || s.over() || s.limit.reached(s.published, d.intended)
}

func newTimetable(clock *clock.Clock, a *alarm.Alarm) *timetable {
	return &timetable{clock: clock, alarm: a, due: make(chan *departure)}
}

// run is generator.run for all generators, with the open loop of c. It returns the error of each, and closes the alarm.
func (t *timetable) run(ctx context.Context, generators []*generator, c *workload.Case, limitOf func(i int) limit) []error {
	defer t.alarm.Close()
	defer context.AfterFunc(ctx, t.interrupt)()
	all := make([]departure, len(generators))
	for i, g := range generators {
		all[i] = departure{generator: g, state: g.newPublishState(c, limitOf(i))}
		all[i].intended = all[i].state.schedule.Next()
		t.waiting = append(t.waiting, &all[i])
	}
	heap.Init(&t.waiting)
	t.unfinished = len(all)
	start := t.clock.Now() // only now, so that the preparations make no batch late
	for i := range all {
		all[i].state.begin(start)
		all[i].intended += all[i].state.start
	}

	t.dispatch(ctx)
	close(t.due)
	t.workers.Wait()
	errs := make([]error, len(all))
	for i := range all {
		errs[i] = all[i].err
	}
	return errs
}

// dispatch passes each generator to a worker when it is due, until all have finished.
func (t *timetable) dispatch(ctx context.Context) {
	for d := t.next(ctx); d != nil; d = t.next(ctx) {
		if d.over(ctx) { // all may end at once, and few of them need a worker to wait for acks
			if d.settleFinished(ctx); d.pending.len() == 0 {
				t.finish()
				continue
			}
		}
		if t.idle.Load() == 0 { // after a delay, thousands may be due, and the workers are not blocked but have yet to run
			runtime.Gosched()
		}
		select {
		case t.due <- d:
			t.idle.Add(-1)
		default:
			t.workers.Go(func() { t.work(ctx, d) })
		}
	}
}

// next waits for a generator that is due or over. It returns nil when all have finished.
func (t *timetable) next(ctx context.Context) *departure {
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.unfinished > 0 {
		now := t.clock.Now()
		wakeAt := now + int64(time.Hour)
		if len(t.waiting) > 0 {
			if wakeAt = t.waiting[0].wakeAt(); wakeAt <= now || t.waiting[0].over(ctx) {
				return heap.Pop(&t.waiting).(*departure)
			}
		}
		t.ringsAt = wakeAt
		t.alarm.Set(time.Duration(wakeAt - now))
		t.mu.Unlock()
		t.alarm.Wait()
		t.mu.Lock()
		t.ringsAt = 0
	}
	return nil
}

func (t *timetable) work(ctx context.Context, d *departure) {
	for ; d != nil; d = <-t.due {
		t.serve(ctx, d)
		if t.idle.Load() >= maxIdleWorkers {
			return
		}
		t.idle.Add(1)
	}
}

// serve publishes the batches of d that are due. Then d waits for its next one, or finishes.
func (t *timetable) serve(ctx context.Context, d *departure) {
	for !d.over(ctx) {
		if d.wakeAt() > t.clock.Now() {
			t.enter(ctx, d)
			return
		}
		d.err = d.publishBatch(ctx, &d.state, d.intended)
		d.settleFinished(ctx)
		d.intended = d.state.nextDue()
	}
	d.settleAll(ctx)
	t.finish()
}

func (t *timetable) enter(ctx context.Context, d *departure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	heap.Push(&t.waiting, d)
	if d.over(ctx) { // it has missed the interrupt
		t.wakeByLocked(0)
	} else {
		t.wakeByLocked(d.wakeAt())
	}
}

func (t *timetable) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.unfinished--; t.unfinished == 0 {
		t.wakeByLocked(0)
	}
}

// interrupt makes the timetable notice that all generators were told to end. Any goroutine may call it, at any time.
func (t *timetable) interrupt() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wakeByLocked(0)
}

// wakeByLocked makes sure that dispatch sleeps no longer than until the given time.
func (t *timetable) wakeByLocked(at int64) {
	if at < t.ringsAt {
		t.ringsAt = at
		t.alarm.Set(time.Duration(at - t.clock.Now()))
	}
}

// departures is a heap with the earliest departure first.
type departures []*departure

func (h *departures) Len() int           { return len(*h) }
func (h *departures) Less(i, j int) bool { return (*h)[i].intended < (*h)[j].intended }
func (h *departures) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *departures) Push(d any)         { *h = append(*h, d.(*departure)) }

func (h *departures) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	*h = (*h)[:last]
	return d
}
