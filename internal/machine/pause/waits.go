package pause

import "time"

// maxWatchedThreads bounds the open files and the cost of a watch that reads the waits every few milliseconds.
const maxWatchedThreads = 128

// waits tells how long the threads of a process have waited for a CPU in some period.
type waits struct{ sum, longest time.Duration }

func (w *waits) add(ofThread time.Duration) {
	w.sum, w.longest = w.sum+ofThread, max(w.longest, ofThread)
}

// onTheClock returns for how long the waits may have held up a goroutine. Their sum says too much on many processors, where
// threads wait at the same time. But a wake-up passes two threads, one after the other: the one that polls, and the one that runs
// the goroutine.
func (w waits) onTheClock(processors int) time.Duration {
	const passes = 2
	return min(w.sum, passes*max(w.longest, w.sum/time.Duration(processors)))
}

// waitTotals holds how long each thread has waited for a CPU since its start, by its id.
type waitTotals map[string]time.Duration

func (t waitTotals) since(before waitTotals) (w waits) {
	for id, total := range t {
		w.add(max(0, total-before[id]))
	}
	return w
}
