package pairing

import (
	"time"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// What only a long run shows is about 0 in a sound server, and so has no ratio. The difference between the sides is therefore set
// against a denominator: the figure of the better side, but at least a floor, and at least the noise of the pair. With a floor of 1,
// the figures 0 and 3 give the ratio 4, and 2 and 5 give 2.5. Swapping the sides inverts the ratio, so the usual tests hold.

// soakFloors are above what equal servers commonly differ by in four minutes on a quiet machine.
var soakFloors = map[runrecord.Metric]float64{
	runrecord.Stalls:    float64(200 * time.Millisecond),
	runrecord.RSSGrowth: 0.25e6,
	runrecord.P50Growth: float64(5 * time.Microsecond),
}

// SoakFloor returns the floor of a metric that only a long run has, and 0 for any other.
func SoakFloor(m runrecord.Metric) float64 { return soakFloors[m] }

// soak is Judged for a metric with a SoakFloor. A figure that falls counts as 0: a side that warms up is no better than one
// that is warm from the start.
func soak(pairs []*Pair, m runrecord.Metric) (v Values) {
	for _, p := range pairs {
		if m.MixesOrigins(p.Base, p.Head) || FallHidesGrowth(p, m) {
			v.Count(false, false)
			continue
		}
		base, head := max(0, m.Value(p.Base)), max(0, m.Value(p.Head)) // NaN stays
		lift := denominator(p, m) - min(base, head)
		v.Add(ValueOf(p.Base, base+lift), ValueOf(p.Head, head+lift))
	}
	return v
}

// denominator takes the noise of the quieter side, so that no side gains by being erratic.
func denominator(p *Pair, m runrecord.Metric) float64 {
	return max(min(ownPart(p.Base, m), ownPart(p.Head, m)), SoakFloor(m), min(noiseOf(p.Base, m), noiseOf(p.Head, m)))
}

// ownPart returns how much of the figure of a trial is the server's for sure. A machine that gets slower adds to the latency of both
// sides, and must not pass for a growth that base has too.
func ownPart(r *runrecord.Record, m runrecord.Metric) float64 {
	if m != runrecord.P50Growth {
		return m.Value(r)
	}
	return min(m.Value(r), optional.OrZero(optional.OrZero(m.Trend(r)).Slope).Least)
}

// noiseOf returns by about how much the machine or a garbage collector may have moved the figure of a trial.
func noiseOf(r *runrecord.Record, m runrecord.Metric) float64 {
	const (
		misjudgedShare = 0.2 // of the stalls of the bench and the machine, which get no cause and then count as the server's
		shareOfBound   = 0.5 // of the distance from a slope to its upper bound; the lower one also doubts that a rise lasts
	)
	if m == runrecord.Stalls {
		return misjudgedShare * r.ExcusedStallsPerMinute()
	}
	slope := optional.OrZero(optional.OrZero(m.Trend(r)).Slope)
	return shareOfBound * (slope.Most - slope.PerMinute)
}

// FallHidesGrowth reports whether the latency of one side has fallen by far more than that of the other, which has hardly grown.
// Either the first has warmed up, or the machine has become faster by as much as the second has become slower.
func FallHidesGrowth(p *Pair, m runrecord.Metric) bool {
	base, head, far := m.Value(p.Base), m.Value(p.Head), 2*denominator(p, m)
	lower, higher := min(base, head), max(base, head)
	return m == runrecord.P50Growth && lower < 0 && higher < far && higher-lower > far
}

// Soak holds the medians of a metric with a SoakFloor, as the trials have measured it.
type Soak struct{ Base, Head, Denominator float64 }

// SoakIn returns the medians over the pairs that Judged keeps.
func SoakIn(pairs []*Pair, m runrecord.Metric) Soak {
	var bases, heads, denominators []float64
	for _, p := range pairs {
		if soak([]*Pair{p}, m).N() > 0 {
			bases, heads, denominators = append(bases, m.Value(p.Base)), append(heads, m.Value(p.Head)), append(denominators, denominator(p, m))
		}
	}
	return Soak{stat.Median(bases), stat.Median(heads), stat.Median(denominators)}
}
