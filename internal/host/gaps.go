package host

import (
	"os"
	"os/signal"
	"runtime"
	"time"
)

// Gap is a period during which this whole process did not run, which distorts any measurement in progress. For example,
// a signal stopped the process, its container was frozen, or the machine was suspended or paused.
type Gap struct {
	End time.Time
	// Length may include up to 25 ms (checkInterval) before the gap began. Unless Continued is set, Length excludes
	// time that threads may have spent waiting for a CPU.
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

	// Sampling how long the threads have waited for a CPU costs about 100 us, so the watch does not sample on every
	// check. These are the numbers of checks between two samples.
	checksIfQuiet = 40
	checksIfBusy  = 4

	busyWaitShare = 0.05 // the machine is busy if threads wait for a CPU for more than this share of the time
)

// GapWatch detects gaps by reading the clocks at short intervals, from WatchGaps until Stop.
type GapWatch struct {
	continued  chan os.Signal // receives SIGCONT
	quit, done chan struct{}
	last       clocks // reading at the last check
	gaps       []Gap  // candidates; Stop drops the unconfirmed ones

	lastWaited    time.Duration // total time that all threads had waited for a CPU, at the last sample
	earlierWaited time.Duration // lastWaited of the sample before
	lastSampled   time.Time
}

// clocks is one reading of the clocks.
type clocks struct {
	at   time.Time
	boot time.Duration // keeps counting while the machine is suspended; 0 if the system has no such clock
	cpu  time.Duration // CPU time used by this process
}

// WatchGaps starts watching for gaps, in a goroutine that wakes up 40 times per second.
func WatchGaps() *GapWatch {
	w := &GapWatch{continued: make(chan os.Signal, 1), quit: make(chan struct{}), done: make(chan struct{})}
	w.last = readClocks()
	w.lastWaited, _ = waitedForCPU()
	w.earlierWaited, w.lastSampled = w.lastWaited, w.last.at
	notifyContinued(w.continued)
	go w.run()
	return w
}

// Stop ends the watch and returns the gaps in chronological order.
func (w *GapWatch) Stop() []Gap {
	close(w.quit)
	<-w.done
	signal.Stop(w.continued)
	var gaps []Gap
	for _, g := range w.gaps {
		if g.Continued {
			g.Length = g.lengthWithWaits
		}
		if g.proven || g.Continued {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

func (w *GapWatch) run() {
	defer close(w.done)
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for checksUntilSample := checksIfQuiet; ; checksUntilSample-- {
		select {
		case <-w.quit:
			w.checkClocks()
			if gap := w.recentGap(); gap != nil && !gap.Continued { // its SIGCONT may be on the way
				select {
				case <-w.continued:
					gap.Continued = true
				case <-time.After(maxSignalDelay):
				}
			}
			return
		case <-ticker.C:
			w.checkClocks()
		case <-w.continued:
			w.checkClocks()
			if gap := w.recentGap(); gap != nil {
				gap.Continued = true
			}
		}
		if checksUntilSample == 0 {
			checksUntilSample = w.sampleWaits()
		}
	}
}

// recentGap returns the last gap if a SIGCONT that arrives now may have ended it, and otherwise nil.
func (w *GapWatch) recentGap() *Gap {
	if len(w.gaps) == 0 {
		return nil
	}
	gap := &w.gaps[len(w.gaps)-1]
	if w.last.at.Sub(gap.End) >= maxSignalDelay {
		return nil
	}
	return gap
}

// sampleWaits records how long the threads have waited for a CPU, and returns the number of checks until the next sample.
func (w *GapWatch) sampleWaits() (checks int) {
	waited, _ := waitedForCPU()
	now := time.Now()
	busy := float64(waited-w.lastWaited) > busyWaitShare*float64(now.Sub(w.lastSampled))
	w.earlierWaited, w.lastWaited, w.lastSampled = w.lastWaited, waited, now
	if busy {
		return checksIfBusy
	}
	return checksIfQuiet
}

// checkClocks records a gap if the process stopped running since the previous check.
//
// A late wake-up alone proves nothing, because a busy machine can delay just this goroutine. In that case the process
// has either used CPU time or waited for a CPU. A stopped process does neither, so a gap is elapsed time that is
// explained by neither.
func (w *GapWatch) checkClocks() {
	before, now := w.last, readClocks()
	w.last = now
	elapsed := now.at.Sub(before.at)
	suspended := max(0, now.boot-before.boot-elapsed) // time.Now's monotonic clock omits time in suspend
	// The process can starve this goroutine only by using all its processors, so divide its CPU time by their number.
	processors := min(runtime.GOMAXPROCS(0), runtime.NumCPU())
	running := (now.cpu - before.cpu) / time.Duration(processors)
	notRunning := elapsed + suspended - running
	if notRunning < MinGap {
		return
	}
	waited, known := waitedForCPU()
	if known {
		// Use the older sample: lastWaited may postdate the previous check, and would hide waits since that check.
		waited -= w.earlierWaited
	}
	if length := notRunning - waited; length >= MinGap {
		// If the kernel does not report waits, only a suspend rules out that this goroutine was merely late.
		proven := known || suspended >= MinGap
		w.gaps = append(w.gaps, Gap{End: now.at, Length: length, lengthWithWaits: notRunning, proven: proven})
	}
}

func readClocks() clocks {
	return clocks{at: time.Now(), boot: bootClock(), cpu: cpuTime()}
}
