package control

import (
	"slices"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
)

// At a fixed rate, only the latency shows that a server is still warming up.

// LatencyWatch decides when the latency of a warm-up has settled.
type LatencyWatch struct {
	// StartsCold says that the system is known to be slow after its start. The latency of such a one rises and swings for seconds
	// before it falls, so a high one must also be level.
	StartsCold bool
	Falling    bool // at the latest update

	at          []time.Duration // of each poll that has seen deliveries
	means       []float64       // their latency
	count, sum  int64
	unsettledAt time.Duration
}

// Settled takes the number of deliveries so far and the sum of their latencies, and reports whether the warm-up may end.
func (w *LatencyWatch) Settled(elapsed time.Duration, deliveries, latencyNs int64) bool {
	const longestWait = 5 * time.Second
	if deliveries > w.count {
		w.at, w.means = append(w.at, elapsed), append(w.means, float64(latencyNs-w.sum)/float64(deliveries-w.count))
		w.count, w.sum = deliveries, latencyNs
	}
	if elapsed < workload.MinWarmupTime {
		return false
	}
	floors := w.floors(elapsed)
	if w.Falling = floors != nil && measure.Falls(floors); w.Falling || w.StartsCold && swingsHigh(floors) {
		w.unsettledAt = elapsed
	}
	const shortestColdWarmup = 3 * time.Second
	if w.StartsCold && elapsed < shortestColdWarmup && (w.count == 0 || stat.UpperMedian(w.means) > highLatency) {
		return false
	}
	return elapsed >= min(w.unsettledAt+min(w.unsettledAt/2, longestWait), workload.MaxWarmupTime)
}

// highLatency is more than a warm server nearby takes, in ns.
const highLatency = float64(20 * time.Millisecond)

// swingsHigh reports whether latencies are high, and neither level, as distance makes them, nor growing, as an overload does.
func swingsHigh(latencies []float64) bool {
	const minSwing = 1.3
	if latencies == nil || stat.UpperMedian(latencies) <= highLatency {
		return false
	}
	highest := slices.Max(latencies)
	grows := measure.Climbs(latencies, 1) && latencies[len(latencies)-1] == highest
	return highest > minSwing*slices.Min(latencies) && !grows
}

// floors returns the lowest latency in each part of the recent past, which no short stall raises, or nil if too little has arrived.
// It leaves out the first fifth of the warm-up, in which every system speeds up.
func (w *LatencyWatch) floors(elapsed time.Duration) []float64 {
	const parts, longestSpan = measure.TrendSlices, 15 * time.Second
	from, _ := slices.BinarySearch(w.at, max(elapsed/5, elapsed-longestSpan))
	recent := w.means[from:]
	if len(recent) < parts {
		return nil
	}
	return measure.Floors(recent, parts)
}
