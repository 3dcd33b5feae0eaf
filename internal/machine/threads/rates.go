package threads

import (
	"math"
	"slices"
	"time"
)

const (
	// A rate is the median of rateReadings, which a collection or a pause of the machine does not move.
	rateReadings = 7
	// A rate is higher than another if it exceeds it by this factor. An open loop has the same rate on any number of threads.
	higherRate = 1.05
	// Rates that differ by this factor are those of different loads.
	otherLoad = 2
)

// rateWatch compares the message rates on one thread and on all. Under a load that waits for the server, they tell which is faster.
// CPU time and run queue cannot: a lone message for ten subscribers keeps a thread as busy, and its queue as long, as ten publishers do.
type rateWatch struct {
	recent   [rateReadings]float64
	readings int           // since the last switch
	now      float64       // 0 until there are rateReadings
	before   float64       // the rate at the last switch; 0 if unknown
	peak     float64       // since the last switch
	lead     time.Duration // for which one thread yet counts as the faster
}

func (w *rateWatch) add(r reading, onAll bool) {
	w.recent[w.readings%rateReadings] = r.rate
	if w.readings++; w.readings >= rateReadings {
		sorted := w.recent
		slices.Sort(sorted[:])
		w.now = sorted[rateReadings/2]
		w.peak = max(w.peak, w.now)
	}
	if onAll || r.cpus >= busyCPUs { // a rate says little of a thread that waits most of the time
		w.lead = max(0, w.lead-r.elapsed)
	}
	if onAll && w.hasLost() || !onAll && w.hasGained() {
		w.lead = calmTime
	}
}

func (w *rateWatch) hasLost() bool { return w.now > 0 && w.before > higherRate*w.now }
func (w *rateWatch) hasGained() bool {
	return w.now > higherRate*w.before && w.now < otherLoad*w.before
}

// hasEbbed reports whether a lighter load has followed the one that caused the last switch.
func (w *rateWatch) hasEbbed() bool { return otherLoad*w.now < w.peak }

func (w *rateWatch) oneIsFaster() bool { return w.lead > 0 }

// forget drops what is known of a load that has ended.
func (w *rateWatch) forget() { w.before, w.peak, w.lead = 0, 0, 0 }

// isKnown reports whether r may be of the load under which one thread is the faster.
func (w *rateWatch) isKnown(r reading) bool {
	return w.oneIsFaster() && r.rate < otherLoad*w.before && otherLoad*r.rate > w.before
}

// latest is the lowest rate of the last stepReadings, which are all that a step of the load leaves.
func (w *rateWatch) latest() float64 {
	lowest := math.Inf(1)
	for back := 1; back <= stepReadings; back++ {
		lowest = min(lowest, w.recent[(w.readings+rateReadings-back)%rateReadings])
	}
	return lowest
}

// switched begins the rate of the other number of threads. One thread gets the time to show its own.
func (w *rateWatch) switched(toAll bool) {
	*w = rateWatch{before: max(w.now, w.latest())}
	if !toAll && w.before > 0 {
		w.lead = calmTime
	}
}
