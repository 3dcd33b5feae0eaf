package pause

import (
	"runtime"
	"runtime/metrics"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/alarm"
)

// wakeupsPerSample is how often a DelayWatch reads the counters that cost more than a clock, while it is on time.
const wakeupsPerSample = 5

// DelayWatch measures how late this process reacts, as jHiccup does: a goroutine sleeps again and again, and notes when it
// wakes up late. On Linux its alarm takes the way of a message, through the kernel's scheduler, the network poller and Go's
// run queue. So it meets whatever would have held up a message.
type DelayWatch struct {
	now     func() int64
	quit    atomic.Bool
	running sync.WaitGroup
	alarm   *alarm.Alarm
	tickers tickers

	movableDue atomic.Int64 // the time of the next wake-up; 0 once a lull has moved it

	// These fields belong to the goroutine while it runs.
	threads    *threadWaits
	processors int
	cycles     [1]metrics.Sample // of the collector
	sampledAt  int64
	wokeAt     int64
	ran        time.Duration // the CPU time at wokeAt
	carried    time.Duration // waits for a CPU that were read too early

	mu   sync.Mutex // guards the list of seen against Since
	seen Delays
}

// WatchDelays starts a watch whose times are those of now, in ns. It needs real time, and so cannot run in testing/synctest.
//
// It calls the followers at each wake-up, so that they need none of their own. They must not block.
func WatchDelays(now func() int64, followers ...func(now int64)) *DelayWatch {
	w := newDelayWatch(now)
	w.alarm.Set(WakeEvery)
	w.running.Go(func() {
		for {
			w.alarm.Wait()
			w.wake()
			for _, follow := range followers {
				follow(now())
			}
			if w.quit.Load() {
				return
			}
		}
	})
	return w
}

func newDelayWatch(now func() int64) *DelayWatch {
	w := &DelayWatch{
		now: now, alarm: alarm.New(), threads: openThreadWaits(maxWatchedThreads), processors: min(runtime.GOMAXPROCS(0), runtime.NumCPU()),
		cycles: [1]metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}},
	}
	metrics.Read(w.cycles[:])
	w.threads.sinceLastCall()
	w.wokeAt, w.ran = now(), cpuTime()
	return w
}

// Stop ends the watch at its next wake-up, and returns what it has seen.
func (w *DelayWatch) Stop() *Delays {
	w.quit.Store(true)
	w.running.Wait()
	w.alarm.Close()
	w.threads.close()
	return &w.seen
}

// Since lists the delays so far that have ended after at.
func (w *DelayWatch) Since(at int64) *Delays {
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := w.seen.Listed
	first := sort.Search(len(listed), func(i int) bool { return listed[i].To > at })
	return &Delays{Listed: slices.Clone(listed[first:])}
}

// wake notes a wake-up and sets the alarm for the next. Each is due WakeEvery after the one before, so a delay that strikes
// while the watch is awake is seen too.
func (w *DelayWatch) wake() {
	due, ranBefore := w.wokeAt+int64(WakeEvery), w.ran
	w.wokeAt = w.now()
	w.alarm.Set(WakeEvery)
	w.movableDue.Store(w.wokeAt + int64(WakeEvery))
	w.tickers.tick(w.wokeAt)
	w.seen.Wakeups++
	late := time.Duration(w.wokeAt - due)
	w.ran = cpuTime()
	if late < MinDelay && w.seen.Wakeups%wakeupsPerSample != 0 {
		return
	}
	waited := w.threads.sinceLastCall().onTheClock(w.processors)
	w.mu.Lock()
	defer w.mu.Unlock()
	if late >= MinDelay {
		w.seen.add(due, w.wokeAt, causeOf(late, w.ran-ranBefore, waited+w.carried, w.processors))
	}
	w.carried = 0
	if w.now()-w.wokeAt >= int64(MinDelay) { // held up just now, which only the next wake-up shows
		w.carried = waited
	}
	w.noteCollection()
}

// noteCollection puts a recent delay of a busy process down to the collector, if a cycle has ended since the previous call.
func (w *DelayWatch) noteCollection() {
	before := w.cycles[0].Value.Uint64()
	metrics.Read(w.cycles[:])
	if last := w.seen.lastSince(w.sampledAt); last != nil && last.Cause == Busy && w.cycles[0].Value.Uint64() > before {
		last.Cause = Collecting
	}
	w.sampledAt = w.wokeAt
}
