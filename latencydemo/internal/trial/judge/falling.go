package judge

import (
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
)

// A fixed rate cannot climb, so there a server that is getting warm shows only in its latency.

// falls reports whether measure.TrendSlices latencies, in ns, fall by more than the noise of a machine explains.
func falls(latencies []float64) bool {
	const minFactor, minFall = 1.3, float64(2 * time.Millisecond)
	early, late := middleOf(latencies[:len(latencies)/2]), middleOf(latencies[len(latencies)/2:])
	backwards := slices.Clone(latencies)
	slices.Reverse(backwards)
	return early > max(minFactor*late, late+minFall) && measure.Climbs(backwards, 1)
}

func middleOf(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// judgeFall warns if the median latency at a fixed rate has fallen through the measurement.
func (j *Judgement) judgeFall(m *measure.Merged) {
	const parts, fewestInPart, shortestRun = measure.TrendSlices, 10, time.Second
	c, n := &j.Case, len(m.Intervals)
	undisturbed := c.Load == workload.LoadOpen && workload.KindOf(c).Length == nil && c.Ramp == 0 && len(c.Stall) == 0
	if !undisturbed || n < parts || time.Duration(m.Window.LastPublishAt-m.Window.FirstPublishAt) < shortestRun {
		return
	}
	medians := make([]float64, parts)
	first := min(slices.IndexFunc(m.Intervals, func(i measure.Interval) bool { return i.Delivered > 0 }), n-parts)
	if first < 0 {
		return
	}
	for i := range medians {
		part := m.Joined(first+i*(n-first)/parts, first+(i+1)*(n-first)/parts)
		if part.P50Ns == nil || part.Delivered < fewestInPart {
			return
		}
		medians[i] = float64(*part.P50Ns)
	}
	if falls(medians) {
		j.Warn(finding.CodeStillFalling, "the latency was still falling: its median was %s in the first half of the measurement, and %s "+
			"in the second; give the server more time with --warmup, as 1m",
			phrase.Duration(int64(middleOf(medians[:parts/2]))), phrase.Duration(int64(middleOf(medians[parts/2:]))))
	}
}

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
	if w.Falling = floors != nil && falls(floors); w.Falling || w.StartsCold && swingsHigh(floors) {
		w.unsettledAt = elapsed
	}
	const shortestLook = 3 * time.Second
	if w.StartsCold && elapsed < shortestLook && (w.count == 0 || middleOf(w.means) > highLatency) {
		return false
	}
	return elapsed >= min(w.unsettledAt+min(w.unsettledAt/2, longestWait), workload.MaxWarmupTime)
}

// highLatency is more than a warm server nearby takes, in ns.
const highLatency = float64(20 * time.Millisecond)

// swingsHigh reports whether latencies are high, and neither level, as distance makes them, nor growing, as an overload does.
func swingsHigh(latencies []float64) bool {
	const minSwing = 1.3
	if latencies == nil || middleOf(latencies) <= highLatency {
		return false
	}
	highest := slices.Max(latencies)
	grows := measure.Climbs(latencies, 1) && latencies[len(latencies)-1] == highest
	return highest > minSwing*slices.Min(latencies) && !grows
}

// floors returns the lowest latency in each part of the recent past, which no short stall raises, or nil if too little has arrived.
// It leaves out the first fifth of the warm-up, in which every system speeds up.
func (w *LatencyWatch) floors(elapsed time.Duration) (floors []float64) {
	const parts, longestSpan = measure.TrendSlices, 15 * time.Second
	from, _ := slices.BinarySearch(w.at, max(elapsed/5, elapsed-longestSpan))
	recent := w.means[from:]
	if len(recent) < parts {
		return nil
	}
	for i := range parts {
		floors = append(floors, slices.Min(recent[i*len(recent)/parts:(i+1)*len(recent)/parts]))
	}
	return floors
}
