package pause

import (
	"maps"
	"math"
	"os"
	"os/signal"
	"runtime"
	"time"
)

// Gap is a period during which this whole process did not run, which distorts any measurement in
// progress. For example, a signal stopped the process, its container was frozen, or the machine was
// suspended or paused.
type Gap struct {
	End time.Time
	// Length may include about 25 ms (checkInterval) before the gap began. Unless Continued is set,
	// Length excludes time that threads may have spent waiting for a CPU.
	Length    time.Duration
	Continued bool // the gap was ended by SIGCONT, the signal that resumes a stopped process

	lengthWithWaits time.Duration // like Length, but always including possible waits for a CPU
	proven          bool          // cannot be a mere scheduling delay, so it is reported even without SIGCONT
}

// MinGap is the shortest gap that is reported.
const MinGap = 50 * time.Millisecond

const (
	checkInterval  = MinGap / 2             // how often the watch reads the clocks
	maxSignalDelay = 250 * time.Millisecond // how long after the end of a gap its SIGCONT may arrive
)

// GapWatch detects gaps by reading the clocks at short intervals, from WatchGaps until Stop.
//
// A late reading alone proves nothing, because a busy machine can delay just the goroutine that
// reads. But then the process has either used CPU time or waited for a CPU, and a stopped process
// does neither. So a gap is the time between two readings that is left unexplained:
//
//	gap = time passed - time running - time waiting for a CPU
type GapWatch struct {
	sigcont chan os.Signal
	quit    chan struct{} // closed by Stop
	done    chan struct{} // closed when the goroutine has ended

	// These fields belong to the goroutine until done is closed.
	last       clocks // reading at the last check
	waits      waitSamples
	candidates []Gap // Stop reports those that are proven or were ended by SIGCONT
}

// WatchGaps starts watching for gaps, in a goroutine that wakes up 40 times per second: together with delays, unless that is nil.
func WatchGaps(delays *DelayWatch) *GapWatch {
	w := &GapWatch{
		sigcont: make(chan os.Signal, 1),
		quit:    make(chan struct{}),
		done:    make(chan struct{}),
		last:    readClocks(),
	}
	w.waits = firstWaitSample(w.last.at)
	notifyContinued(w.sigcont)
	go w.run(delays)
	return w
}

