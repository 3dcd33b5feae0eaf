package episode

import (
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
)

// A run is its own yardstick. The measure of its usual latency is the slowest message of a typical 100 ms, which holds for any
// rate and any number of subscribers.

const (
	// minLate is how much a single wait must exceed the usual to count. A small virtual machine has shorter hiccups all the time.
	minLate = 20 * ms
	// minRaised is that for the latencies of many messages in a row.
	minRaised = 2 * ms
	// fewestIntervals are needed to know what is usual.
	fewestIntervals = 3
	// longestRandomGap is in typical gaps. A Poisson process exceeds it once in 10^9 gaps.
	longestRandomGap = 30
)

// usual describes the highest values of the intervals of a run.
type usual struct {
	typical int64 // their median
	spread  int64 // its distance from the lower quartile, which no episode widens
}

func usualOf(highest []float64) usual {
	median := stat.Median(highest)
	return usual{typical: int64(median), spread: int64(median - stat.Percentile(highest, 25))}
}

// limit returns the value above which one is far from the usual, by least or more.
func (u usual) limit(least int64) int64 {
	const spreads = 6
	return u.typical + max(least, u.typical, spreads*u.spread)
}

// usualLatency leaves out the subscribers that are held back and the backlog of a burst, if enough remains. ok is false if the run is too short.
func (r *Run) usualLatency() (u usual, ok bool) {
	free, all := make([]int64, len(r.Merged.Intervals)), make([]int64, len(r.Merged.Intervals))
	for id, arrivals := range r.Merged.Subscribers() {
		holds := r.holdsOf(id)
		for i := range arrivals {
			a := &arrivals[i]
			if all[a.Index] = max(all[a.Index], a.SampleMaxNs); flagAt(holds, r.waitingTime(a)) == "" {
				free[a.Index] = max(free[a.Index], a.SampleMaxNs)
			}
		}
	}
	var ofFree, ofAll []float64
	behind := r.behindAfterBursts()
	for i, iv := range r.Merged.Intervals {
		if free[i] > 0 && !behind[i] {
			ofFree = append(ofFree, float64(free[i]))
		}
		if iv.MaxNs != nil {
			ofAll = append(ofAll, float64(all[i]))
		}
	}
	for _, highest := range [][]float64{ofFree, ofAll} {
		if len(highest) >= fewestIntervals {
			return usualOf(highest), true
		}
	}
	return u, false
}

// waitingTime returns a time in which all the messages of a were on their way.
func (r *Run) waitingTime(a *measure.Arrivals) Span {
	return Span{From: a.StartNs - a.MaxNs, To: a.EndNs}
}

// silenceLimit returns the usual time for which a subscriber gets nothing, and the time from which that is an episode.
func (r *Run) silenceLimit(arrivals []measure.Arrivals) (typical, limit int64) {
	open := r.Case.Load == workload.LoadOpen
	if r.Turns || len(arrivals) < fewestIntervals || open && !r.Lossy { // an open loop shows every stop in its latencies
		return 0, forever
	}
	longest := make([]float64, len(arrivals))
	for i := range arrivals {
		longest[i] = float64(arrivals[i].SampleSilenceNs)
	}
	u := usualOf(longest)
	switch {
	case open:
		return u.typical, longestRandomGap * max(u.typical, int64(measure.MinWait))
	case r.Case.MeasuresThroughput():
		const least, typicals = 2 * minLate, 3 // the processes compete for the CPUs, and messages come in lumps
		return u.typical, u.limit(max(least, typicals*u.typical))
	}
	return u.typical, u.limit(minLate)
}
