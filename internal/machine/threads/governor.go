package threads

import "time"

const (
	interval = 20 * time.Millisecond

	// One thread does not suffice if it is full, or if it is busy and work queues up behind it. The latter is the case under a load
	// that waits for the server, and so never fills it. Lone messages in a closed loop have a run queue of about 0.2
	// for each subscriber, so the rates must confirm that more threads help: see rateWatch.
	// Waiting for a CPU does not count: if none is free, more threads could only take time from other programs.
	fullCPUs, busyCPUs = 0.85, 0.65
	longQueue          = 0.8
	// A step of the load shows sooner, as stepReadings in a row of stepCPUs. Fewer may be a garbage collection.
	stepCPUs, stepReadings = 0.9, 3
	// A load that is known to be faster on one thread stays there until that thread never waits.
	saturatedCPUs = 0.97
	// smoothing is the weight of a reading in the mean load, which so covers about 150 ms.
	smoothing = 1.0 / 8

	// A load that stays below lightCPUs for calmTime fits on one thread.
	lightCPUs = 0.35
	calmTime  = 500 * time.Millisecond

	// Idle threads spin, so a load that stays below unclearCPUs and shortQueue may fit as well. So may one that has ebbed, or takes
	// less than a CPU. Only a try tells. One that fails within trialTime makes the hold before the next one longer, so that a load
	// near the threshold settles on all threads.
	unclearCPUs, shortQueue = 1.5, 0.6
	trialTime               = 30 * time.Second
	firstHold, longestHold  = 30 * time.Second, 8 * time.Minute
	holdFactor              = 4
)

const (
	// Work that never waits keeps the only thread from all messages, and the process cannot take more meanwhile. A message goes to
	// every subscription at once, and a collection visits the goroutines of every connection. So there must be few of them.
	fewClients = 256

	// shrunkTime keeps a server whose size wavers around a limit on all threads.
	shrunkTime = 2 * time.Second
	// largeInterval replaces interval in a large server, whose load decides nothing.
	largeInterval = time.Second
)

func (r reading) isLarge() bool { return r.size.Clients > fewClients }

// A handshake holds a thread for about a millisecond. One thread takes calmHandshakes a second, which is a tenth of its time. Those
// beyond that add up, and make a storm from stormFrom on. The sum stops at stormPeak, so that a storm is over 0.2 s after its last one.
const calmHandshakes, stormFrom, stormPeak = 100, 4, 24

// governor decides whether a process needs all threads. The zero value begins with one.
type governor struct {
	load       loadWatch
	untilSmall time.Duration // for which the process must yet stay small
	handshakes float64       // the sum of those beyond calmHandshakes
}

// needsAll takes the next reading.
func (g *governor) needsAll(r reading) bool {
	g.untilSmall = max(0, g.untilSmall-r.elapsed)
	if r.isLarge() {
		g.untilSmall = shrunkTime
	}
	g.handshakes = min(max(0, g.handshakes+float64(r.handshakes)-calmHandshakes*r.elapsed.Seconds()), stormPeak)
	storm := g.handshakes > stormFrom
	if !storm && !r.borrowed { // or else the reading says nothing of the messages
		g.load.add(r)
	}
	return storm || g.load.heavy || g.untilSmall > 0
}

// loadWatch decides whether the sustained load is too much for one thread.
type loadWatch struct {
	heavy         bool
	since         time.Duration // heavy has changed
	cpus, queue   float64       // smoothed
	full          int           // readings in a row
	calm, unclear time.Duration // for which the load has been so
	trying        bool          // one thread, under a load that has not been light since
	hold          time.Duration // on all threads, before the next try
	rates         rateWatch
}

func (w *loadWatch) add(r reading) {
	w.since += r.elapsed
	w.cpus += smoothing * (r.cpus - w.cpus)
	w.queue += smoothing * (min(r.queue, 2*longQueue) - w.queue) // or a pause of the machine would decide
	w.rates.add(r, w.heavy)
	w.full = streak(w.full, 1, !w.heavy && r.cpus >= stepCPUs && !w.rates.isKnown(r))
	w.calm = streak(w.calm, r.elapsed, w.cpus < lightCPUs)
	usesOne := w.cpus < stepCPUs && w.rates.now > 0
	mayFit := w.heavy && w.cpus < unclearCPUs && (w.queue < shortQueue || usesOne || w.rates.hasEbbed())
	w.unclear = streak(w.unclear, r.elapsed, mayFit)
	if w.calm >= calmTime {
		w.rates.forget()
	}
	if w.calm >= calmTime || !w.heavy && (w.calm > 0 || w.since >= trialTime) {
		w.heavy, w.trying, w.hold = false, false, 0
	}
	isFull := w.full >= stepReadings || w.cpus >= saturatedCPUs
	isPressed := w.cpus >= fullCPUs || w.cpus >= busyCPUs && w.queue >= longQueue
	threadsHarm := w.cpus < unclearCPUs && w.rates.oneIsFaster()
	switch {
	case w.heavy && w.since >= w.hold && (w.unclear >= calmTime || threadsHarm):
		w.rates.switched(false)
		w.heavy, w.since, w.trying = false, 0, true
		w.cpus = min(w.cpus, busyCPUs) // it includes the spinning of the other threads
	case !w.heavy && (isFull || isPressed && !w.rates.oneIsFaster()):
		w.rates.switched(true)
		w.heavy, w.since, w.calm = true, 0, 0
		if w.trying {
			w.hold = min(max(firstHold, holdFactor*w.hold), longestHold)
		}
	}
}

func streak[T int | time.Duration](length, step T, goesOn bool) T {
	if !goesOn {
		return 0
	}
	return length + step
}
