package speed

import (
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Reading is the speed of the machine during one trial. The zero value says that it is unknown.
type Reading struct {
	scale scale
	log   float64
}

// scale is what two readings must share to be compared.
type scale struct {
	version int
	host    runrecord.HostID
}

func (s scale) same(other scale) bool { return s.version == other.version && s.host.Same(other.host) }

// Of returns the reading of a trial.
func Of(r *runrecord.Record) Reading {
	if r.Speed == nil || r.Speed.Version <= 0 || r.Speed.PerSec <= 0 {
		return Reading{}
	}
	return Reading{scale{r.Speed.Version, r.Host.ID()}, math.Log(float64(r.Speed.PerSec))}
}

// Known reports whether the speed was measured.
func (r Reading) Known() bool { return r != Reading{} }

// Over returns the speed of r divided by that of base, or NaN if the two cannot be compared.
func (r Reading) Over(base Reading) float64 {
	if !r.Known() || !r.scale.same(base.scale) {
		return math.NaN()
	}
	return math.Exp(r.log - base.log)
}

// Words gives a ratio of two speeds for a sentence, as "9.1 % slower".
func Words(faster float64) string {
	if faster < 1 {
		return phrase.Percent(1-faster) + " % slower"
	}
	return phrase.Percent(faster-1) + " % faster"
}

// Typical returns the median of the readings that can be compared with the last known one. It is unknown if all are.
func Typical(readings []Reading) Reading {
	for _, last := range slices.Backward(readings) {
		if last.Known() {
			return Reading{last.scale, stat.Median(logsOn(last.scale, readings))}
		}
	}
	return Reading{}
}

func logsOn(s scale, readings []Reading) (logs []float64) {
	for _, r := range readings {
		if r.Known() && r.scale.same(s) {
			logs = append(logs, r.log)
		}
	}
	return logs
}

// Sample holds one metric of the trials of one case on one side, with the speed in each.
type Sample struct {
	Values   []float64
	Readings []Reading
}

// Add adds a trial.
func (s *Sample) Add(value float64, r Reading) {
	s.Values, s.Readings = append(s.Values, value), append(s.Readings, r)
}

// Speed returns the typical speed of the trials. It is unknown unless most of them have one.
func (s Sample) Speed() Reading {
	if typical := Typical(s.Readings); 2*len(logsOn(typical.scale, s.Readings)) > len(s.Readings) {
		return typical
	}
	return Reading{}
}

// Range returns the speed of the fastest trial divided by that of the slowest, or NaN if it is unknown.
func (s Sample) Range() float64 {
	logs := logsOn(s.Speed().scale, s.Readings)
	return math.Exp(stat.Percentile(logs, 100) - stat.Percentile(logs, 0))
}

// points returns the logarithms of the values over those of the speeds.
func (s Sample) points() (points []stat.Point) {
	on := s.Speed().scale
	for i, r := range s.Readings {
		if r.Known() && r.scale.same(on) && stat.Positive(s.Values[i]) {
			points = append(points, stat.Point{X: r.log, Y: math.Log(s.Values[i])})
		}
	}
	return points
}

// HardlyOverlap reports whether the machine was so much faster in one set of trials that their comparison is an extrapolation:
// the middle halves of their speeds are further apart than either is wide.
func HardlyOverlap(a, b []Reading) bool {
	const negligible = 0.02
	on := Typical(a).scale
	ofA, ofB := logsOn(on, a), logsOn(on, b)
	lowA, highA, lowB, highB := stat.Percentile(ofA, 25), stat.Percentile(ofA, 75), stat.Percentile(ofB, 25), stat.Percentile(ofB, 75)
	return max(lowA-highB, lowB-highA) > max(highA-lowA, highB-lowB, negligible)
}