// Stop ends the watch and returns the gaps in chronological order.
func (w *GapWatch) Stop() []Gap {
	close(w.quit)
	<-w.done
	signal.Stop(w.sigcont)
	var gaps []Gap
	for _, g := range w.candidates {
		if g.Continued {
			g.Length = g.lengthWithWaits
		}
		if g.proven || g.Continued {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// run checks the clocks on every tick, on every SIGCONT, and once more at the end.
func (w *GapWatch) run(delays *DelayWatch) {
	defer close(w.done)
	defer w.waits.threads.close()
	ticks, stop := delays.Tick(checkInterval)
	defer stop()
	for checksUntilSample := checksPerQuietSample; ; checksUntilSample-- {
		select {
		case <-w.quit:
			w.checkClocks()
			w.awaitLateSignal()
			return
		case <-ticks:
			w.checkClocks()
		case <-w.sigcont:
			w.checkClocks()
			if gap := w.recentGap(); gap != nil {
				gap.Continued = true
			}
		}
		if checksUntilSample == 0 {
			checksUntilSample = w.waits.sample()
		}
	}
}

// checkClocks records a candidate if at least MinGap since the previous check is unexplained.
func (w *GapWatch) checkClocks() {
	before := w.last
	w.last = readClocks()
	processors := min(before.threads, w.last.threads, runtime.NumCPU())
	if gap, found := gapBetween(before, w.last, processors, w.waits.recent); found {
		w.candidates = append(w.candidates, gap)
	}
}

// gapBetween returns the time between two readings of the clocks that neither running nor waiting
// for a CPU explains, if that is at least MinGap. It calls recentWaits only if it needs to.
func gapBetween(before, now clocks, processors int, recentWaits func() (waits, bool)) (Gap, bool) {
	elapsed := now.at.Sub(before.at)
	elapsedWithSuspend := now.boot - before.boot
	suspended := max(0, elapsedWithSuspend-elapsed)

	// The process can starve this goroutine only by using all its processors. With four of them,
	// 100 ms of CPU time explain a delay of 25 ms.
	running := (now.cpu - before.cpu) / time.Duration(processors)

	notRunning := elapsed + suspended - running
	if notRunning < MinGap {
		return Gap{}, false
	}
	waited, waitsKnown := recentWaits()
	unexplained := notRunning - waited.onTheClock(processors)
	if unexplained < MinGap {
		return Gap{}, false
	}
	return Gap{
		End:             now.at,
		Length:          unexplained,
		lengthWithWaits: notRunning,
		// If the kernel does not report waits, only a suspend rules out a scheduling delay.
		proven: waitsKnown || suspended >= MinGap,
	}, true
}

// awaitLateSignal gives the SIGCONT of a gap that has only just ended the time to arrive.
func (w *GapWatch) awaitLateSignal() {
	gap := w.recentGap()
	if gap == nil || gap.Continued {
		return
	}
	select {
	case <-w.sigcont:
		gap.Continued = true
	case <-time.After(maxSignalDelay):
	}
}

// recentGap returns the last candidate if a SIGCONT that arrives now may have ended it, or else nil.
func (w *GapWatch) recentGap() *Gap {
	if len(w.candidates) == 0 {
		return nil
	}
	gap := &w.candidates[len(w.candidates)-1]
	if w.last.at.Sub(gap.End) >= maxSignalDelay {
		return nil
	}
	return gap
}

// clocks is one reading of the clocks.
type clocks struct {
	at   time.Time     // its monotonic clock stands still while the machine is suspended
	boot time.Duration // keeps counting while the machine is suspended; 0 if the system has no such clock
	cpu  time.Duration // CPU time used by this process

	threads int // GOMAXPROCS, which a broker changes with its load
}

func readClocks() clocks {
	return clocks{at: time.Now(), boot: bootClock(), cpu: cpuTime(), threads: runtime.GOMAXPROCS(0)}
}

// waitSamples tells a GapWatch how long the threads of this process have recently waited for a CPU.
// Reading the kernel's running totals costs a system call for each thread, so they are not sampled on
// every check of the clocks.
type waitSamples struct {
	threads  *threadWaits
	present  waitTotals // reused by recent
	latest   waitTotals // at the latest sample
	latestAt time.Time
	previous waitTotals // at the sample before
}

const (
	// The machine is busy if threads wait for a CPU for more than this share of the time.
	busyWaitShare = 0.05

	// The number of checks from one sample to the next, on a quiet and on a busy machine.
	checksPerQuietSample = 40
	checksPerBusySample  = 4
)

func firstWaitSample(now time.Time) waitSamples {
	threads, total := openThreadWaits(math.MaxInt), waitTotals{}
	threads.read(total)
	return waitSamples{threads: threads, present: maps.Clone(total), latest: total, latestAt: now, previous: maps.Clone(total)}
}

// sample records the current total, and returns the number of checks until the next sample is due.
func (s *waitSamples) sample() (checks int) {
	s.previous, s.latest = s.latest, s.previous
	s.threads.read(s.latest)
	now := time.Now()
	waited := s.latest.since(s.previous).sum
	elapsed := now.Sub(s.latestAt)
	s.latestAt = now

	if float64(waited) > busyWaitShare*float64(elapsed) {
		return checksPerBusySample
	}
	return checksPerQuietSample
}

// recent returns the time waited in a period that covers everything since the previous check. It
// counts from the older sample, because the latest one may have been taken after that check. known
// is false if the kernel does not report waits.
func (s *waitSamples) recent() (waited waits, known bool) {
	known = s.threads.read(s.present)
	return s.present.since(s.previous), known
}
